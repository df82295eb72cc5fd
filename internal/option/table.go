package option

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/kballard/go-shellquote"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// Names of executors that other parts of a job refer to. Members may offer more.
const (
	ExecutorShell = "shell"
	ExecutorHTTP  = "http"
	ExecutorGRPC  = "grpc"
)

// Executors that send a message.
const (
	ExecutorNATS     = "nats"
	ExecutorRabbitMQ = "rabbitmq"
	ExecutorKafka    = "kafka"
)

// Values of the http option idempotencyKey: each attempt has its own key, or all attempts of an
// execution on one member share one.
const (
	KeyOfAttempt   = "attempt"
	KeyOfExecution = "execution"
)

// Processors that members of this release offer.
const (
	ProcessorLog   = "log"
	ProcessorFiles = "files"
)

// executorSets lists our executors, then Dkron's others, with the options in its documentation.
var executorSets = []*Set{
	{
		Name:     ExecutorShell,
		About:    "runs a command on the member",
		together: checkArguments,
		warnings: warnShell,
		Ignored: map[string]string{
			"project":           "",
			"allowed_exitcodes": "any exit code other than 0 is a failure, unless success_codes lists it",
		},
		Options: []Option{
			{
				Name:     "command",
				Kind:     KindCommand,
				Required: true,
				About:    "command and arguments, split into words as a shell would",
				Also:     []string{"cmd", "script", "exec", "run", "program"},
			},
			{Name: "shell", Kind: KindShell, Was: "false", About: "run the command in a shell; `true` is /bin/sh, a path selects another, and `script` is what the key `command` does (default: only if the command uses shell syntax)"},
			{
				Name:  "env",
				Kind:  KindVariables,
				About: "additional environment variables. A value can extend a variable, as in $HOME/bin:$PATH for PATH; any other $ is plain text",
				Also:  []string{"environment", "environ", "vars", "variables"},
			},
			{
				Name:  "cwd",
				Kind:  KindPath,
				About: "working directory; may start with ~ (default: the agent's)",
				Also:  []string{"dir", "directory", "workdir", "working_dir", "working_directory", "chdir", "pwd"},
			},
			{
				Name:  "su",
				About: "user, or user:group, to run as; the member must list it in run-as, or run as root",
				Also:  []string{"user", "username", "runas", "run_as", "uid"},
			},
			{
				Name:  "success_codes",
				Kind:  KindExitCodes,
				About: "exit codes that count as a success besides 0, such as 24 for rsync",
				Also:  []string{"exit_codes", "ok_codes", "success_exit_codes"},
			},
			{Name: "payload", Kind: KindBase64, About: "standard input in base64", Also: []string{"stdin", "input"}},
			{
				Name:  "timeout",
				Kind:  KindDuration,
				About: "time limit of an attempt; 0 is none",
				Also:  []string{"time_limit", "max_time"},
			},
			{
				Name:   "mem_limit",
				Kind:   KindSize,
				Min:    64 << 10,
				Former: "mem_limit_kb",
				Unit:   "KB",
				About:  "memory limit for all of the job's processes together, such as 512MB; the job is killed above it",
				Also:   []string{"memory", "memory_limit", "max_memory"},
			},
			{
				Name:    "keep_children",
				Kind:    KindSwitch,
				Default: "false",
				About:   "keep background processes running after the command exits, as cron does",
				Also:    []string{"keep", "background", "detach", "daemon"},
			},
		},
	},
	{
		Name:     ExecutorHTTP,
		Call:     true,
		About:    "makes an HTTP request",
		warnings: warnHTTP,
		Options: slices.Concat([]Option{
			{
				Name:     "url",
				Kind:     KindURL,
				Required: true,
				About:    "URL to call",
				Also:     []string{"uri", "address", "endpoint", "href", "link"},
			},
			{Name: "method", Kind: KindMethod, About: "request method (default: POST with a body, otherwise GET)", Also: []string{"verb"}},
			{Name: "headers", Kind: KindHeaders, About: `request headers`},
			{Name: "body", About: "request body. JSON gets the `Content-Type` application/json, unless `headers` has one", Also: []string{"data", "payload", "content"}},
			{
				Name:    "timeout",
				Kind:    KindDuration,
				Default: "30s",
				About:   "time limit of the request; 0 is none",
				Also:    []string{"time_limit", "max_time"},
			},
			{
				Name:    "expectCode",
				Kind:    KindCodes,
				Default: "200-299",
				About:   "status codes that count as a success",
				Also:    []string{"status", "code", "expect_status", "expected_status"},
			},
			{
				Name:    "redirectPost",
				Kind:    KindSwitch,
				Default: "false",
				About:   "follow a 301 or 302 response to a POST with a GET, as browsers do; otherwise the redirect is the final response",
			},
			{
				Name:    "keepAlive",
				Kind:    KindSwitch,
				Default: "false",
				About:   "let a POST reuse a connection of HTTP/1.1; it then fails if the server is just closing that, as in a reload",
			},
			{
				Name:  "expectBody",
				Kind:  KindRegexp,
				About: "regular expression that the response must match to count as a success",
				Also:  []string{"match", "expect", "contains"},
			},
			{
				Name:    "idempotencyKey",
				Kind:    KindWord,
				Words:   []string{KeyOfAttempt, KeyOfExecution},
				Default: KeyOfExecution,
				About:   "scope of the `Idempotency-Key` header; with `execution`, retries reuse the key, so the server can deduplicate them",
				Also:    []string{"idempotency", "idempotency_key"},
			},
			{
				Name:    "debug",
				Kind:    KindSwitch,
				Default: "false",
				Was:     "true",
				About:   "include the request and the response headers in the output, without secrets",
			},
		}, tlsOptions("tlsNoVerifyPeer")),
	},
	dockerSet,
	kubernetesSet,
	grpcSet,
	{Name: ExecutorNATS, Call: true, About: "sends a message to a NATS subject", Options: slices.Concat([]Option{
		{
			Name:     "url",
			Kind:     KindServers,
			Schemes:  []string{"nats", "tls", "ws", "wss"},
			Required: true,
			About:    "servers, such as nats://host:4222; the first that answers gets the message",
			Also:     []string{"server", "servers", "address", "host"},
		},
		{Name: "subject", Required: true, About: "subject to send to", Also: []string{"topic", "channel"}},
		{Name: "message", About: "message to send", Also: []string{"body", "data", "payload"}},
		{
			Name:    "jetStream",
			Kind:    KindSwitch,
			Default: "false",
			About:   "succeed only when a stream has stored the message; retries do not store it twice",
			Also:    []string{"stream", "js", "ack"},
		},
		{
			Name:    "mandatory",
			Kind:    KindSwitch,
			Default: "false",
			Short:   "true",
			About:   "fail if the subject has neither a stream nor a subscriber. The user must be allowed to subscribe to `_INBOX.>`",
		},
		{Name: "userName", About: "user to log in as", Also: []string{"user", "login"}},
		{Name: "password", About: "password of userName", Also: []string{"pass"}},
	}, callOptions, tlsOptions("tlsNoVerifyPeer"))},
	{
		Name:     ExecutorRabbitMQ,
		Call:     true,
		About:    "sends a message to a RabbitMQ queue",
		together: checkSecure,
		warnings: warnQueue,
		Options: slices.Concat([]Option{
			{
				Name:     "url",
				Kind:     KindURL,
				Schemes:  []string{"amqp", "amqps"},
				Required: true,
				About:    "server and virtual host, such as amqp://user:password@host:5672/",
				Also:     []string{"uri", "address", "server"},
			},
			{
				Name:  "exchange",
				About: "exchange to send to, with queue.name as the routing key (default: directly to the queue)",
			},
			{
				Name:     "queue.name",
				Required: true,
				About:    "queue to send to",
				Also:     []string{"queue", "routing_key", "key"},
			},
			{Name: "queue.create", Kind: KindSwitch, Default: "false", About: "create the queue if it does not exist"},
			{
				Name:    "queue.durable",
				Kind:    KindSwitch,
				Default: "true",
				About:   "create a durable queue, which survives a server restart. If unset, an existing queue may also be transient",
			},
			{
				Name:    "queue.auto_delete",
				Kind:    KindSwitch,
				Default: "false",
				About:   "create a queue that is deleted when its last consumer leaves",
			},
			{
				Name:    "queue.exclusive",
				Kind:    KindSwitch,
				Default: "false",
				About:   "create a queue for this connection only",
			},
			{Name: "mandatory", Kind: KindSwitch, Default: "true", About: "fail if no queue receives the message"},
			{Name: "message.content_type", Default: "text/plain", About: "content type of the message"},
			{
				Name:    "message.delivery_mode",
				Kind:    KindNumber,
				Max:     2,
				Default: "2",
				About:   "2 stores the message on disk, and 1 does not",
			},
			{
				Name:  "message.messageId",
				About: "message ID (default: generated, the same for all attempts of an execution)",
			},
			{Name: "message.body", About: "message to send", Also: []string{"message", "body", "payload"}},
			{
				Name:  "message.base64Body",
				Kind:  KindBase64,
				Not:   []string{"message.body"},
				About: "message to send, in base64, instead of message.body",
				Also:  []string{"message.base64"},
			},
		}, callOptions, tlsOptions("tlsNoVerifyPeer")),
	},
	{Name: ExecutorKafka, Call: true, About: "sends a message to a Kafka topic", Options: slices.Concat([]Option{
		{
			Name:     "brokerAddress",
			Kind:     KindServers,
			Required: true,
			About:    "bootstrap brokers as host:port",
			Also:     []string{"broker", "brokers", "bootstrap_servers", "bootstrap.servers", "url"},
		},
		{Name: "topic", Required: true, About: "topic to send to"},
		{
			Name:  "key",
			About: "message key; messages with the same key go to the same partition",
			Also:  []string{"message_key"},
		},
		{Name: "message", About: "message to send", Also: []string{"value", "body", "data", "payload"}},
		{
			Name:  "saslUsername",
			With:  []string{"saslPassword", "saslMechanism"},
			About: "user to log in as",
			Also:  []string{"user", "userName"},
		},
		{
			Name:  "saslPassword",
			With:  []string{"saslUsername", "saslMechanism"},
			About: "password of saslUsername",
			Also:  []string{"password"},
		},
		{
			Name:  "saslMechanism",
			Kind:  KindWord,
			Words: []string{"sha256", "sha512", "plain"},
			With:  []string{"saslUsername", "saslPassword"},
			About: "SASL mechanism: SCRAM with SHA-256 or SHA-512, or PLAIN",
		},
		{
			Name:    "tlsEnable",
			Kind:    KindSwitch,
			Default: "false",
			About:   "connect with TLS",
			Also:    []string{"tls", "ssl"},
		},
	}, tlsOptions("tlsInsecureSkipVerify"), callOptions)},
	elsewhereSet,
	{Name: "gcppubsub", Plugin: true, About: "sends a message to a Google Cloud Pub/Sub topic", Options: []Option{
		{Name: "project", Required: true, About: "ID of the project"},
		{Name: "topic", Required: true, About: "topic to send to"},
		{Name: "data", Kind: KindBase64, About: "message to send, in base64; required unless there are attributes"},
		{Name: "attributes", Kind: KindJSON, About: "attributes of the message, an object of strings"},
	}, together: checkMessage},
}

