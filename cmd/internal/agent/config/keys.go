package config

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// kind is the format of a key's value.
type kind uint8

const (
	kindText kind = iota
	kindBool
	kindInt
	kindBytes     // a number of bytes, such as 1024, 64KiB or 10MB
	kindBandwidth // bytes a second, from a text such as 256kbit/s
	kindDuration  // a number with a unit, such as 30s
	kindList      // several; within one text, separated by commas or spaces
	kindLines     // several; within one text, separated by newlines
	kindTags      // key=value pairs, written like words; in a file also a map
)

// key describes a configuration key.
type key struct {
	name       string // in Config, the file and the environment
	flag       string // "" is name
	kind       kind
	preset     any    // default; nil: the zero value of its kind
	dev        any    // default with dev; nil: preset
	help       string // one line, with units
	reloadable bool   // SIGHUP applies changes; other keys need a restart
	secret     bool   // never shown
	ignored    string // why a key of Dkron's has no effect; "": it has one
	aliasOf    string // key that this is an alternative name for; "": none
}

// revealsSecret reports whether a value reveals a secret. Tokens are only configured as hashes.
func (k key) revealsSecret(value any) bool {
	if k.name == "connect-proxy" {
		return hasPassword(fmt.Sprint(value))
	}
	return k.secret && k.name != "api-token"
}

// flagName returns the name of the flag.
func (k key) flagName() string {
	if k.flag != "" {
		return k.flag
	}
	return k.name
}

// names returns the names of the key in a file and, in upper case, in the environment.
func (k key) names() []string {
	if k.flag != "" {
		return []string{k.name, k.flag}
	}
	return []string{k.name}
}

const (
	ignoredStats   = "Orrery sends no usage statistics"
	ignoredRetries = "members are retried until they answer or are lost"
)

// JobUser is the default of run-as on a machine where the agent can use it. A new installation of a package creates it.
const JobUser = "orrery-jobs"

// loopback is the API's default address.
const loopback = "127.0.0.1:8080"

