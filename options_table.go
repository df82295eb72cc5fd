package orrery

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/kballard/go-shellquote"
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
var executorSets = []*OptionSet{
	{Name: ExecutorShell, About: "runs a command on the member", together: checkArguments, warnings: warnShell, Ignored: map[string]string{
		"project":           "",
		"allowed_exitcodes": "any exit code other than 0 is a failure",
	}, Options: []Option{
		{Name: "command", Kind: OptionCommand, Required: true, About: "command and arguments, split into words as a shell would", Also: []string{"cmd", "script", "exec", "run", "program"}},
		{Name: "shell", Kind: OptionShell, Was: "false", About: "run the command in a shell; a path such as /bin/bash selects the shell (default: only if the command uses shell syntax)"},
		{Name: "env", Kind: OptionVariables, About: "additional environment variables. $PATH in a value expands to the existing PATH", Also: []string{"environment", "environ", "vars", "variables"}},
		{Name: "cwd", Kind: OptionPath, About: "working directory; may start with ~ (default: the agent's)", Also: []string{"dir", "directory", "workdir", "working_dir", "working_directory", "chdir", "pwd"}},
		{Name: "su", About: "user, or user:group, to run as; the agent must run as root", Also: []string{"user", "username", "runas", "run_as", "uid"}},
		{Name: "payload", Kind: OptionBase64, About: "standard input in base64", Also: []string{"stdin", "input"}},
		{Name: "timeout", Kind: OptionDuration, About: "time limit of an attempt; 0 is none", Also: []string{"time_limit", "max_time"}},
		{Name: "mem_limit", Kind: OptionSize, Min: 64 << 10, Former: "mem_limit_kb", Unit: "KB", About: "memory limit for all of the job's processes together, such as 512MB; the job is killed above it", Also: []string{"memory", "memory_limit", "max_memory"}},
		{Name: "keep_children", Kind: OptionSwitch, Default: "false", About: "keep background processes running after the command exits, as cron does", Also: []string{"keep", "background", "detach", "daemon"}},
	}},
	{Name: ExecutorHTTP, Call: true, About: "makes an HTTP request", warnings: warnHTTP, Options: slices.Concat([]Option{
		{Name: "url", Kind: OptionURL, Required: true, About: "URL to call", Also: []string{"uri", "address", "endpoint", "href", "link"}},
		{Name: "method", Kind: OptionMethod, Default: "GET", About: "request method", Also: []string{"verb"}},
		{Name: "headers", Kind: OptionHeaders, About: `request headers`},
		{Name: "body", About: "request body", Also: []string{"data", "payload", "content"}},
		{Name: "timeout", Kind: OptionDuration, Default: "30s", About: "time limit of the request; 0 is none", Also: []string{"time_limit", "max_time"}},
		{Name: "expectCode", Kind: OptionCodes, Default: "200-299", About: "status codes that count as a success", Also: []string{"status", "code", "expect_status", "expected_status"}},
		{Name: "redirectPost", Kind: OptionSwitch, Default: "false", About: "follow a 301 or 302 response to a POST with a GET, as browsers do; otherwise the redirect is the final response"},
		{Name: "expectBody", Kind: OptionRegexp, About: "regular expression that the response must match to count as a success", Also: []string{"match", "expect", "contains"}},
		{Name: "idempotencyKey", Kind: OptionWord, Words: []string{KeyOfAttempt, KeyOfExecution}, Default: KeyOfAttempt, About: "scope of the `Idempotency-Key` header; with `execution`, retries reuse the key, so the server can deduplicate them", Also: []string{"idempotency", "idempotency_key"}},
		{Name: "debug", Kind: OptionSwitch, Default: "false", Was: "true", About: "include the request and the response headers in the output, without secrets"},
	}, tlsOptions("tlsNoVerifyPeer"))},
	dockerSet,
	grpcSet,
	{Name: ExecutorNATS, Call: true, About: "sends a message to a NATS subject", Options: slices.Concat([]Option{
		{Name: "url", Kind: OptionServers, Schemes: []string{"nats", "tls", "ws", "wss"}, Required: true, About: "servers, such as nats://host:4222; the first that answers gets the message", Also: []string{"server", "servers", "address", "host"}},
		{Name: "subject", Required: true, About: "subject to send to", Also: []string{"topic", "channel"}},
		{Name: "message", About: "message to send", Also: []string{"body", "data", "payload"}},
		{Name: "jetStream", Kind: OptionSwitch, Default: "false", About: "succeed only when a stream has stored the message; retries do not store it twice", Also: []string{"stream", "js", "ack"}},
		{Name: "userName", About: "user to log in as", Also: []string{"user", "login"}},
		{Name: "password", About: "password of userName", Also: []string{"pass"}},
	}, callOptions, tlsOptions("tlsNoVerifyPeer"))},
	{Name: ExecutorRabbitMQ, Call: true, About: "sends a message to a RabbitMQ queue", together: checkSecure, warnings: warnQueue, Options: slices.Concat([]Option{
		{Name: "url", Kind: OptionURL, Schemes: []string{"amqp", "amqps"}, Required: true, About: "server and virtual host, such as amqp://user:password@host:5672/", Also: []string{"uri", "address", "server"}},
		{Name: "exchange", About: "exchange to send to, with queue.name as the routing key (default: directly to the queue)"},
		{Name: "queue.name", Required: true, About: "queue to send to", Also: []string{"queue", "routing_key", "key"}},
		{Name: "queue.create", Kind: OptionSwitch, Default: "false", About: "create the queue if it does not exist"},
		{Name: "queue.durable", Kind: OptionSwitch, Default: "false", About: "create a durable queue, which survives a server restart. If unset, it is also durable if it already exists as durable, or if the server allows no transient queues (RabbitMQ 4.3 and later)"},
		{Name: "queue.auto_delete", Kind: OptionSwitch, Default: "false", About: "create a queue that is deleted when its last consumer leaves"},
		{Name: "queue.exclusive", Kind: OptionSwitch, Default: "false", About: "create a queue for this connection only"},
		{Name: "mandatory", Kind: OptionSwitch, Default: "true", About: "fail if no queue receives the message"},
		{Name: "message.content_type", Default: "text/plain", About: "content type of the message"},
		{Name: "message.delivery_mode", Kind: OptionNumber, Max: 2, Default: "0", About: "2 stores the message on disk"},
		{Name: "message.messageId", About: "message ID (default: generated, the same for all attempts of an execution)"},
		{Name: "message.body", About: "message to send", Also: []string{"message", "body", "payload"}},
		{Name: "message.base64Body", Kind: OptionBase64, Not: []string{"message.body"}, About: "message to send, in base64, instead of message.body", Also: []string{"message.base64"}},
	}, callOptions, tlsOptions("tlsNoVerifyPeer"))},
	{Name: ExecutorKafka, Call: true, About: "sends a message to a Kafka topic", Options: slices.Concat([]Option{
		{Name: "brokerAddress", Kind: OptionServers, Required: true, About: "bootstrap brokers as host:port", Also: []string{"broker", "brokers", "bootstrap_servers", "bootstrap.servers", "url"}},
		{Name: "topic", Required: true, About: "topic to send to"},
		{Name: "key", About: "message key; messages with the same key go to the same partition", Also: []string{"message_key"}},
		{Name: "message", About: "message to send", Also: []string{"value", "body", "data", "payload"}},
		{Name: "saslUsername", With: []string{"saslPassword", "saslMechanism"}, About: "user to log in as", Also: []string{"user", "userName"}},
		{Name: "saslPassword", With: []string{"saslUsername", "saslMechanism"}, About: "password of saslUsername", Also: []string{"password"}},
		{Name: "saslMechanism", Kind: OptionWord, Words: []string{"sha256", "sha512", "plain"}, With: []string{"saslUsername", "saslPassword"}, About: "SASL mechanism: SCRAM with SHA-256 or SHA-512, or PLAIN"},
		{Name: "tlsEnable", Kind: OptionSwitch, Default: "false", About: "connect with TLS", Also: []string{"tls", "ssl"}},
	}, tlsOptions("tlsInsecureSkipVerify"), callOptions)},
	elsewhereSet,
	{Name: "gcppubsub", Plugin: true, About: "sends a message to a Google Cloud Pub/Sub topic", Options: []Option{
		{Name: "project", Required: true, About: "ID of the project"},
		{Name: "topic", Required: true, About: "topic to send to"},
		{Name: "data", Kind: OptionBase64, About: "message to send, in base64; required unless there are attributes"},
		{Name: "attributes", Kind: OptionJSON, About: "attributes of the message, an object of strings"},
	}, together: checkMessage},
}

