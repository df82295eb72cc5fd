package plan

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/job"
)

func TestAnEditSaysWhatItsTriggersLeaveBehind(t *testing.T) {
	// A job is written as triggers separated by commas, each a kind and its options.
	jobOf := func(text string) (j job.Job) {
		text, tag, _ := strings.Cut(text, " on ")
		j.Tags = map[string]string{"role": tag}
		for trigger := range strings.SplitSeq(text, ",") {
			if words := strings.Fields(trigger); len(words) > 0 {
				options := map[string]string{}
				for _, word := range words[1:] {
					name, value, _ := strings.Cut(word, "=")
					options[name] = value
				}
				j.Triggers = append(j.Triggers, job.Trigger{Kind: words[0], Options: options})
			}
		}
		return j
	}
	for _, c := range []struct{ before, after, want string }{
		{"file file=/in/* settle=1s", "file file=/in/* settle=1m", ""},
		{"file file=/in/*.csv", "file file=/in/*", ""},
		{"file file=/in/a.csv", "file file=/in/?.csv", ""},
		{"file file=/in/*.csv", "file file=/in/?.csv", "file /in/*.csv: is replaced, so its files that have not started an execution are left behind unless they match file /in/?.csv"},
		{"file file=/in/.*", "file file=/in/*", "is replaced"},
		{"file file=/in/*, file file=/out/*", "file file=/out/*", "file /in/*: is removed"},
		{"file file=/in/* on a", "file file=/in/* on b", "members that no longer match"},
		{"nats subject=a.b, nats subject=a.*", "nats subject=a.*", "nats a.b: is removed"},
		{"call call=secret://a", "", ""},
		{"nats subject=a.b", "nats subject=a.*", ""},
		{"nats subject=a.*", "nats subject=>", ""},
		{"nats subject=a.>", "nats subject=a.*", "unless they match nats a.*"},
		{"nats subject=a.b", "nats subject=a.c", "nats a.c takes only what arrives from now on"},
		{"nats subject=a url=nats://u:old@h", "nats subject=a url=nats://u:new@h", ""},
		{"kafka topic=a brokerAddress=x", "kafka topic=a brokerAddress=y", "the address changes"},
		{"kafka topic=a brokerAddress=x", "kafka topic=a brokerAddress=y, kafka topic=a brokerAddress=x", ""},
		{
			"kafka topic=a",
			"kafka topic=b",
			"kafka a: is replaced, so its unread messages are left behind; kafka b takes only",
		},
		{"rabbitmq queue.name=a", "rabbitmq queue.name=b", "rabbitmq a: is replaced"},
		{
			"rabbitmq queue.name=a url=amqp://x",
			"rabbitmq queue.name=a url=amqp://y",
			"the messages in the former broker are not processed",
		},
	} {
		got := strings.Join(triggerWarnings(jobOf(c.before), jobOf(c.after)), "\n")
		if !strings.Contains(got, c.want) || (c.want == "" && got != "") {
			t.Errorf("%s to %s: got %q, want %q", c.before, c.after, got, c.want)
		}
	}
}
