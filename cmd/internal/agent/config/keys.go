package config

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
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

// loopback is the API's default address if no token is configured.
const loopback = "127.0.0.1:8080"

// keys lists all keys in the order of the documentation.
var keys = []key{
	{name: "dev", kind: kindBool, help: "run a throwaway server on loopback, ready in a second; nothing is kept"},
	{
		name: "server",
		kind: kindBool,
		dev:  true,
		help: "vote, store the state and be able to lead; without it the member is a worker, which only runs jobs",
	},

	{name: "node-name", help: "name of this member, unique in the cluster (default: the host name at the first start)"},
	{name: "datacenter", preset: "dc1", help: "value of this member's tag dc"},
	{name: "region", preset: "global", help: "value of this member's tag region"},
	{name: "data-dir", preset: "orrery.data", dev: "", help: "directory for the member's data"},
	{
		name:       "tags",
		flag:       "tag",
		kind:       kindTags,
		reloadable: true,
		help:       "key=value by which jobs select members; repeatable",
	},

	{
		name:   "bind-addr",
		preset: "{{ GetPrivateIP }}:8946",
		dev:    "127.0.0.1:8946",
		help:   "address for gossip, and host of the RPC port; may be a go-sockaddr template",
	},
	{
		name: "advertise-addr",
		help: "gossip address that other members use (default: bind-addr); may be a go-sockaddr template",
	},
	{name: "rpc-port", kind: kindInt, preset: 6868, help: "port for traffic between members, raft included"},
	{name: "advertise-rpc-port", kind: kindInt, help: "RPC port that other members use (default: rpc-port)"},
	{
		name:   "http-addr",
		preset: ":8080",
		dev:    loopback,
		help:   "address of the HTTP API; defaults to " + loopback + " while no token is configured",
	},
	{name: "profile", preset: "lan", dev: "local", help: "gossip timing: lan, wan or local"},

	{
		name: "bootstrap-expect",
		kind: kindInt,
		dev:  1,
		help: "number of servers to wait for before the first election, the same on all of them; 0 joins an existing cluster",
	},
	{name: "join", kind: kindList, help: "member to join, host or host:port, tried once; repeatable"},
	{
		name: "retry-join",
		kind: kindList,
		help: "member to join, tried until it succeeds: host, host:port, provider=k8s with options that select pods, " +
			"or exec= with a program that prints addresses; repeatable",
	},
	{name: "retry-max", kind: kindInt, help: "number of attempts of retry-join; 0 is unlimited"},
	{
		name:   "retry-interval",
		kind:   kindDuration,
		preset: 30 * time.Second,
		help:   "pause between attempts of retry-join",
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
		help:   "how long a failed member stays listed",
	},

	{name: "connect", help: "URL of the cluster's API, such as https://orrery.example.com; makes this member a remote worker, which opens no port and needs no encrypt"},
	{
		name: "connect-token-file",
		help: "file that contains only a token of the role worker; needed until the cluster has admitted this worker",
	},
	{
		name:   "connect-token",
		secret: true,
		help:   "that token itself, instead of connect-token-file; meant for the environment",
	},
	{name: "connect-ca-file", help: "CA certificates of the URL in connect, read for each dial (default: the system's)"},
	{
		name:   "connect-proxy",
		secret: true,
		help:   "proxy for the URL in connect, not for jobs: http://USER@HOST:PORT (default: HTTPS_PROXY)",
	},
	{name: "connect-proxy-password-file", help: "file that contains only the password of that user, read for each dial"},
	{
		name: "connect-ephemeral",
		kind: kindBool,
		help: "when this remote worker stops, it drains, waits for its jobs, and gives up its key and its name",
	},
	{
		name: "connect-bandwidth",
		kind: kindBandwidth,
		help: "how much of a remote worker's uplink job output may use, such as 256kbit/s; " +
			"heartbeats and results are not limited (default: no limit)",
	},

	{name: "encrypt", secret: true, help: "secret shared by all members, from orrery keygen: 16, 24 or 32 bytes in base64; gossip key and member certificates derive from it"},
	{
		name: "encrypt-file",
		help: "file that contains only the value of encrypt; only the agent's user should be able to read it",
	},
	{
		name: "insecure",
		kind: kindBool,
		help: "run without a shared secret and without API tokens: anyone who reaches the ports can run commands",
	},
	{name: "allow-anonymous", kind: kindBool, help: "serve the API beyond loopback without tokens"},

	{
		name:       "tls-ca-file",
		reloadable: true,
		help:       "CA certificates for traffic between members, instead of those derived from encrypt",
	},
	{name: "tls-cert-file", reloadable: true, help: "certificate of this member"},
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
		help:       "accepted API token, as name:role:sha256, printed by orrery token create; repeatable",
	},
	{name: "api-token-file", reloadable: true, help: "file with accepted API tokens, one per line"},
	{
		name:       "http-hosts",
		kind:       kindList,
		reloadable: true,
		help:       "host name at which clients reach the API, such as a proxy's, or *.example.com; IP addresses, localhost and member names always work; repeatable",
	},
	{
		name:       "trusted-proxies",
		kind:       kindList,
		reloadable: true,
		help:       "address or network, such as 10.0.0.0/24, of a proxy whose X-Forwarded-For names the client; repeatable",
	},
	{
		name: "cors-origin",
		kind: kindList,
		help: "origin of web pages that may use the API; * allows all, if tokens are configured; repeatable",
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
		help:   "maximum number of jobs with per-job metrics, in name order; 0 disables them",
	},

	{name: "oidc-issuer", help: "URL of the OpenID Connect provider at which people log in; needs external-url"},
	{
		name: "oidc-client-id",
		help: "id of the application that is registered there, with external-url and /v1/callback as its redirect URL",
	},
	{
		name:       "oidc-client-secret",
		reloadable: true,
		secret:     true,
		help:       "secret of that application; none for a public client",
	},
	{
		name:   "oidc-groups",
		preset: "groups",
		help:   "claim that lists a person's groups, such as roles or realm_access.roles",
	},
	{name: "oidc-scopes", kind: kindList, help: "scope to ask the provider for, besides openid; repeatable (default: profile, email and, if the provider lists it, groups)"},
	{
		name: "oidc-trusted-audiences",
		kind: kindList,
		help: "audience that an ID token without the claim azp may have, besides oidc-client-id; repeatable",
	},
	{name: "oidc-domain", help: "domain that accounts must belong to, such as example.com; required with Google"},
	{name: "oidc-ca-file", help: "CA certificates of the provider (default: the system's)"},
	{
		name:   "login-lasts",
		kind:   kindDuration,
		preset: 12 * time.Hour,
		help:   "how long a login is valid, and so how long a person keeps the roles of a group that they have left",
	},
	{name: "proxy-identity", help: "how a token of the role proxy describes people: id-token for Remote-Id-Token, or headers for Remote-User and Remote-Groups (default: headers, with a warning)"},

	{
		name: "audit-to",
		help: "syslog receiver of this member's audit log, refusals included, as JSON: tls://host:6514 or tcp://host:514",
	},
	{name: "audit-ca-file", help: "CA certificates of that receiver (default: the system's)"},
	{name: "audit-cert-file", help: "client certificate for that receiver"},
	{name: "audit-key-file", help: "private key of audit-cert-file"},

	{name: "slots", kind: kindInt, help: "number of jobs that run here concurrently; an HTTP call counts as 1/32; 0 is four per core, with a call as 1/128"},
	{name: "resources", kind: kindTags, help: "name=amount that jobs can ask of this member with uses, such as gpu=2; cpu and memory are measured unless given; repeatable"},
	{name: "disable-shell", kind: kindBool, help: "do not run shell jobs"},
	{name: "disable-su", kind: kindBool, help: "refuse shell jobs that run as another user"},
	{name: "docker", help: "socket of Docker or Podman, such as unix:///run/docker.sock; enables the executor docker, and with it root access for everyone who can write jobs"},
	{
		name: "kubernetes-namespace",
		help: "namespace for the pods of jobs; enables the executor kubernetes, " +
			"and with it that namespace's accounts and secrets for everyone who can write jobs",
	},
	{
		name: "kubeconfig",
		help: "kubeconfig file whose current context starts those pods (default: the service account of this member's pod)",
	},
	{name: "run-as", help: "user that jobs run as, user or user:group; jobs may select further users, comma-separated, with su; the agent must be allowed to switch to them"},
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
		help:   "what happens to running jobs when the agent stops: leave them running, wait for them, or end them",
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
		help:   "how long outputs of up to 1 KiB may wait to share one write to the archive; longer is cheaper",
	},
	{
		name:   "remote-output-per-day",
		kind:   kindBytes,
		preset: int64(32 << 30),
		help: "how much compressed output this server writes to the archive for one remote worker in a day; " +
			"more waits on the worker",
	},
	{
		name:   "recording",
		kind:   kindBytes,
		preset: int64(64 << 20),
		help:   "maximum size of the recording of this member's latest decisions, for sim replay; 0 disables it",
	},

	{
		name: "timezone",
		help: "time zone of jobs that set none, such as Europe/Berlin; a changed value applies to the cluster",
	},
	{name: "compat", help: "dkron: use Dkron's behaviour where it differs; a job's own compat takes precedence; a changed value applies to the cluster"},
	{name: "dkron-placement", kind: kindBool, help: "place jobs as Dkron does (part of compat: dkron): on all members that match their tags, unless the tags give a count"},

	{name: "log-level", preset: "info", reloadable: true, help: "debug, info, warn or error"},
	{name: "log-format", preset: "text", help: "text or json"},

	{name: "webhook-endpoint", reloadable: true, help: "URL to call after each execution"},
	{name: "webhook-url", aliasOf: "webhook-endpoint", help: "older name of webhook-endpoint"},
	{name: "webhook-payload", reloadable: true, help: "template of the request body"},
	{
		name:       "webhook-headers",
		kind:       kindLines,
		reloadable: true,
		secret:     true,
		help:       `request header, "Name: value"; repeatable`,
	},
	{
		name:       "webhook-only-on-failure",
		kind:       kindBool,
		reloadable: true,
		help:       "call webhook-endpoint only after failures",
	},
	{name: "pre-webhook-endpoint", reloadable: true, help: "URL to call before each execution"},
	{name: "pre-webhook-payload", reloadable: true, help: "template of the request body"},
	{
		name:       "pre-webhook-headers",
		kind:       kindLines,
		reloadable: true,
		secret:     true,
		help:       `request header, "Name: value"; repeatable`,
	},

	{
		name:       "notify",
		kind:       kindLines,
		reloadable: true,
		secret:     true,
		help:       `service to notify, "NAME URL" or "NAME URL KEY"; NAME is slack, teams, discord, ntfy, mail, pagerduty, alertmanager, healthchecks, cronitor, heartbeat or webhook, and a chat or webhook gets incidents with -incidents after its NAME; repeatable`,
	},
	{
		name:       "notify-when",
		kind:       kindList,
		reloadable: true,
		help:       "events to notify about for jobs that do not set notify.when: failure, recovery, missed, slow or late (default: all but slow); repeatable",
	},
	{
		name:       "cronitor-endpoint",
		reloadable: true,
		secret:     true,
		help:       "same as cronitor in notify: https://cronitor.link/p/KEY",
	},
	{name: "mail-host", reloadable: true, help: "mail server for the service mail, and for messages to the owner_email of jobs"},
	{
		name:       "mail-port",
		kind:       kindInt,
		reloadable: true,
		help:       "port of the mail server; 465 uses TLS, others STARTTLS if offered; 0 is 587 with mail-username, else 25",
	},
	{name: "mail-username", reloadable: true, help: "user name for the mail server"},
	{name: "mail-password", reloadable: true, secret: true, help: "password for the mail server"},
	{name: "mail-from", reloadable: true, help: "sender address (default: orrery@ and this host)"},
	{
		name:       "mail-payload",
		reloadable: true,
		help:       "template of the message, like webhook-payload (default: the reason and the last output)",
	},
	{name: "mail-subject-prefix", reloadable: true, help: "prefix of the subject"},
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
		help:       "mail the owner_email of a job its incidents, instead of its executions",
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
	return orrery.Nearest(name, known)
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