// callOptions are the options of all executors that send a message.
var callOptions = []Option{
	{Name: "timeout", Kind: OptionDuration, Default: "30s", About: "time limit of an attempt; 0 is none", Also: []string{"time_limit", "max_time"}},
	{Name: "debug", Kind: OptionSwitch, Default: "false", Was: "true", About: "include details of the connection in the output, without secrets"},
}

// tlsOptions are the options of executors that support TLS. noVerify is Dkron's name for the
// option that skips verification.
func tlsOptions(noVerify string) []Option {
	return []Option{
		{Name: noVerify, Kind: OptionSwitch, Default: "false", About: "skip verification of the server's certificate", Also: []string{"insecure", "insecure_skip_verify", "tls_skip_verify"}},
		{Name: "tlsCertificateFile", Kind: OptionPath, About: "PEM file on the member with the client certificate, and optionally its key", Also: []string{"cert"}},
		{Name: "tlsCertificateKeyFile", Kind: OptionPath, With: []string{"tlsCertificateFile"}, About: "PEM file on the member with the client certificate's key", Also: []string{"client_key", "key_file"}},
		{Name: "tlsRootCAsFile", Kind: OptionPath, About: "PEM file on the member with CA certificates (default: the system's)", Also: []string{"ca", "cacert", "ca_file"}},
	}
}

