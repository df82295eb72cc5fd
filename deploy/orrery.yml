# /etc/orrery/orrery.yml: all keys, with their defaults. Each is also a flag (--rpc-port) and a variable
# (ORRERY_RPC_PORT); flags override variables, which override this file. SIGHUP applies changes of keys marked (reloadable).

# run a temporary single-server cluster on loopback, for trying Orrery; its jobs and history are lost when it stops, even with data-dir
#dev: false

# make this member a server, which votes, stores the cluster's state and can become the leader; otherwise it is a worker, which only runs jobs
#server: false

# ---- This member

# name of this member, unique in the cluster (default: the host name at the first start)
#node-name: ""

# datacenter of this member; jobs can select it with the tag dc
#datacenter: "dc1"

# region of this member; jobs can select it with the tag region
#region: "global"

# directory for the member's data (default: /var/lib/orrery for root, otherwise ~/.local/state/orrery; with dkron.yml, orrery.data)
#data-dir: ""

# tag of this member, as key=value; jobs select members by their tags (reloadable)
#tags: {role: web}

# ---- Network. Other members must be able to reach the gossip port (TCP and UDP) and the RPC port

# address to listen on for gossip; rpc-port listens on the same host; may be a go-sockaddr template
#bind-addr: "{{ GetPrivateIP }}:8946"

# gossip address at which other members reach this one (default: bind-addr); may be a go-sockaddr template
#advertise-addr: ""

# port for traffic between members, raft included
#rpc-port: 6868

# RPC port at which other members reach this one (default: rpc-port)
#advertise-rpc-port: 0

# address of the HTTP API; with tls-http-cert-file, insecure or allow-anonymous, the default is :8080
#http-addr: "127.0.0.1:8080"

# kind of network that the gossip timeouts are tuned for: lan, wan or local
#profile: "lan"

# ---- The cluster

# number of servers to wait for before bootstrapping a new cluster; must be the same on all servers; with 0, the server joins an existing cluster
#bootstrap-expect: 0

# address of a member to join at startup, as host or host:port; tried only once
#join: []

# like join, but retried until it succeeds: host, host:port, provider=k8s with options that select pods, or exec= with a program that prints addresses
#retry-join: []

# maximum number of attempts for retry-join; 0 is unlimited
#retry-max: 0

# time between attempts of retry-join
#retry-interval: 30s

# multiplier for raft's timeouts, 1 to 10; raise it for slow or distant servers
#raft-multiplier: 1

# how long a failed member stays in the member list
#serf-reconnect-timeout: 24h

# ---- A remote worker, which only dials out

# URL of the cluster's API, such as https://orrery.example.com; makes this member a remote worker, which opens no port and does not need the cluster's secret (encrypt)
#connect: ""

# file that contains only an API token with the role worker; needed until the cluster has admitted this remote worker
#connect-token-file: ""

# API token with the role worker, as an alternative to connect-token-file; best set as ORRERY_CONNECT_TOKEN
#connect-token: ""

# file of CA certificates for verifying the URL in connect; reread for each connection (default: the system's CAs)
#connect-ca-file: ""

# HTTP proxy through which a remote worker reaches the cluster, as http://USER@HOST:PORT; jobs do not use it (default: HTTPS_PROXY)
#connect-proxy: ""

# file that contains only the password of the user in connect-proxy; reread for each connection
#connect-proxy-password-file: ""

# make this remote worker leave the cluster whenever its agent stops: it drains, waits for its running jobs, and gives up its key and its name
#connect-ephemeral: false

# maximum rate at which a remote worker uploads job output, such as 256kbit/s; heartbeats and results are not limited (default: no limit)
#connect-bandwidth: 0

# ---- Security. Without encrypt, an agent only starts with dev, insecure or connect

# the cluster's secret, shared by all members: 16, 24 or 32 bytes in base64, as printed by orrery keygen; the gossip key and the members' certificates are derived from it; former secrets may follow it, separated by commas or lines, while it is being changed
#encrypt: ""

# file that contains only the value of encrypt; only the agent's user should be able to read it
#encrypt-file: ""

# run without a shared secret and without API tokens: anyone who reaches the ports can run commands
#insecure: false

# serve the API without a token, and on all addresses, unless a token is configured: anyone who reaches it can run commands
#allow-anonymous: false

# file of CA certificates for traffic between members; replaces the certificates that are derived from encrypt (reloadable)
#tls-ca-file: ""

# certificate of this member, for traffic between members (reloadable)
#tls-cert-file: ""

# private key of tls-cert-file (reloadable)
#tls-key-file: ""

