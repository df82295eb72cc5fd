# With these values, a release named orrery equals deploy/kubernetes. See docs/operate/helm.md.

image:
  repository: orrery
  tag: 1.4.0
  pullPolicy: IfNotPresent # Always would ignore an image that was loaded onto the node
imagePullSecrets: []

# Members that store the state and run jobs: 1, 3 or 5. Before you lower this or agents, run `orrery member leave` in the
# pods that will go.
servers: 3
# Members that only run jobs.
agents: 0

# With connect, the release has no servers or agents, but only remote workers of the cluster at that address.
remote:
  connect: "" # such as https://orrery.example.com
  workers: 1
  privateCA: false # trust the CA in the secret's key ca.crt
  linkProxy: "" # connect-proxy, only for the links to the cluster
  proxy: "" # HTTPS_PROXY, which jobs use too
  noProxy: "" # NO_PROXY, for the requests of jobs

kubernetes:
  # Enables the executor kubernetes, whose pods run in this namespace. It must exist, and differ from the release's.
  namespace: ""

# Keys of orrery.yml for all members, such as timezone: Europe/Berlin. A change restarts the pods one at a time.
# Servers and agents have disable-shell: true unless you set it, because a shell job could read the cluster's secret there.
config: {}

# An existing secret with the keys encrypt and api-token, or connect-token for remote workers. It is mounted at /etc/orrery.
secret: orrery

# The disk of each member. Kubernetes does not allow changing it in an upgrade.
persistence:
  size: 5Gi
  storageClass: "" # the cluster's default

# Unless you request memory here, a server requests 1Gi, which a full history needs. Other pods request 256Mi, and so
# does a server with a memory limit. Add what your jobs need.
resources:
  requests: {cpu: 250m}

ingress:
  host: "" # no ingress without one
  className: ""
  tlsSecret: ""
  annotations: {}

# For the Prometheus operator.
serviceMonitor:
  enabled: false
  tokenSecret: "" # a secret whose key token is an API token; not needed with metrics-anonymous
  tlsConfig: {} # with tls-http-cert-file: ca and serverName, since pods are scraped by address
  labels: {}

nodeSelector: {}
tolerations: []
affinity: {}

# Volumes of a pod, each with a mountPath, such as {name: scripts, mountPath: /scripts, configMap: {name: scripts}}.
extraVolumes: []
