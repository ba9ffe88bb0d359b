# In the root of the checkout: docker build -f src/containers/Dockerfile -t paxos:local .
FROM node:26-bookworm-slim AS build
COPY . /source
# The first start bundles the client commands, and writes a launcher that needs no Node.js.
RUN npm install --global --prefix /opt/paxos --install-links --no-audit --no-fund /source \
  && /opt/paxos/bin/paxos --version \
  && chmod -R a+rX /opt/paxos

# Another base needs glibc and these programs: /bin/sh, cat, grep, stat, tail, uname. See src/docs/reference/hosts.md.
FROM debian:bookworm-slim
# curl is for health checks.
RUN apt-get update \
  && apt-get install -y --no-install-recommends curl tini \
  && rm -rf /var/lib/apt/lists/* \
  && useradd --uid 10001 --user-group --home-dir /var/lib/paxos paxos \
  && install -d -o paxos -g paxos -m 700 /var/lib/paxos \
  && ln -s /opt/paxos/bin/paxos /usr/local/bin/paxos
COPY --from=build /opt/paxos /opt/paxos
# Unlike PAXOS_STATE_DIR, this makes /var/lib/paxos the default for a mounted paxos.json too.
ENV XDG_STATE_HOME=/var/lib DENO_DIR=/tmp/deno DENO_NO_UPDATE_CHECK=1
# Kubernetes can check runAsNonRoot only for a number.
USER 10001:10001
EXPOSE 1234/udp 1234/tcp
# tini reaps orphaned processes. As PID 1, paxos would also miss a signal that arrives while Deno starts.
ENTRYPOINT ["tini", "-s", "--", "paxos"]
CMD ["serve"]
