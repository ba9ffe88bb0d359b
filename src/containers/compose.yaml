# Three nodes on one host. See src/docs/guides/containers.md.
name: paxos

x-environment: &environment
  PAXOS_CLUSTER: paxos
  PAXOS_NODES: A=paxos-a:1234,B=paxos-b:1234,C=paxos-c:1234
  # Compose would mount a secret file with its owner on the host, so the image's user could not read it.
  PAXOS_SECRET: ${PAXOS_SECRET:?put the output of `openssl rand -hex 32` into .env as PAXOS_SECRET}
  # Needed only after `paxos recover`, or for a new member.
  PAXOS_JOIN: ${PAXOS_JOIN:-false}
  # Every IPv4 and IPv6 address.
  PAXOS_LISTEN: "::"
  PAXOS_METRICS: "[::]:9090"
  PAXOS_QUIET: "true"

x-node: &node
  image: paxos:local
  pull_policy: never
  restart: unless-stopped
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  stop_grace_period: 30s
  # A node is healthy only with a quorum, so no node may depend on another one.
  healthcheck:
    test: [CMD, curl, -sS, --fail-with-body, --noproxy, "*", "http://127.0.0.1:9090/readyz"]
    interval: 5s
    timeout: 3s
    start_period: 5m

services:
  paxos-a:
    <<: *node
    environment: { <<: *environment, PAXOS_NODE_NAME: A }
    volumes: ["state-a:/var/lib/paxos"]
  paxos-b:
    <<: *node
    environment: { <<: *environment, PAXOS_NODE_NAME: B }
    volumes: ["state-b:/var/lib/paxos"]
  paxos-c:
    <<: *node
    environment: { <<: *environment, PAXOS_NODE_NAME: C }
    volumes: ["state-c:/var/lib/paxos"]

volumes:
  state-a:
  state-b:
  state-c:
