package option

import (
	"path"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// Kinds of triggers. The main option of each has the same name.
const (
	TriggerCall = "call"
	TriggerFile = "file"
)

var triggerSets = []*Set{
	{Name: TriggerCall, About: "lets a caller with a key start the job", together: checkCallKey, Options: []Option{
		{Name: TriggerCall, Required: true, About: "the callers' key as secret://NAME; they send it as a password, or sign with it as GitHub, Stripe and Standard Webhooks do"},
	}},
	{
		Name:     TriggerFile,
		About:    "starts the job for each complete file, on the member that has it",
		together: checkPattern,
		Options: []Option{
			{
				Name:     TriggerFile,
				Kind:     KindPath,
				Required: true,
				About:    "absolute path, which may contain `*`, `?` and `[a-z]`",
			},
			{
				Name:    "settle",
				Kind:    KindDuration,
				Default: "10s",
				About:   "how long a file must keep its size and modification time to count as complete",
				Also:    []string{"wait", "stable"},
			},
			{
				Name:    "min_size",
				Kind:    KindSize,
				Default: "1",
				About:   "size below which a file is not complete; 0 accepts empty files",
				Also:    []string{"size"},
			},
		},
	},
	brokerSet(ExecutorNATS, "starts the job for each message that a JetStream stream stores",
		[]string{"url", "userName", "password"},
		Option{
			Name:     "subject",
			Required: true,
			About:    "subject to listen to; may contain wildcards",
			Also:     []string{"topic"},
		}),
	brokerSet(ExecutorRabbitMQ, "starts the job for each message in a RabbitMQ queue", []string{"url"},
		Option{Name: "queue.name", Required: true, About: "queue to consume; it must exist", Also: []string{"queue"}}),
	brokerSet(ExecutorKafka, "starts the job for each record of a Kafka topic", []string{
		"brokerAddress", "saslUsername", "saslPassword", "saslMechanism",
	},
		Option{Name: "topic", Required: true, About: "topic to consume"}),
}

// brokerSet returns the options of a broker's trigger: what to consume, and its executor's options
// for connecting, which are the named ones and those for TLS.
func brokerSet(executor, about string, connect []string, consume Option) *Set {
	sends, _ := setNamed(executorSets, executor)
	set := &Set{Name: executor, About: about, together: sends.together, Options: []Option{consume}}
	for _, o := range sends.Options {
		if slices.Contains(connect, o.Name) || strings.HasPrefix(o.Name, "tls") {
			o.About, _, _ = strings.Cut(o.About, "; ") // the rest is about sending
			set.Options = append(set.Options, o)
		}
	}
	return set
}

// OfTrigger returns the options of a kind of trigger.
func OfTrigger(kind string) (*Set, bool) { return setNamed(triggerSets, kind) }

// TriggerSets is like ExecutorSets, for triggers.
func TriggerSets() []*Set { return triggerSets }

func checkCallKey(v *Values) error {
	if secretAlone(v.Text(TriggerCall)) == "" {
		return check.Fieldf("call", "expected secret://NAME; store the key with `orrery secret set NAME`")
	}
	return nil
}

func checkPattern(v *Values) error {
	pattern := v.Text(TriggerFile)
	switch _, err := path.Match(pattern, ""); {
	case err != nil || !path.IsAbs(pattern) || strings.HasSuffix(pattern, "/"):
		return check.Valuef("file", "%s: expected an absolute path or pattern, such as /srv/in/*.csv",
			check.Quote(pattern))
	case strings.Contains(pattern, "**"):
		return check.Valuef("file", "%s: ** is not supported; write */ for each level of folders", check.Quote(pattern))
	case v.Duration("settle") > 24*time.Hour:
		return check.Valuef("settle", "%s: must be at most 24h", v.Text("settle"))
	}
	return nil
}