// callOptions are the options of all executors that send a message.
var callOptions = []Option{
	{
		Name:    "timeout",
		Kind:    KindDuration,
		Default: "30s",
		About:   "time limit of an attempt; 0 is none",
		Also:    []string{"time_limit", "max_time"},
	},
	{
		Name:    "debug",
		Kind:    KindSwitch,
		Default: "false",
		Was:     "true",
		About:   "include details of the connection in the output, without secrets",
	},
}

// tlsOptions are the options of executors that support TLS. noVerify is Dkron's name for the
// option that skips verification.
func tlsOptions(noVerify string) []Option {
	return []Option{
		{
			Name:    noVerify,
			Kind:    KindSwitch,
			Default: "false",
			About:   "skip verification of the server's certificate",
			Also:    []string{"insecure", "insecure_skip_verify", "tls_skip_verify"},
		},
		{
			Name:  "tlsCertificateFile",
			Kind:  KindPath,
			About: "PEM file on the member with the client certificate, and optionally its key",
			Also:  []string{"cert"},
		},
		{
			Name:  "tlsCertificateKeyFile",
			Kind:  KindPath,
			With:  []string{"tlsCertificateFile"},
			About: "PEM file on the member with the client certificate's key",
			Also:  []string{"client_key", "key_file"},
		},
		{
			Name:  "tlsRootCAsFile",
			Kind:  KindPath,
			About: "PEM file on the member with CA certificates (default: the system's)",
			Also:  []string{"ca", "cacert", "ca_file"},
		},
	}
}

