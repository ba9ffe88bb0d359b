-- The requests of tests/bench/http.ts, for wrk. Arguments: METHOD RUN LIMIT PATH...
-- The run ends after LIMIT responses, unless that is 0. A * in a path stands for a name that was never used.
local ffi = require("ffi")
ffi.cdef("int getpid(void); int kill(int pid, int signal);")
local SIGINT = 2

local method, run, limit, paths, creates, worker
local sent, received = 0, 0
refusals = 0

function setup(thread)
  worker = thread
end

local function count_response(_, _, body)
  received = received + 1
  -- Consul's API reports a failed condition with status 200.
  if creates and not body:find("^true") then refusals = refusals + 1 end
  if received == limit then
    wrk.thread:stop()
    -- The main thread would sleep for the rest of --duration.
    ffi.C.kill(ffi.C.getpid(), SIGINT)
  end
end

function init(args)
  method, run, limit, paths = args[1], tonumber(args[2]), tonumber(args[3]), { unpack(args, 4) }
  creates = paths[1]:find("*", 1, true)
  -- Without this callback, wrk saves the time of copying each response.
  if limit > 0 or creates then response = count_response end
end

function request()
  sent = sent + 1
  -- No value is ever repeated, because a server may skip a write that changes nothing.
  local value = method == "PUT" and string.format("%050d%050d", run, sent) or nil
  local path = paths[sent % #paths + 1]
  return wrk.format(method, creates and path:gsub("%*", run .. "-" .. sent) or path, nil, value)
end

function done(summary, latency)
  local errors = summary.errors
  print(string.format('{"requests":%d,"seconds":%f,"p99Ms":%f,"refusals":%d,"socketErrors":%d}', summary.requests,
    summary.duration / 1e6, latency:percentile(99) / 1e3, errors.status + worker:get("refusals"),
    errors.connect + errors.read + errors.write + errors.timeout))
end