# certificate of the HTTP API; without one the API uses plain HTTP (reloadable)
#tls-http-cert-file: ""

# private key of tls-http-cert-file (reloadable)
#tls-http-key-file: ""

# API token to accept, as the line name:role:sha256 that orrery token create prints; repeatable (default: an admin token, which is written to admin-token in data-dir) (reloadable)
#api-token: []

# file of API tokens to accept, one per line, in the format of api-token (reloadable)
#api-token-file: ""

# host name at which clients may reach the API, such as a reverse proxy's name or *.example.com; IP addresses, localhost and member names are always accepted (reloadable)
#http-hosts: []

# address or network, such as 10.0.0.0/24, of a reverse proxy whose X-Forwarded-For header is trusted as the client's address (reloadable)
#trusted-proxies: []

# origin of web pages that may call the API (CORS); * allows all origins, and needs an API token to be configured
#cors-origin: []

# maximum size of a request body
#http-max-body: 1048576

# maximum requests per second from one client; 0 is unlimited
#http-rate: 0

# serve the web interface at /ui/ (reloadable)
#ui: true

# serve metrics at /metrics of the HTTP API
#enable-prometheus: true

# serve /metrics without a token
#metrics-anonymous: false

# maximum number of jobs that get their own metrics, chosen in order of name; 0 disables per-job metrics
#metrics-jobs: 10000

# ---- Login with the company's accounts, and the audit log

# URL of the OpenID Connect provider at which people log in; needs external-url
#oidc-issuer: ""

# client id of Orrery at the OpenID Connect provider; register external-url followed by /v1/callback as the redirect URL
#oidc-client-id: ""

# client secret for oidc-client-id; leave it unset for a public client (reloadable)
#oidc-client-secret: ""

# name of the claim that lists a person's groups, such as roles or realm_access.roles
#oidc-groups: "groups"

# OAuth scope to request in addition to openid; repeatable (default: profile, email and, if the provider supports it, groups)
#oidc-scopes: []

# audience to accept in addition to oidc-client-id, in ID tokens that have no azp claim
#oidc-trusted-audiences: []

# domain that accounts must belong to, such as example.com; required with Google
#oidc-domain: ""

# file of CA certificates for verifying the OpenID Connect provider (default: the system's CAs)
#oidc-ca-file: ""

# how long a login is valid; a person who leaves a group keeps the group's roles until the login expires
#login-lasts: 12h

# how a login proxy, whose token has the role proxy, identifies users: id-token (the header Remote-Id-Token) or headers (Remote-User and Remote-Groups); if unset, headers is used and orrery status warns
#proxy-identity: ""

# syslog server that receives this member's audit log as JSON, including rejected requests: tls://host:6514 or tcp://host:514
#audit-to: ""

# file of CA certificates for verifying the syslog server in audit-to (default: the system's CAs)
#audit-ca-file: ""

# client certificate to present to the syslog server in audit-to
#audit-cert-file: ""

# private key of audit-cert-file
#audit-key-file: ""

# ---- Jobs on this member

# number of jobs that this member runs concurrently; an HTTP call takes 1/32 of a slot; 0 means four slots per core, and a call then takes 1/128
#slots: 0

# resource of this member that jobs can request with uses, as name=amount, such as gpu=2; cpu and memory are detected unless you set them
#resources: {}

# do not run shell jobs
#disable-shell: false

# refuse shell jobs that run as another user
#disable-su: false

# socket of Docker or Podman, such as unix:///run/docker.sock; enables the executor docker, which gives root access to all users who may write jobs
#docker: ""

# namespace for the pods of jobs; enables the executor kubernetes, which gives all users who may write jobs access to the namespace's service accounts and secrets
#kubernetes-namespace: ""

# kubeconfig file whose current context is used to start the pods of jobs (default: the service account of this member's pod)
#kubeconfig: ""

# default user of jobs, as user or user:group, optionally followed by other users that jobs may select with su, comma-separated; the agent must be allowed to switch to these users (default: orrery-jobs if it can, otherwise its own user)
#run-as: ""

# environment variable that jobs inherit from the agent, besides PATH, HOME, LANG, TZ and the like; NAME* matches a prefix
#job-env: []

# additional plugin directory; plugins/ next to the configuration file and the program's directory are always searched (reloadable)
#plugin-dir: []

# what happens to running jobs when the agent stops: leave (they keep running), wait (the agent waits for them) or end (they are stopped)
#stop: "leave"

# maximum duration of a graceful stop
#stop-timeout: 30s

# maximum size of the job output kept on this member; the oldest is removed first
#spool-max-bytes: 1073741824

# how long job output is kept on this member
#spool-max-age: 168h

