# /etc/orrery/orrery.yml: all keys, with their defaults. Each is also a flag (--rpc-port) and a variable
# (ORRERY_RPC_PORT); flags override variables, which override this file. SIGHUP applies changes of keys marked (reloadable).

# run a throwaway server on loopback, ready in a second; nothing is kept
#dev: false

# vote, store the state and be able to lead; without it the member is a worker, which only runs jobs
#server: false

# ---- This member

# name of this member, unique in the cluster (default: the host name at the first start)
#node-name: ""

# value of this member's tag dc
#datacenter: "dc1"

# value of this member's tag region
#region: "global"

# directory for the member's data
#data-dir: "orrery.data"

# key=value by which jobs select members (reloadable)
#tags: {role: web}

# ---- Network. Other members must be able to reach the gossip port (TCP and UDP) and the RPC port

# address for gossip, and host of the RPC port; may be a go-sockaddr template
#bind-addr: "{{ GetPrivateIP }}:8946"

# gossip address that other members use (default: bind-addr); may be a go-sockaddr template
#advertise-addr: ""

# port for traffic between members, raft included
#rpc-port: 6868

# RPC port that other members use (default: rpc-port)
#advertise-rpc-port: 0

# address of the HTTP API; defaults to 127.0.0.1:8080 while no token is configured
#http-addr: ":8080"

# gossip timing: lan, wan or local
#profile: "lan"

# ---- The cluster

# number of servers to wait for before the first election, the same on all of them; 0 joins an existing cluster
#bootstrap-expect: 0

# member to join, host or host:port, tried once
#join: []

# member to join, tried until it succeeds: host, host:port, provider=k8s with options that select pods, or exec= with a program that prints addresses
#retry-join: []

# number of attempts of retry-join; 0 is unlimited
#retry-max: 0

# pause between attempts of retry-join
#retry-interval: 30s

# multiplier for raft's timeouts, 1 to 10; raise it for slow or distant servers
#raft-multiplier: 1

# how long a failed member stays listed
#serf-reconnect-timeout: 24h

# ---- A remote worker, which only dials out

# URL of the cluster's API, such as https://orrery.example.com; makes this member a remote worker, which opens no port and needs no encrypt
#connect: ""

# file that contains only a token of the role worker; needed until the cluster has admitted this worker
#connect-token-file: ""

# that token itself, instead of connect-token-file; meant for the environment
#connect-token: ""

# CA certificates of the URL in connect, read for each dial (default: the system's)
#connect-ca-file: ""

# proxy for the URL in connect, not for jobs: http://USER@HOST:PORT (default: HTTPS_PROXY)
#connect-proxy: ""

# file that contains only the password of that user, read for each dial
#connect-proxy-password-file: ""

# when this remote worker stops, it drains, waits for its jobs, and gives up its key and its name
#connect-ephemeral: false

# how much of a remote worker's uplink job output may use, such as 256kbit/s; heartbeats and results are not limited (default: no limit)
#connect-bandwidth: 0

# ---- Security. Without encrypt, an agent only starts with dev, insecure or connect

# secret shared by all members, from orrery keygen: 16, 24 or 32 bytes in base64; gossip key and member certificates derive from it
#encrypt: ""

# file that contains only the value of encrypt; only the agent's user should be able to read it
#encrypt-file: ""

# run without a shared secret and without API tokens: anyone who reaches the ports can run commands
#insecure: false

# serve the API beyond loopback without tokens
#allow-anonymous: false

# CA certificates for traffic between members, instead of those derived from encrypt (reloadable)
#tls-ca-file: ""

# certificate of this member (reloadable)
#tls-cert-file: ""

# private key of tls-cert-file (reloadable)
#tls-key-file: ""

# certificate of the HTTP API; without one the API uses plain HTTP (reloadable)
#tls-http-cert-file: ""

# private key of tls-http-cert-file (reloadable)
#tls-http-key-file: ""

# accepted API token, as name:role:sha256, printed by orrery token create (reloadable)
#api-token: []

# file with accepted API tokens, one per line (reloadable)
#api-token-file: ""

# host name at which clients reach the API, such as a proxy's, or *.example.com; IP addresses, localhost and member names always work (reloadable)
#http-hosts: []

# address or network, such as 10.0.0.0/24, of a proxy whose X-Forwarded-For names the client (reloadable)
#trusted-proxies: []

# origin of web pages that may use the API; * allows all, if tokens are configured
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

# maximum number of jobs with per-job metrics, in name order; 0 disables them
#metrics-jobs: 10000

# ---- Login with the company's accounts, and the audit log

# URL of the OpenID Connect provider at which people log in; needs external-url
#oidc-issuer: ""

# id of the application that is registered there, with external-url and /v1/callback as its redirect URL
#oidc-client-id: ""

# secret of that application; none for a public client (reloadable)
#oidc-client-secret: ""

# claim that lists a person's groups, such as roles or realm_access.roles
#oidc-groups: "groups"

# scope to ask the provider for, besides openid; repeatable (default: profile, email and, if the provider lists it, groups)
#oidc-scopes: []

# audience that an ID token without the claim azp may have, besides oidc-client-id
#oidc-trusted-audiences: []

