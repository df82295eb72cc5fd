# Every value of the chart except remote, each unlike its default.
image: {repository: registry.example.com/orrery, tag: "1.0", pullPolicy: IfNotPresent}
imagePullSecrets: [{name: registry}]
servers: 5
agents: 2
kubernetes: {namespace: batch}
config:
  timezone: Europe/Berlin
  stop-timeout: 10m
  retry-interval: 1s
  http-hosts: [jobs.example.com]
  http-max-body: 2000000
  tags: {pool: shop}
secret: keys
persistence: {size: 20Gi, storageClass: fast}
resources: {limits: {memory: 1Gi}}
ingress: {host: orrery.example.com, className: traefik, tlsSecret: certificate, annotations: {a: b}}
serviceMonitor: {enabled: true, tokenSecret: prometheus, labels: {release: monitoring}}
nodeSelector: {disk: ssd}
tolerations: [{key: batch, operator: Exists}]
affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: zone}]}}
extraVolumes: [{name: scripts, mountPath: /scripts, readOnly: true, configMap: {name: scripts}}]
