package job

import (
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

func TestMailAddresses(t *testing.T) {
	for text, want := range map[string]string{
		"":                          "",
		"a@x.com":                   "a@x.com",
		"a@x.com; b@x.com":          "a@x.com b@x.com",
		"a@x.com b@x.com,\nc@x.com": "a@x.com b@x.com c@x.com",
		`"Lee, Ann" <ann@x.com>, Bob <bob@x.com>`: "ann@x.com bob@x.com",
		"ops":                  "ops",
		`"a@x.com", 'b@x.com'`: "a@x.com b@x.com",
		"mailto:a@x.com":       "a@x.com",
		"a@x.com <a@x.com>":    "a@x.com",
		"o'neil+jobs@x.com":    "o'neil+jobs@x.com",
		"root, ops@x.com":      "root ops@x.com",
		"jürgen@müller.de":     "jürgen@müller.de",
	} {
		if got, err := MailAddresses(text); strings.Join(got, " ") != want || err != nil {
			t.Errorf("%q: %q, %v", text, got, err)
		}
	}
	for _, text := range []string{
		"the ops team", "a@", "@x.com", "a@b@c", "Bcc: a@x.com", "a@x.com\r\nBcc: b@x.com", "<>",
		"a@x.com.", "a..b@x.com", "#ops", "n/a", "a@x.com Bob <b@x.com>", strings.Repeat("a@x.com,", MaxOwners+1),
	} {
		if got, err := MailAddresses(text); err == nil {
			t.Errorf("%q: %q; want an error", text, got)
		}
	}
}

// Dkron accepts any text, so a job with its rules gets a warning instead of an error.
func TestAnOwnerWithoutAnAddress(t *testing.T) {
	j := Job{Name: "a", Schedule: "@daily", Executor: option.ExecutorShell, OwnerEmail: "the ops team"}
	err := j.Validate(ClusterConfig{})
	if err == nil || !strings.HasPrefix(err.Error(), `owner_email "the ops team": expected`) {
		t.Errorf("by our rules: %v", err)
	}
	dkron := ClusterConfig{Compat: schedule.CompatDkron}
	if err := j.Validate(dkron); err != nil {
		t.Errorf("by Dkron's: %v", err)
	}
	if got := strings.Join(j.Warnings(dkron, time.Time{}), "\n"); !strings.Contains(got, "no mail is sent") {
		t.Errorf("warnings: %q", got)
	}
}