# how often the output of a running job is sent to the archive
#spool-send-every: 1m

# how long to collect outputs of up to 1 KiB, so that they share one write to the archive; a longer time means fewer requests
#spool-pack-every: 5s

# maximum compressed output per day that this server writes to the archive for one remote worker; further output waits on the worker
#remote-output-per-day: 34359738368

# maximum size of the recording of this member's latest decisions, for sim replay; 0 disables it
#recording: 67108864

# ---- Cluster-wide settings: use the same values on all servers

# default time zone of jobs, such as Europe/Berlin; changing it changes the setting for the whole cluster
#timezone: UTC

# set to dkron to use Dkron's behaviour where Orrery's differs; a job's own compat takes precedence; changing it changes the setting for the whole cluster
#compat: ""

# run each job on all members that match its tags, unless the tags give a count, as Dkron does; implied by compat: dkron
#dkron-placement: false

# ---- Logs

# minimum level of log messages: debug, info, warn or error (reloadable)
#log-level: "info"

# format of the log: text or json
#log-format: "text"

# ---- Webhooks, for jobs without their own

# URL to call after each execution (reloadable)
#webhook-endpoint: ""

# template of the request body for webhook-endpoint (reloadable)
#webhook-payload: ""

# request header for webhook-endpoint, as "Name: value" (reloadable)
#webhook-headers: []

# call webhook-endpoint only after failures (reloadable)
#webhook-only-on-failure: false

# URL to call before each execution (reloadable)
#pre-webhook-endpoint: ""

# template of the request body for pre-webhook-endpoint (reloadable)
#pre-webhook-payload: ""

# request header for pre-webhook-endpoint, as "Name: value" (reloadable)
#pre-webhook-headers: []

# ---- Notifications by mail and through other services

# service to notify, as "NAME URL" or "NAME URL KEY"; NAME is slack, teams, discord, ntfy, mail, pagerduty, alertmanager, healthchecks, cronitor, heartbeat or webhook; to send incidents instead of events to a chat or webhook, append -incidents to its NAME (reloadable)
#notify: []

# events to notify about for jobs that do not set notify.when: failure, recovery, missed, slow or late (default: all but slow) (reloadable)
#notify-when: []

# loopback or link-local address, such as 127.0.0.1:9093, or network, that the webhooks and receivers of scopes may reach (reloadable)
#scope-notify-allow: []

# Cronitor URL to notify, such as https://cronitor.link/p/KEY; the same as the service cronitor in notify (reloadable)
#cronitor-endpoint: ""

# SMTP server for notifications by mail, including those to the owner_email of jobs (reloadable)
#mail-host: ""

# port of the mail server; port 465 uses TLS, and other ports use STARTTLS if the server offers it; 0 means 587 if mail-username is set, and 25 otherwise (reloadable)
#mail-port: 0

# user name for the mail server (reloadable)
#mail-username: ""

# password for the mail server (reloadable)
#mail-password: ""

# sender address of mail (default: orrery@ followed by this host's name) (reloadable)
#mail-from: ""

# template of the mail body, in the format of webhook-payload (default: the reason and the end of the output) (reloadable)
#mail-payload: ""

# text to put at the start of each mail's subject (reloadable)
#mail-subject-prefix: ""

# send mail only over TLS, to a mail server with a valid certificate (reloadable)
#mail-require-tls: false

# mail a job's owner_email when an incident begins and ends, instead of after executions (reloadable)
#mail-incidents: false

# send mail only about failures and recoveries (reloadable)
#mail-only-on-failure: false

# public URL of the web interface, for logins and for links in notifications (reloadable)
#external-url: ""

# name of this cluster in Alertmanager and PagerDuty alerts, to distinguish jobs of the same name (default: the cluster's id) (reloadable)
#cluster-name: ""

# ---- Metrics and traces, in addition to /metrics

# host:port of a statsd server to send metrics to (reloadable)
#statsd-addr: ""

# host:port, or unix:///path, of a Datadog agent to send metrics to (reloadable)
#dog-statsd-addr: ""

# tag for all metrics sent to Datadog, such as env:prod (reloadable)
#dog-statsd-tags: []

# OpenTelemetry collector to send metrics and a trace of each execution to: a URL, or host:port for gRPC with TLS (reloadable)
#otel-endpoint: ""

# ---- Accepted for compatibility with Dkron, without effect

# number of attempts to reach a member with a job
#agent-run-max-retries: 3

# first pause between these attempts
#agent-run-retry-initial-interval: 1s

# longest pause between these attempts
#agent-run-retry-max-interval: 30s

# do not send usage statistics
#disable-usage-stats: false
