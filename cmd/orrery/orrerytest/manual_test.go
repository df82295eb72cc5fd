package orrerytest

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

func TestManualPrintsOrSearches(t *testing.T) {
	for words, want := range map[string]struct {
		text string
		code int
	}{
		"":                        {text: "(operate/notifications.md)"},
		"notifications.md#events": {text: "## Events\n"},
		"how do I skip holidays":  {text: "\n  orrery manual 'calendars"},
		"xyzzy":                   {`nothing matches "xyzzy"`, exit.Failed},
	} {
		stdout, stderr, code := run(t, "", strings.Fields("manual "+words)...)
		if code != want.code || !strings.Contains(stdout+stderr, want.text) {
			t.Errorf("%q: exit %d\n%s%s", words, code, stdout, stderr)
		}
	}
}
