package orrery

import (
	"maps"
	"path"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Trigger books runs of a job when something happens outside the cluster.
type Trigger struct {
	Kind    string            // TriggerCall, TriggerFile, or the executor of a broker
	Options map[string]string // see TriggerOptions
}

// Kinds of triggers. The main option of each has the same name.
const (
	TriggerCall = "call"
	TriggerFile = "file"
)

const (
	// BookingKept is how long after its run a booking still answers for its key.
	BookingKept = 7 * 24 * time.Hour

	// MaxBookingKey is the maximum length of a key in bytes: a million are held in memory.
	MaxBookingKey = 200

	maxTriggers = 16 // of one job
)

// CheckBookingKey checks the key of a booking. The error has code Invalid.
func CheckBookingKey(key string) error {
	if key == "" || len(key) > MaxBookingKey || key == "." || key == ".." || !utf8.ValidString(key) || strings.ContainsFunc(key, unicode.IsControl) {
		return Invalidf("key %s: expected 1 to %d bytes of printable text, such as customer-42", quoted(key), MaxBookingKey)
	}
	return nil
}

var triggerSets = []*OptionSet{
	{Name: TriggerCall, About: "lets a caller with a key start the job", together: checkCallKey, Options: []Option{
		{Name: TriggerCall, Required: true, About: "the callers' key as secret://NAME; they send it as a password, or sign with it as GitHub, Stripe and Standard Webhooks do"},
	}},
	{Name: TriggerFile, About: "starts the job for each complete file, on the member that has it", together: checkPattern, Options: []Option{
		{Name: TriggerFile, Kind: OptionPath, Required: true, About: "absolute path, which may contain `*`, `?` and `[a-z]`"},
		{Name: "settle", Kind: OptionDuration, Default: "10s", About: "how long a file must keep its size and modification time to count as complete", Also: []string{"wait", "stable"}},
		{Name: "min_size", Kind: OptionSize, Default: "1", About: "size below which a file is not complete; 0 accepts empty files", Also: []string{"size"}},
	}},
	brokerSet(ExecutorNATS, "starts the job for each message that a JetStream stream stores", []string{"url", "userName", "password"},
		Option{Name: "subject", Required: true, About: "subject to listen to; may contain wildcards", Also: []string{"topic"}}),
	brokerSet(ExecutorRabbitMQ, "starts the job for each message in a RabbitMQ queue", []string{"url"},
		Option{Name: "queue.name", Required: true, About: "queue to consume; it must exist", Also: []string{"queue"}}),
	brokerSet(ExecutorKafka, "starts the job for each record of a Kafka topic", []string{"brokerAddress", "saslUsername", "saslPassword", "saslMechanism"},
		Option{Name: "topic", Required: true, About: "topic to consume"}),
}

// brokerSet returns the options of a broker's trigger: what to consume, and its executor's options
// for connecting, which are the named ones and those for TLS.
func brokerSet(executor, about string, connect []string, consume Option) *OptionSet {
	sends, _ := setNamed(executorSets, executor)
	set := &OptionSet{Name: executor, About: about, together: sends.together, Options: []Option{consume}}
	for _, o := range sends.Options {
		if slices.Contains(connect, o.Name) || strings.HasPrefix(o.Name, "tls") {
			o.About, _, _ = strings.Cut(o.About, "; ") // the rest is about sending
			set.Options = append(set.Options, o)
		}
	}
	return set
}

// TriggerOptions returns the options of a kind of trigger.
func TriggerOptions(kind string) (*OptionSet, bool) { return setNamed(triggerSets, kind) }

// TriggerSets is like ExecutorSets, for triggers.
func TriggerSets() []*OptionSet { return triggerSets }

func checkCallKey(v *OptionValues) error {
	if secretAlone(v.Text(TriggerCall)) == "" {
		return Invalidf("call: expected secret://NAME; store the key with `orrery secret set NAME`")
	}
	return nil
}

func checkPattern(v *OptionValues) error {
	pattern := v.Text(TriggerFile)
	switch _, err := path.Match(pattern, ""); {
	case err != nil || !path.IsAbs(pattern) || strings.HasSuffix(pattern, "/"):
		return Invalidf("file %s: expected an absolute path or pattern, such as /srv/in/*.csv", quoted(pattern))
	case strings.Contains(pattern, "**"):
		return Invalidf("file %s: ** is not supported; write */ for each level of folders", quoted(pattern))
	case v.Duration("settle") > 24*time.Hour:
		return Invalidf("settle %s: must be at most 24h", v.Text("settle"))
	}
	return nil
}

// Equal reports whether two triggers are written alike.
func (t Trigger) Equal(other Trigger) bool {
	return t.Kind == other.Kind && maps.Equal(t.Options, other.Options)
}

// String names the trigger without credentials: file /srv/in/*.csv, kafka orders.
func (t Trigger) String() string {
	if set, known := TriggerOptions(t.Kind); known && t.Kind != TriggerCall {
		return t.Kind + " " + t.Options[set.Options[0].Name]
	}
	return t.Kind
}

// SecretNames returns the cluster secrets that the trigger refers to, sorted and unique.
func (t Trigger) SecretNames() []string {
	return Job{Executor: t.Kind, ExecutorConfig: t.Options}.SecretNames()
}

// CallSecrets returns the names of the secrets with which callers may start the job.
func (j Job) CallSecrets() (names []string) {
	for _, t := range j.Triggers {
		if t.Kind == TriggerCall {
			names = append(names, t.SecretNames()...)
		}
	}
	return names
}

func (j Job) checkTriggers(ClusterConfig) error {
	if len(j.Triggers) > maxTriggers {
		return Invalidf("triggers: %d entries: must be at most %d", len(j.Triggers), maxTriggers)
	}
	for i, t := range j.Triggers {
		set, known := TriggerOptions(t.Kind)
		switch {
		case !known:
			return Invalidf("triggers %s: expected call, file, kafka, nats or rabbitmq", quoted(t.Kind))
		case slices.ContainsFunc(j.Triggers[:i], t.Equal):
			return Invalidf("triggers: %s: listed twice", t)
		case Job{ExecutorConfig: t.Options}.TakesParams():
			return Invalidf("triggers: %s: cannot refer to a parameter: only runs have values", t.Kind)
		}
		if err := set.Check(t.Options); err != nil && strings.HasPrefix(err.Error(), t.Kind) {
			return Invalidf("triggers: %v", err)
		} else if err != nil {
			return Invalidf("triggers: %s: %v", t.Kind, err)
		}
		for _, name := range j.Params.Names() {
			if p := j.Params[name]; t.Kind == TriggerFile && p.Default == nil && !slices.Contains([]string{"path", "size", wholeBody}, p.path(name)) {
				return Invalidf("params.%s.default: missing: a file only gives the values path and size", name)
			}
		}
	}
	return nil
}

// mapTriggers returns a copy of triggers with changed options.
func mapTriggers(triggers []Trigger, change func(name, value string) string) []Trigger {
	triggers = slices.Clone(triggers)
	for i, t := range triggers {
		triggers[i].Options = mapValues(t.Options, change)
	}
	return triggers
}