// checkArguments rejects a command that runs without a shell and has unbalanced quotes, and a script that has only
// its #! line.
func checkArguments(v *Values) error {
	if v.Shell("shell") == ShellScript {
		return checkScript(v.Text("command"))
	}
	if _, ok := NeedsShell(v.Text("command")); v.Shell("shell") != "" || (ok && !v.Has("shell")) {
		return nil
	}
	if words, err := shellquote.Split(v.Text("command")); err != nil || len(words) == 0 || words[0] == "" {
		return check.Fieldf("command", "cannot be split into arguments: %v",
			cmp.Or(err, errors.New("the program name is empty")))
	}
	return nil
}

// HTTPMethod returns the method of an HTTP job.
func HTTPMethod(v *Values) string {
	switch {
	case v.Has("method"):
		return v.Method("method")
	case v.Has("body"):
		return "POST"
	}
	return "GET"
}

// checkSecure rejects TLS options that the address would make ineffective.
func checkSecure(v *Values) error {
	scheme, _, known := strings.Cut(v.Text("url"), "://") // unknown if it is a secret
	if !known || !strings.EqualFold(scheme, "amqp") {
		return nil
	}
	skipsVerification := v.Has("tlsNoVerifyPeer") && v.Switch("tlsNoVerifyPeer")
	if skipsVerification || v.Has("tlsCertificateFile") || v.Has("tlsRootCAsFile") {
		return check.Fieldf("url", "amqp:// does not use TLS; write amqps:// or remove the TLS options")
	}
	return nil
}