// checkArguments rejects a command that runs without a shell and has unbalanced quotes.
func checkArguments(v *OptionValues) error {
	if _, ok := NeedsShell(v.Text("command")); v.Shell("shell") != "" || ok && !v.Has("shell") {
		return nil
	}
	if words, err := shellquote.Split(v.Text("command")); err != nil || len(words) == 0 || words[0] == "" {
		return Invalidf("command: cannot be split into arguments: %v", cmp.Or(err, errors.New("the program name is empty")))
	}
	return nil
}

// checkSecure rejects TLS options that the address would make ineffective.
func checkSecure(v *OptionValues) error {
	scheme, _, known := strings.Cut(v.Text("url"), "://") // unknown if it is a secret
	if known && strings.EqualFold(scheme, "amqp") && (v.Has("tlsNoVerifyPeer") && v.Switch("tlsNoVerifyPeer") || v.Has("tlsCertificateFile") || v.Has("tlsRootCAsFile")) {
		return Invalidf("url: amqp:// does not use TLS; write amqps:// or remove the TLS options")
	}
	return nil
}

func checkMessage(v *OptionValues) error {
	if !v.Has("data") && !v.Has("attributes") {
		return Invalidf("data: missing: expected data or attributes")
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
var forward = Option{Name: "forward", Kind: OptionSwitch, Default: "false", About: "also store the output with the execution; otherwise the execution only records where it was sent"}

// ignoreType ignores the processor's name, which some Dkron clients repeat among its options.
var ignoreType = map[string]string{"type": ""}

var processorSets = []*OptionSet{
	{Name: ProcessorLog, Ignored: ignoreType, About: "writes the output to the agent's log", Options: []Option{forward}},
	{Name: ProcessorFiles, Ignored: ignoreType, About: "writes the output of each attempt to a file on the member. Only the `run-as` user (or else the agent's user) can read it, and the directory's group if the setgid bit is set", Options: []Option{
		forward,
		{Name: "log_dir", Kind: OptionPath, Default: "/var/log/orrery", About: "directory for the files; created if missing", Also: []string{"dir", "directory", "path", "folder"}},
	}},
	syslogSet,
	fluentSet,
}

// Processors that send output to a log receiver.
const (
	ProcessorSyslog = "syslog"
	ProcessorFluent = "fluent"
)

var syslogSet = &OptionSet{Name: ProcessorSyslog, Ignored: ignoreType, About: "sends the output to syslog, one message per line", Options: slices.Concat([]Option{
	forward,
	{Name: "address", Kind: OptionURL, Schemes: []string{"udp", "tcp", "tls"}, About: "syslog server (RFC 5424); the default port is 514, or 6514 with tls (default: the member's own syslog or journal)", Also: []string{"url", "server", "host", "target"}},
	{Name: "facility", Kind: OptionWord, Words: SyslogFacilities, Default: "cron", About: "syslog facility"},
	{Name: "framing", Kind: OptionWord, Words: []string{"lines", "octets"}, About: "message framing over tcp and tls: lines ends each message with a newline (Logstash, Fluentd, syslog-ng's network()); octets prefixes its length (syslog-ng's syslog()); rsyslog reads both (default: lines for tcp on port 514, otherwise octets)"},
	{Name: "tag", About: "program name in the messages (default: the job's name)", Also: []string{"app_name", "program", "ident", "identifier"}},
}, tlsOptions("tlsNoVerifyPeer"))}

// SyslogFacilities are the names of the syslog facilities, by number.
var SyslogFacilities = []string{
	"kern", "user", "mail", "daemon", "auth", "syslog", "lpr", "news", "uucp", "cron", "authpriv", "ftp", "ntp", "audit", "alert", "clock",
	"local0", "local1", "local2", "local3", "local4", "local5", "local6", "local7",
}

var fluentSet = &OptionSet{Name: ProcessorFluent, Ignored: ignoreType, About: "sends the output to Fluentd or Fluent Bit as one record", Options: slices.Concat([]Option{
	forward,
	{Name: "address", Kind: OptionURL, Schemes: []string{"tcp", "tls"}, About: "forward input of Fluentd or Fluent Bit (default: FLUENTBIT_HOST and FLUENTBIT_PORT of the agent's environment, as in Dkron, or 127.0.0.1:24224)", Also: []string{"url", "server", "host", "target"}},
	{Name: "tag", About: "tag of the record (default: FLUENTBIT_TAG of the agent's environment, or orrery.JOB)"},
	{Name: "requestAck", Kind: OptionSwitch, Default: "true", About: "wait until the receiver confirms the record, and resend it otherwise", Also: []string{"ack"}},
	{Name: "sharedKeyFile", Kind: OptionPath, About: "file on the member with the shared key, if the receiver requires one: Fluentd's shared_key in the security section, or Fluent Bit's Shared_Key", Also: []string{"shared_key", "sharedKey"}},
}, tlsOptions("tlsNoVerifyPeer"))}

var grpcSet = &OptionSet{Name: ExecutorGRPC, Call: true, About: "calls a gRPC method; the output is the response as JSON", together: checkCall, Options: slices.Concat([]Option{
	{Name: "url", Required: true, About: "method to call: host:port/package.Service/Method", Also: []string{"uri", "address", "endpoint", "target", "method"}},
	{Name: "body", Kind: OptionJSON, About: "request message as JSON", Also: []string{"data", "payload", "message", "request"}},
	{Name: "headers", Kind: OptionHeaders, About: `request metadata; values of names that end in -bin are base64`, Also: []string{"metadata"}},
	{Name: "timeout", Kind: OptionDuration, Default: "30s", About: "time limit of the call; 0 is none", Also: []string{"time_limit", "max_time", "deadline"}},
	{Name: "expectCode", Kind: OptionStatuses, Default: "OK", About: "statuses that count as a success", Also: []string{"status", "code", "expect_status", "expected_status"}},
	{Name: "protoset", Kind: OptionPath, About: "file on the member, written by protoc --include_imports --descriptor_set_out, for servers without reflection", Also: []string{"descriptor_set", "descriptors", "proto"}},
	{Name: "tlsEnable", Kind: OptionSwitch, Default: "false", About: "connect with TLS; implied by the other tls options", Also: []string{"tls", "ssl", "secure"}},
}, tlsOptions("tlsNoVerifyPeer"))}

// callForm matches host:port/package.Service/Method. The last slash may be a dot.
var callForm = regexp.MustCompile(`^([^/\s@]+:\d+)/((?:\w+\.)*\w+)[/.](\w+)$`)

// Call is the parsed url of a gRPC job.
type Call struct {
	Address string // host:port
	Service string // including its package
	Method  string
}

// ParseCall parses host:port/package.Service/Method. The error has code Invalid and omits the
// text.
func ParseCall(text string) (Call, error) {
	found := callForm.FindStringSubmatch(strings.TrimSpace(text))
	if found == nil {
		return Call{}, Invalidf("expected host:port/package.Service/Method, such as 127.0.0.1:9000/shop.Orders/Close")
	}
	return Call{Address: found[1], Service: found[2], Method: found[3]}, nil
}

func checkCall(v *OptionValues) error {
	text := v.Text("url")
	if refersToSecret(text) {
		return nil
	}
	if _, err := ParseCall(text); err != nil {
		return Invalidf("url: %v", err)
	}
	return nil
}

// statuses are the gRPC status names, by number.
var statuses = []string{
	"OK", "CANCELLED", "UNKNOWN", "INVALID_ARGUMENT", "DEADLINE_EXCEEDED", "NOT_FOUND", "ALREADY_EXISTS", "PERMISSION_DENIED",
	"RESOURCE_EXHAUSTED", "FAILED_PRECONDITION", "ABORTED", "OUT_OF_RANGE", "UNIMPLEMENTED", "INTERNAL", "UNAVAILABLE", "DATA_LOSS", "UNAUTHENTICATED",
}

// StatusName returns the name of a gRPC status, such as NOT_FOUND for 5, or the number if it
// has none.
func StatusName(code int) string {
	if code < 0 || code >= len(statuses) {
		return strconv.Itoa(code)
	}
	return statuses[code]
}

// parseStatuses parses numbers and names. Underscores in names are optional, as libraries
// differ.
func parseStatuses(text string) (all Codes, err error) {
	plain := func(name string) string { return strings.ToUpper(strings.ReplaceAll(name, "_", "")) }
	for part := range strings.SplitSeq(text, ",") {
		if part = strings.TrimSpace(part); part == "" {
			continue
		}
		code, err := strconv.Atoi(part)
		if err != nil {
			code = slices.IndexFunc(statuses, func(name string) bool { return plain(name) == plain(part) })
		}
		if code < 0 || code >= len(statuses) {
			return nil, Invalidf("expected numbers from 0 to %d or names such as OK and NOT_FOUND", len(statuses)-1)
		}
		all = append(all, CodeRange{code, code})
	}
	if all == nil { // only commas
		return Codes{{}}, nil
	}
	return all, nil
}

// Warnings about values that are valid but probably mean something else.

func warnShell(v *OptionValues) []string {
	return slices.DeleteFunc([]string{
		warnCommand(v.Text("command"), v.Text("shell")),
		warnVariables(v.Text("env")),
		warnValues(v.Text("env")),
		warnSecret(v.Text("command")),
	}, isNone)
}

func warnHTTP(v *OptionValues) []string {
	all := []string{warnHeaders(v.Headers("headers"))}
	if method := v.Method("method"); v.Has("body") && (method == "GET" || method == "HEAD") {
		all = append(all, "body: most servers ignore the body of a "+method+" request; write method: POST to send it")
	}
	if expect := v.Text("expectBody"); len(expect) > 2 && strings.HasPrefix(expect, "/") && strings.HasSuffix(expect, "/") {
		all = append(all, "expectBody: the slashes are part of the pattern; write "+strings.Trim(expect, "/")+" if they are only delimiters")
	}
	return slices.DeleteFunc(all, isNone)
}

func warnQueue(v *OptionValues) []string {
	if v.Switch("queue.create") && v.Switch("queue.exclusive") && !v.Has("exchange") {
		return []string{"queue.exclusive: the queue and its message are deleted when the attempt ends; remove this option to keep them"}
	}
	return nil
}

func isNone(text string) bool { return text == "" }

// otherVariable matches what looks like a second variable within a value.
var otherVariable = regexp.MustCompile(`[;\s]\s*([A-Z][A-Z0-9_]*)=`)

// warnVariables warns of a comma that may belong to a value, as in LABELS=team=a,stage=b, and
// of a space or semicolon that was meant as a separator, as in A=1 B=2.
func warnVariables(text string) string {
	if _, isJSON, _ := parseJSONPairs(text, shellVariables.cutEntry); isJSON || shellVariables.lines(text) != nil {
		return ""
	}
	all := shellVariables.commas(text)
	for i, p := range all {
		if i+1 < len(all) && strings.Contains(p.Value, "=") && !inQuotes(text, p) {
			return "env: the value of " + quoted(p.Name) + " ends at the comma before " + quoted(all[i+1].Name) + "; write env as an object to keep the comma in the value"
		}
		if found := otherVariable.FindStringSubmatch(p.Value); found != nil && !inQuotes(text, p) {
			return "env: " + quoted(found[1]) + " is part of the value of " + quoted(p.Name) + "; separate variables with commas"
		}
	}
	return ""
}

// inQuotes reports whether the text of a variable has quotes that delimit its value.
func inQuotes(text string, p Pair) bool {
	return strings.Contains(text, `"`+p.Value+`"`) && !strings.HasPrefix(strings.TrimSpace(text), "[") || strings.Contains(text, "'"+p.Value+"'")
}

// keptQuotes matches values whose quotes are not dropped: they contain an escape, or are
// typographic.
var keptQuotes = regexp.MustCompile(`^"[^"]*\\.*"$|^[“„‘].*[”“’]$`)

// warnValues warns of shell syntax that becomes part of a name or a value. An object is taken
// literally.
func warnValues(text string) string {
	if strings.HasPrefix(strings.TrimSpace(text), "{") {
		return ""
	}
	all, _ := parseVariables(text)
	for _, p := range all {
		switch {
		case strings.ContainsAny(p.Name, " \t"):
			return "env: the name " + quoted(p.Name) + " contains a space; write NAME=value"
		case strings.Contains(p.Value, " # ") && !inQuotes(text, p):
			return "env: the value of " + quoted(p.Name) + " includes the # and the text after it; put comments on a separate line"
		case keptQuotes.MatchString(p.Value):
			return "env: the value of " + quoted(p.Name) + " includes its quotes; write env as an object to avoid them"
		}
	}
	return ""
}

// secretLike matches references to secrets in spellings that have no effect.
var secretLike = regexp.MustCompile(`^\s*(?i:secrets://|secret:/?[\w.-]+\s*$)|\{\{-?\s*(?:(?:Secret|SECRET|(?i:secrets))\s+"|(?i:secrets?)\.\w)`)

// warnReferences warns of options that look like references to secrets and are passed on as text.
func (s *OptionSet) warnReferences(values map[string]string) (all []string) {
	for _, o := range s.Options {
		texts := []Pair{{Value: values[o.Name]}}
		switch {
		case o.Kind == OptionVariables:
			texts, _ = parseVariables(values[o.Name])
		case o.Kind == OptionHeaders:
			texts, _ = parseHeaders(values[o.Name])
		case !o.Kind.takesSecrets():
			continue
		}
		if slices.ContainsFunc(texts, func(p Pair) bool { return secretLike.MatchString(p.Value) }) {
			all = append(all, o.Name+`: looks like a secret reference but is passed as plain text; write secret://NAME, or {{secret "NAME"}} within a value`)
		}
	}
	return all
}

var headerWithin = regexp.MustCompile(`,\s*([A-Za-z]+(?:-[A-Za-z]+)*):\s`)

// warnHeaders warns of a second header within a value, as in Accept: a, Authorization: b.
func warnHeaders(all []Pair) string {
	for _, p := range all {
		if found := headerWithin.FindStringSubmatch(p.Value); found != nil {
			return "headers: " + quoted(found[1]) + " is part of the value of " + quoted(p.Name) + "; write each header on its own line"
		}
	}
	return ""
}
