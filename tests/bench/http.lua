-- The requests of tests/bench/http.ts, for wrk. Arguments: METHOD RUN PATH...
local method, run, paths
local count = 0

function init(args)
  method, run, paths = args[1], tonumber(args[2]), { unpack(args, 3) }
end

function request()
  count = count + 1
  -- No value is ever repeated, because a server may skip a write that changes nothing.
  local value = method == "PUT" and string.format("%050d%050d", run, count) or nil
  return wrk.format(method, paths[count % #paths + 1], nil, value)
end

function done(summary)
  local errors = summary.errors
  print(string.format('{"requests":%d,"seconds":%f,"badStatuses":%d,"socketErrors":%d}', summary.requests,
    summary.duration / 1e6, errors.status, errors.connect + errors.read + errors.write + errors.timeout))
end