func checkMessage(v *Values) error {
	if !v.Has("data") && !v.Has("attributes") {
		return check.Missingf("data", "expected data or attributes")
	}
	o := v.option("attributes")
	if text, _ := o.checkSecrets(v.Text("attributes")); text != "" && text != "0" { // the whole value is a secret
		if _, err := parseObject(text); err != nil {
			return o.explain(text, err)
		}
	}
	return nil
}

// forward is an option of all Dkron processors.
var forward = Option{
	Name:    "forward",
	Kind:    KindSwitch,
	Default: "false",
	About:   "also store the output with the execution; otherwise the execution only records where it was sent",
}

// ignoreType ignores the processor's name, which some Dkron clients repeat among its options.
var ignoreType = map[string]string{"type": ""}

var processorSets = []*Set{
	{
		Name:    ProcessorLog,
		Ignored: ignoreType,
		About:   "writes the output to the agent's log",
		Options: []Option{forward},
	},
	{
		Name:    ProcessorFiles,
		Ignored: ignoreType,
		About:   "writes the output of each attempt to a file on the member. Only the `run-as` user (or else the agent's user) can read it, and the directory's group if the setgid bit is set",
		Options: []Option{
			forward,
			{
				Name:    "log_dir",
				Kind:    KindPath,
				Default: "/var/log/orrery",
				About:   "directory for the files; created if missing",
				Also:    []string{"dir", "directory", "path", "folder"},
			},
		},
	},
	syslogSet,
	fluentSet,
}

// Processors that send output to a log receiver.
const (
	ProcessorSyslog = "syslog"
	ProcessorFluent = "fluent"
)

var syslogSet = &Set{
	Name:    ProcessorSyslog,
	Ignored: ignoreType,
	About:   "sends the output to syslog, one message per line",
	Options: slices.Concat([]Option{
		forward,
		{
			Name:    "address",
			Kind:    KindURL,
			Schemes: []string{"udp", "tcp", "tls"},
			About:   "syslog server (RFC 5424); the default port is 514, or 6514 with tls (default: the member's own syslog or journal)",
			Also:    []string{"url", "server", "host", "target"},
		},
		{Name: "facility", Kind: KindWord, Words: SyslogFacilities, Default: "cron", About: "syslog facility"},
		{
			Name:  "framing",
			Kind:  KindWord,
			Words: []string{"lines", "octets"},
			About: "message framing over tcp and tls: lines ends each message with a newline (Logstash, Fluentd, syslog-ng's network()); octets prefixes its length (syslog-ng's syslog()); rsyslog reads both (default: lines for tcp on port 514, otherwise octets)",
		},
		{
			Name:  "tag",
			About: "program name in the messages (default: the job's name)",
			Also:  []string{"app_name", "program", "ident", "identifier"},
		},
	}, tlsOptions("tlsNoVerifyPeer")),
}

// SyslogFacilities are the names of the syslog facilities, by number.
var SyslogFacilities = []string{
	"kern", "user", "mail", "daemon", "auth", "syslog", "lpr", "news",
	"uucp", "cron", "authpriv", "ftp", "ntp", "audit", "alert", "clock",
	"local0", "local1", "local2", "local3", "local4", "local5", "local6", "local7",
}

var fluentSet = &Set{
	Name:    ProcessorFluent,
	Ignored: ignoreType,
	About:   "sends the output to Fluentd or Fluent Bit as one record",
	Options: slices.Concat([]Option{
		forward,
		{
			Name:    "address",
			Kind:    KindURL,
			Schemes: []string{"tcp", "tls"},
			About:   "forward input of Fluentd or Fluent Bit (default: FLUENTBIT_HOST and FLUENTBIT_PORT of the agent's environment, as in Dkron, or 127.0.0.1:24224)",
			Also:    []string{"url", "server", "host", "target"},
		},
		{Name: "tag", About: "tag of the record (default: FLUENTBIT_TAG of the agent's environment, or orrery.JOB)"},
		{
			Name:    "requestAck",
			Kind:    KindSwitch,
			Default: "true",
			About:   "wait until the receiver confirms the record, and resend it otherwise",
			Also:    []string{"ack"},
		},
		{
			Name:  "sharedKeyFile",
			Kind:  KindPath,
			About: "file on the member with the shared key, if the receiver requires one: Fluentd's shared_key in the security section, or Fluent Bit's Shared_Key",
			Also:  []string{"shared_key", "sharedKey"},
		},
	}, tlsOptions("tlsNoVerifyPeer")),
}