// keys lists all keys in the order of the documentation.
var keys = []key{
	{
		name: "dev",
		kind: kindBool,
		help: "run a temporary single-server cluster on loopback, for trying Orrery; " +
			"its jobs and history are lost when it stops, even with data-dir",
	},
	{
		name: "server",
		kind: kindBool,
		dev:  true,
		help: "make this member a server, which votes, stores the cluster's state and can become the leader; " +
			"otherwise it is a worker, which only runs jobs",
	},

	{name: "node-name", help: "name of this member, unique in the cluster (default: the host name at the first start)"},
	{name: "datacenter", preset: "dc1", help: "datacenter of this member; jobs can select it with the tag dc"},
	{name: "region", preset: "global", help: "region of this member; jobs can select it with the tag region"},
	{
		name: "data-dir",
		help: "directory for the member's data (default: " + SystemDataDir + " for root, otherwise ~/.local/state/orrery; " +
			"with dkron.yml, " + relativeDataDir + ")",
	},
	{
		name:       "tags",
		flag:       "tag",
		kind:       kindTags,
		reloadable: true,
		help:       "tag of this member, as key=value; jobs select members by their tags; repeatable",
	},

	{
		name:   "bind-addr",
		preset: "{{ GetPrivateIP }}:8946",
		dev:    "127.0.0.1:8946",
		help:   "address to listen on for gossip; rpc-port listens on the same host; may be a go-sockaddr template",
	},
	{
		name: "advertise-addr",
		help: "gossip address at which other members reach this one (default: bind-addr); " +
			"may be a go-sockaddr template",
	},
	{name: "rpc-port", kind: kindInt, preset: 6868, help: "port for traffic between members, raft included"},
	{
		name: "advertise-rpc-port",
		kind: kindInt,
		help: "RPC port at which other members reach this one (default: rpc-port)",
	},
	{
		name:   "http-addr",
		preset: loopback,
		help:   "address of the HTTP API; with tls-http-cert-file, insecure or allow-anonymous, the default is :8080",
	},
	{
		name:   "profile",
		preset: "lan",
		dev:    "local",
		help:   "kind of network that the gossip timeouts are tuned for: lan, wan or local",
	},

	{
		name: "bootstrap-expect",
		kind: kindInt,
		dev:  1,
		help: "number of servers to wait for before bootstrapping a new cluster; must be the same on all servers; " +
			"with 0, the server joins an existing cluster",
	},
	{
		name: "join",
		kind: kindList,
		help: "address of a member to join at startup, as host or host:port; tried only once; repeatable",
	},
	{
		name: "retry-join",
		kind: kindList,
		help: "like join, but retried until it succeeds: host, host:port, " +
			"provider=k8s with options that select pods, or exec= with a program that prints addresses; repeatable",
	},
	{name: "retry-max", kind: kindInt, help: "maximum number of attempts for retry-join; 0 is unlimited"},
	{
		name:   "retry-interval",
		kind:   kindDuration,
		preset: 30 * time.Second,
		help:   "time between attempts of retry-join",
	},
	{
		name:   "raft-multiplier",
		kind:   kindInt,
		preset: 1,
		help:   "multiplier for raft's timeouts, 1 to 10; raise it for slow or distant servers",
	},
	{
		name:   "serf-reconnect-timeout",
		kind:   kindDuration,
		preset: 24 * time.Hour,
		help:   "how long a failed member stays in the member list",
	},

	{
		name: "connect",
		help: "URL of the cluster's API, such as https://orrery.example.com; makes this member a remote worker, " +
			"which opens no port and does not need the cluster's secret (encrypt)",
	},
	{
		name: "connect-token-file",
		help: "file that contains only an API token with the role worker; " +
			"needed until the cluster has admitted this remote worker",
	},
	{
		name:   "connect-token",
		secret: true,
		help: "API token with the role worker, as an alternative to connect-token-file; " +
			"best set as ORRERY_CONNECT_TOKEN",
	},
	{
		name: "connect-ca-file",
		help: "file of CA certificates for verifying the URL in connect; reread for each connection (default: " +
			"the system's CAs)",
	},
	{
		name:   "connect-proxy",
		secret: true,
		help: "HTTP proxy through which a remote worker reaches the cluster, as http://USER@HOST:PORT; " +
			"jobs do not use it (default: HTTPS_PROXY)",
	},
	{
		name: "connect-proxy-password-file",
		help: "file that contains only the password of the user in connect-proxy; reread for each connection",
	},
	{
		name: "connect-ephemeral",
		kind: kindBool,
		help: "make this remote worker leave the cluster whenever its agent stops: it drains, " +
			"waits for its running jobs, and gives up its key and its name",
	},
	{
		name: "connect-bandwidth",
		kind: kindBandwidth,
		help: "maximum rate at which a remote worker uploads job output, such as 256kbit/s; " +
			"heartbeats and results are not limited (default: no limit)",
	},

	{
		name:   "encrypt",
		secret: true,
		help: "the cluster's secret, shared by all members: 16, 24 or 32 bytes in base64, " +
			"as printed by orrery keygen; the gossip key and the members' certificates are derived from it; " +
			"former secrets may follow it, separated by commas or lines, while it is being changed",
	},
	{
		name: "encrypt-file",
		help: "file that contains only the value of encrypt; only the agent's user should be able to read it",
	},
	{
		name: "insecure",
		kind: kindBool,
		help: "run without a shared secret and without API tokens: anyone who reaches the ports can run commands",
	},
	{
		name: "allow-anonymous",
		kind: kindBool,
		help: "serve the API without a token, and on all addresses, unless a token is configured: anyone who reaches it can run commands",
	},

	{
		name:       "tls-ca-file",
		reloadable: true,
		help: "file of CA certificates for traffic between members; " +
			"replaces the certificates that are derived from encrypt",
	},
	{name: "tls-cert-file", reloadable: true, help: "certificate of this member, for traffic between members"},
	{name: "tls-key-file", reloadable: true, help: "private key of tls-cert-file"},
	{
		name:       "tls-http-cert-file",
		reloadable: true,
		help:       "certificate of the HTTP API; without one the API uses plain HTTP",
	},
	{name: "tls-http-key-file", reloadable: true, help: "private key of tls-http-cert-file"},

	{
		name:       "api-token",
		kind:       kindList,
		reloadable: true,
		secret:     true,
		help: "API token to accept, as the line name:role:sha256 that orrery token create prints; repeatable " +
			"(default: an admin token, which is written to " + AdminTokenFile + " in data-dir)",
	},
	{
		name:       "api-token-file",
		reloadable: true,
		help:       "file of API tokens to accept, one per line, in the format of api-token",
	},
	{
		name:       "http-hosts",
		kind:       kindList,
		reloadable: true,
		help: "host name at which clients may reach the API, such as a reverse proxy's name or *.example.com; " +
			"IP addresses, localhost and member names are always accepted; repeatable",
	},
	{
		name:       "trusted-proxies",
		kind:       kindList,
		reloadable: true,
		help: "address or network, such as 10.0.0.0/24, " +
			"of a reverse proxy whose X-Forwarded-For header is trusted as the client's address; repeatable",
	},
	{
		name: "cors-origin",
		kind: kindList,
		help: "origin of web pages that may call the API (CORS); * allows all origins, " +
			"and needs an API token to be configured; repeatable",
	},
	{name: "http-max-body", kind: kindBytes, preset: int64(1 << 20), help: "maximum size of a request body"},
	{name: "http-rate", kind: kindInt, help: "maximum requests per second from one client; 0 is unlimited"},
	{name: "ui", kind: kindBool, preset: true, reloadable: true, help: "serve the web interface at /ui/"},
	{name: "enable-prometheus", kind: kindBool, preset: true, help: "serve metrics at /metrics of the HTTP API"},
	{name: "metrics-anonymous", kind: kindBool, help: "serve /metrics without a token"},
	{
		name:   "metrics-jobs",
		kind:   kindInt,
		preset: 10_000,
		help: "maximum number of jobs that get their own metrics, chosen in order of name; " +
			"0 disables per-job metrics",
	},

	{name: "oidc-issuer", help: "URL of the OpenID Connect provider at which people log in; needs external-url"},
	{
		name: "oidc-client-id",
		help: "client id of Orrery at the OpenID Connect provider; " +
			"register external-url followed by /v1/callback as the redirect URL",
	},
	{
		name:       "oidc-client-secret",
		reloadable: true,
		secret:     true,
		help:       "client secret for oidc-client-id; leave it unset for a public client",
	},
	{
		name:   "oidc-groups",
		preset: "groups",
		help:   "name of the claim that lists a person's groups, such as roles or realm_access.roles",
	},
	{
		name: "oidc-scopes",
		kind: kindList,
		help: "OAuth scope to request in addition to openid; repeatable (default: profile, email and, " +
			"if the provider supports it, groups)",
	},
	{
		name: "oidc-trusted-audiences",
		kind: kindList,
		help: "audience to accept in addition to oidc-client-id, in ID tokens that have no azp claim; repeatable",
	},
	{name: "oidc-domain", help: "domain that accounts must belong to, such as example.com; required with Google"},
	{
		name: "oidc-ca-file",
		help: "file of CA certificates for verifying the OpenID Connect provider (default: the system's CAs)",
	},
	{
		name:   "login-lasts",
		kind:   kindDuration,
		preset: 12 * time.Hour,
		help: "how long a login is valid; a person who leaves a group keeps the group's roles until the " +
			"login expires",
	},
	{
		name: "proxy-identity",
		help: "how a login proxy, whose token has the role proxy, identifies users: " +
			"id-token (the header Remote-Id-Token) or headers (Remote-User and Remote-Groups); if unset, " +
			"headers is used and orrery status warns",
	},

	{
		name: "audit-to",
		help: "syslog server that receives this member's audit log as JSON, including rejected requests: " +
			"tls://host:6514 or tcp://host:514",
	},
	{
		name: "audit-ca-file",
		help: "file of CA certificates for verifying the syslog server in audit-to (default: the system's CAs)",
	},
	{name: "audit-cert-file", help: "client certificate to present to the syslog server in audit-to"},
	{name: "audit-key-file", help: "private key of audit-cert-file"},

	{
		name: "slots",
		kind: kindInt,
		help: "number of jobs that this member runs concurrently; an HTTP call takes 1/32 of a slot; " +
			"0 means four slots per core, and a call then takes 1/128",
	},
	{
		name: "resources",
		kind: kindTags,
		help: "resource of this member that jobs can request with uses, as name=amount, such as gpu=2; " +
			"cpu and memory are detected unless you set them; repeatable",
	},
	{name: "disable-shell", kind: kindBool, help: "do not run shell jobs"},
	{name: "disable-su", kind: kindBool, help: "refuse shell jobs that run as another user"},
	{
		name: "docker",
		help: "socket of Docker or Podman, such as unix:///run/docker.sock; enables the executor docker, " +
			"which gives root access to all users who may write jobs",
	},
	{
		name: "kubernetes-namespace",
		help: "namespace for the pods of jobs; enables the executor kubernetes, " +
			"which gives all users who may write jobs access to the namespace's service accounts and secrets",
	},
	{
		name: "kubeconfig",
		help: "kubeconfig file whose current context is used to start the pods of jobs (default: " +
			"the service account of this member's pod)",
	},
	{
		name: "run-as",
		help: "default user of jobs, as user or user:group, " +
			"optionally followed by other users that jobs may select with su, comma-separated; " +
			"the agent must be allowed to switch to these users (default: " + JobUser + " if it can, otherwise its own user)",
	},
	{name: "job-env", kind: kindList, help: "environment variable that jobs inherit from the agent, besides PATH, HOME, LANG, TZ and the like; NAME* matches a prefix; repeatable"},
	{
		name:       "plugin-dir",
		kind:       kindList,
		reloadable: true,
		help:       "additional plugin directory; plugins/ next to the configuration file and the program's directory are always searched; repeatable",
	},
	{
		name:   "stop",
		preset: "leave",
		dev:    "end",
		help: "what happens to running jobs when the agent stops: leave (they keep running), " +
			"wait (the agent waits for them) or end (they are stopped)",
	},
	{name: "stop-timeout", kind: kindDuration, preset: 30 * time.Second, help: "maximum duration of a graceful stop"},
	{
		name:   "spool-max-bytes",
		kind:   kindBytes,
		preset: int64(1 << 30),
		help:   "maximum size of the job output kept on this member; the oldest is removed first",
	},
	{
		name:   "spool-max-age",
		kind:   kindDuration,
		preset: 7 * 24 * time.Hour,
		help:   "how long job output is kept on this member",
	},
	{
		name:   "spool-send-every",
		kind:   kindDuration,
		preset: time.Minute,
		help:   "how often the output of a running job is sent to the archive",
	},
	{
		name:   "spool-pack-every",
		kind:   kindDuration,
		preset: 5 * time.Second,
		help: "how long to collect outputs of up to 1 KiB, so that they share one write to the archive; " +
			"a longer time means fewer requests",
	},
	{
		name:   "remote-output-per-day",
		kind:   kindBytes,
		preset: int64(32 << 30),
		help: "maximum compressed output per day that this server writes to the archive for one remote worker; " +
			"further output waits on the worker",
	},
	{
		name:   "recording",
		kind:   kindBytes,
		preset: int64(64 << 20),
		help:   "maximum size of the recording of this member's latest decisions, for sim replay; 0 disables it",
	},

	{
		name: "timezone",
		help: "default time zone of jobs, such as Europe/Berlin; changing it changes the setting for the whole cluster",
	},
	{
		name: "compat",
		help: "set to dkron to use Dkron's behaviour where Orrery's differs; a job's own compat takes precedence; " +
			"changing it changes the setting for the whole cluster",
	},
	{
		name: "dkron-placement",
		kind: kindBool,
		help: "run each job on all members that match its tags, unless the tags give a count, as Dkron does; " +
			"implied by compat: dkron",
	},

	{
		name:       "log-level",
		preset:     "info",
		reloadable: true,
		help:       "minimum level of log messages: debug, info, warn or error",
	},
	{name: "log-format", preset: "text", help: "format of the log: text or json"},

	{name: "webhook-endpoint", reloadable: true, help: "URL to call after each execution"},
	{name: "webhook-url", aliasOf: "webhook-endpoint", help: "older name of webhook-endpoint"},
	{name: "webhook-payload", reloadable: true, help: "template of the request body for webhook-endpoint"},
	{
		name:       "webhook-headers",
		kind:       kindLines,
		reloadable: true,
		secret:     true,
		help:       "request header for webhook-endpoint, as \"Name: value\"; repeatable",
	},
	{
		name:       "webhook-only-on-failure",
		kind:       kindBool,
		reloadable: true,
		help:       "call webhook-endpoint only after failures",
	},
	{name: "pre-webhook-endpoint", reloadable: true, help: "URL to call before each execution"},
	{name: "pre-webhook-payload", reloadable: true, help: "template of the request body for pre-webhook-endpoint"},
	{
		name:       "pre-webhook-headers",
		kind:       kindLines,
		reloadable: true,
		secret:     true,
		help:       "request header for pre-webhook-endpoint, as \"Name: value\"; repeatable",
	},

	{
		name:       "notify",
		kind:       kindLines,
		reloadable: true,
		secret:     true,
		help: "service to notify, as \"NAME URL\" or \"NAME URL KEY\"; NAME is slack, teams, discord, ntfy, " +
			"mail, pagerduty, alertmanager, healthchecks, cronitor, heartbeat or webhook; " +
			"to send incidents instead of events to a chat or webhook, append -incidents to its NAME; repeatable",
	},
	{
		name:       "notify-when",
		kind:       kindList,
		reloadable: true,
		help:       "events to notify about for jobs that do not set notify.when: failure, recovery, missed, slow or late (default: all but slow); repeatable",
	},
	{
		name:       "scope-notify-allow",
		kind:       kindList,
		reloadable: true,
		help: "loopback or link-local address, such as 127.0.0.1:9093, or network, " +
			"that the webhooks and receivers of scopes may reach; repeatable",
	},
	{
		name:       "cronitor-endpoint",
		reloadable: true,
		secret:     true,
		help: "Cronitor URL to notify, such as https://cronitor.link/p/KEY; " +
			"the same as the service cronitor in notify",
	},
	{
		name:       "mail-host",
		reloadable: true,
		help:       "SMTP server for notifications by mail, including those to the owner_email of jobs",
	},
	{
		name:       "mail-port",
		kind:       kindInt,
		reloadable: true,
		help: "port of the mail server; port 465 uses TLS, " +
			"and other ports use STARTTLS if the server offers it; 0 means 587 if mail-username is set, " +
			"and 25 otherwise",
	},
	{name: "mail-username", reloadable: true, help: "user name for the mail server"},
	{name: "mail-password", reloadable: true, secret: true, help: "password for the mail server"},
	{
		name:       "mail-from",
		reloadable: true,
		help:       "sender address of mail (default: orrery@ followed by this host's name)",
	},
	{
		name:       "mail-payload",
		reloadable: true,
		help: "template of the mail body, in the format of webhook-payload (default: " +
			"the reason and the end of the output)",
	},
	{name: "mail-subject-prefix", reloadable: true, help: "text to put at the start of each mail's subject"},
	{
		name:       "mail-require-tls",
		kind:       kindBool,
		reloadable: true,
		help:       "send mail only over TLS, to a mail server with a valid certificate",
	},
	{
		name:       "mail-incidents",
		kind:       kindBool,
		reloadable: true,
		help:       "mail a job's owner_email when an incident begins and ends, instead of after executions",
	},
	{
		name:       "mail-only-on-failure",
		kind:       kindBool,
		reloadable: true,
		help:       "send mail only about failures and recoveries",
	},
	{
		name:       "external-url",
		reloadable: true,
		help:       "public URL of the web interface, for logins and for links in notifications",
	},
	{name: "cluster-name", reloadable: true, help: "name of this cluster in Alertmanager and PagerDuty alerts, to distinguish jobs of the same name (default: the cluster's id)"},

	{name: "statsd-addr", reloadable: true, help: "host:port of a statsd server to send metrics to"},
	{
		name:       "dog-statsd-addr",
		reloadable: true,
		help:       "host:port, or unix:///path, of a Datadog agent to send metrics to",
	},
	{
		name:       "dog-statsd-tags",
		kind:       kindList,
		reloadable: true,
		help:       "tag for all metrics sent to Datadog, such as env:prod; repeatable",
	},
	{name: "otel-endpoint", reloadable: true, help: "OpenTelemetry collector to send metrics and a trace of each execution to: a URL, or host:port for gRPC with TLS"},

	{
		name:    "agent-run-max-retries",
		kind:    kindInt,
		preset:  3,
		help:    "number of attempts to reach a member with a job",
		ignored: ignoredRetries,
	},
	{
		name:    "agent-run-retry-initial-interval",
		kind:    kindDuration,
		preset:  time.Second,
		help:    "first pause between these attempts",
		ignored: ignoredRetries,
	},
	{
		name:    "agent-run-retry-max-interval",
		kind:    kindDuration,
		preset:  30 * time.Second,
		help:    "longest pause between these attempts",
		ignored: ignoredRetries,
	},
	{name: "disable-usage-stats", kind: kindBool, help: "do not send usage statistics", ignored: ignoredStats},
}