# domain that accounts must belong to, such as example.com; required with Google
#oidc-domain: ""

# CA certificates of the provider (default: the system's)
#oidc-ca-file: ""

# how long a login is valid, and so how long a person keeps the roles of a group that they have left
#login-lasts: 12h

# how a token of the role proxy describes people: id-token for Remote-Id-Token, or headers for Remote-User and Remote-Groups (default: headers, with a warning)
#proxy-identity: ""

# syslog receiver of this member's audit log, refusals included, as JSON: tls://host:6514 or tcp://host:514
#audit-to: ""

# CA certificates of that receiver (default: the system's)
#audit-ca-file: ""

# client certificate for that receiver
#audit-cert-file: ""

# private key of audit-cert-file
#audit-key-file: ""

# ---- Jobs on this member

# number of jobs that run here concurrently; an HTTP call counts as 1/32; 0 is four per core, with a call as 1/128
#slots: 0

# name=amount that jobs can ask of this member with uses, such as gpu=2; cpu and memory are measured unless given
#resources: {}

# do not run shell jobs
#disable-shell: false

# refuse shell jobs that run as another user
#disable-su: false

# socket of Docker or Podman, such as unix:///run/docker.sock; enables the executor docker, and with it root access for everyone who can write jobs
#docker: ""

# namespace for the pods of jobs; enables the executor kubernetes, and with it that namespace's accounts and secrets for everyone who can write jobs
#kubernetes-namespace: ""

# kubeconfig file whose current context starts those pods (default: the service account of this member's pod)
#kubeconfig: ""

# user that jobs run as, user or user:group; jobs may select further users, comma-separated, with su; the agent must be allowed to switch to them
#run-as: ""

# environment variable that jobs inherit from the agent, besides PATH, HOME, LANG, TZ and the like; NAME* matches a prefix
#job-env: []

# additional plugin directory; plugins/ next to the configuration file and the program's directory are always searched (reloadable)
#plugin-dir: []

# what happens to running jobs when the agent stops: leave them running, wait for them, or end them
#stop: "leave"

# maximum duration of a graceful stop
#stop-timeout: 30s

# maximum size of the job output kept on this member; the oldest is removed first
#spool-max-bytes: 1073741824

# how long job output is kept on this member
#spool-max-age: 168h

# how often the output of a running job is sent to the archive
#spool-send-every: 1m

# how long outputs of up to 1 KiB may wait to share one write to the archive; longer is cheaper
#spool-pack-every: 5s

# how much compressed output this server writes to the archive for one remote worker in a day; more waits on the worker
#remote-output-per-day: 34359738368

# maximum size of the recording of this member's latest decisions, for sim replay; 0 disables it
#recording: 67108864

# ---- Cluster-wide settings: use the same values on all servers

# time zone of jobs that set none, such as Europe/Berlin; a changed value applies to the cluster
#timezone: UTC

# dkron: use Dkron's behaviour where it differs; a job's own compat takes precedence; a changed value applies to the cluster
#compat: ""

# place jobs as Dkron does (part of compat: dkron): on all members that match their tags, unless the tags give a count
#dkron-placement: false

# ---- Logs

# debug, info, warn or error (reloadable)
#log-level: "info"

# text or json
#log-format: "text"

# ---- Webhooks, for jobs without their own

# URL to call after each execution (reloadable)
#webhook-endpoint: ""

# template of the request body (reloadable)
#webhook-payload: ""

# request header, "Name: value" (reloadable)
#webhook-headers: []

# call webhook-endpoint only after failures (reloadable)
#webhook-only-on-failure: false

# URL to call before each execution (reloadable)
#pre-webhook-endpoint: ""

# template of the request body (reloadable)
#pre-webhook-payload: ""

# request header, "Name: value" (reloadable)
#pre-webhook-headers: []

# ---- Notifications by mail and through other services

# service to notify, "NAME URL" or "NAME URL KEY"; NAME is slack, teams, discord, ntfy, mail, pagerduty, alertmanager, healthchecks, cronitor, heartbeat or webhook, and a chat or webhook gets incidents with -incidents after its NAME (reloadable)
#notify: []

# events to notify about for jobs that do not set notify.when: failure, recovery, missed, slow or late (default: all but slow) (reloadable)
#notify-when: []

# same as cronitor in notify: https://cronitor.link/p/KEY (reloadable)
#cronitor-endpoint: ""

# mail server for the service mail, and for messages to the owner_email of jobs (reloadable)
#mail-host: ""

# port of the mail server; 465 uses TLS, others STARTTLS if offered; 0 is 587 with mail-username, else 25 (reloadable)
#mail-port: 0

# user name for the mail server (reloadable)
#mail-username: ""

# password for the mail server (reloadable)
#mail-password: ""

# sender address (default: orrery@ and this host) (reloadable)
#mail-from: ""

# template of the message, like webhook-payload (default: the reason and the last output) (reloadable)
#mail-payload: ""

# prefix of the subject (reloadable)
#mail-subject-prefix: ""

# send mail only over TLS, to a mail server with a valid certificate (reloadable)
#mail-require-tls: false

# mail the owner_email of a job its incidents, instead of its executions (reloadable)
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
