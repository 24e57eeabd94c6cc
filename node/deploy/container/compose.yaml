# Three nodes on one machine, each with a volume of its own: docs/operate/install-container.md.
name: campanile

x-campanile: &campanile
  image: ${CAMPANILE_IMAGE:-localhost/campanile}
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-node: &node
  <<: *campanile
  # They listen on this machine's loopback address, ports 7411 to 7433: a proxy here lets others in.
  network_mode: host
  restart: unless-stopped
  # A node hands over what it leads and sends its clients elsewhere first.
  stop_grace_period: 30s
  # One open file for each connection. Without root, this must not exceed `ulimit -Hn`.
  ulimits:
    nofile: { soft: 524288, hard: 524288 }

services:
  node-1:
    <<: *node
    volumes: ["node-1:/var/lib/campanile"]
  node-2:
    <<: *node
    volumes: ["node-2:/var/lib/campanile"]
  node-3:
    <<: *node
    volumes: ["node-3:/var/lib/campanile"]

  # Once: docker compose run --rm init
  init:
    <<: *campanile
    profiles: [init]
    command: cluster init --dir /cluster --nodes 3
    volumes:
      - "cluster:/cluster"
      - "node-1:/cluster/node-1"
      - "node-2:/cluster/node-2"
      - "node-3:/cluster/node-3"

volumes:
  node-1: { name: campanile-node-1 }
  node-2: { name: campanile-node-2 }
  node-3: { name: campanile-node-3 }
  # What clients, apps' servers and operators need: ca.pem, apps/main.key, admin.token. And ca.key, which belongs offline.
  cluster: { name: campanile-cluster }
