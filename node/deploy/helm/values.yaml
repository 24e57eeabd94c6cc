# Settings of the chart. docs/operate/install-kubernetes.md has the steps before `helm install`.

# Your image, which node/deploy/container/build.sh makes. With its digest, it cannot be swapped: registry.example.org/campanile@sha256:…
image: registry.example.org/campanile:0.10.0
# Lends its shell to the container that prepares a node's volume.
shellImage: busybox:1.37-musl@sha256:5cec3fc171c87218698e85a52af7087de727372aae264a787b8112901a5b0092

# Where clients reach the service.
url: wss://chat.example.org

# Number of nodes. Change it here, never by `kubectl scale`: the next upgrade would set it back. Before you lower it, remove the nodes of
# the last pods: `campanile node remove`.
nodes: 3

# Of each node.
storage: 20Gi
# The cluster's default class, if it is empty.
storageClass: ""
cpu: 500m
# It decides the limit of connections: a node plans 576 MiB for itself, and 64 KiB for each connection.
memory: 2Gi

# Per second, on each node. 0 is no limit. Put a million or more in quotes, or Helm writes it as 1e+06.
rates:
  # Raise it if many of your users share one address.
  loginsPerAddress: 20
  requestsPerUser: 50

# More settings, as environment variables: { CAMPANILE_LOG__LEVEL: debug } is `[log] level`.
# To replace one that the chart sets, such as the addresses of pods with IPv6, Helm 4 needs `--server-side=false`.
settings: {}

# A backup every night, and a test of the newest one every week. It needs the secret `campanile-backup-key`: docs/operate/backup.md, "On
# Kubernetes".
backup:
  enabled: false
  schedule: "0 2 * * *"
  drill: "0 5 * * 0"
  # Number of days whose last backup is kept.
  keep: 7
  # Number of hours whose first backup is kept, in quotes. The default is "24", or "0" if `keep` is below 7.
  keepHourly: ""
  storage: 50Gi
  # Choose one that does not lose its volumes together with those of the nodes.
  storageClass: ""

# For the load balancer of your provider.
serviceAnnotations: {}

# Restricts the machines on which nodes run.
nodeSelector: {}
tolerations: []