// lookup finds a key by any of its names, ignoring case.
func lookup(name string) (key, bool) {
	name = strings.ToLower(name)
	i := slices.IndexFunc(keys, func(k key) bool { return slices.Contains(k.names(), name) })
	if i < 0 {
		return key{}, false
	}
	return keys[i], true
}

// nearest returns the most similar key name, or "".
func nearest(name string) string {
	var known []string
	for _, k := range keys {
		known = append(known, k.names()...)
	}
	return check.Nearest(name, known)
}

// Flags defines a flag for every key and --config for the file. [Load] reads them.
func Flags(fs *pflag.FlagSet) {
	fs.String(
		"config",
		"",
		"configuration file (default: orrery.yml, .yaml or .json in /etc/orrery, $HOME/.orrery or ./config)",
	)
	for _, k := range keys {
		f := fs.VarPF(&flagValue{key: k}, k.flagName(), "", k.usage())
		f.Hidden = k.ignored != "" || k.aliasOf != "" // accepted, but without effect or under another name
		if k.kind == kindBool {
			f.NoOptDefVal = "true"
		}
	}
}

// usage returns the help text of the key's flag.
func (k key) usage() string {
	if text := formatDefault(k.preset); text != "" {
		return fmt.Sprintf("%s (default %s)", k.help, text)
	}
	return k.help
}

// formatDefault formats a default as in a configuration, or returns "" if there is none.
func formatDefault(value any) string {
	switch value := value.(type) {
	case nil:
		return ""
	case time.Duration:
		return text.FormatDuration(value)
	case string:
		return value
	default:
		return fmt.Sprint(value)
	}
}

// flagValue is a flag's unparsed text. [Load] parses it, to report its errors with all others.
type flagValue struct {
	key   key
	texts []string
}

func (f *flagValue) String() string { return strings.Join(f.texts, ",") }

func (f *flagValue) Type() string {
	return map[kind]string{
		kindText:      "text",
		kindBool:      "bool",
		kindInt:       "number",
		kindBytes:     "bytes",
		kindBandwidth: "rate",
		kindDuration:  "duration",
		kindList:      "list",
		kindLines:     "line",
		kindTags:      "key=value",
	}[f.key.kind]
}

func (f *flagValue) Set(text string) error {
	texts := []string{text}
	if f.key.isList() {
		if f.key.kind == kindList || f.key.kind == kindTags {
			texts = f.key.split(text)
		}
		texts = append(f.texts, texts...)
	}
	f.texts = texts
	return nil
}
