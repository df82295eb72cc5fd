//go:build !wasip1

package main

import (
	"strings"
	"testing"
)

func TestManualPrintsOrSearches(t *testing.T) {
	for words, want := range map[string]struct {
		text string
		code int
	}{
		"":                        {text: "(notifications.md)"},
		"notifications.md#events": {text: "## Events\n"},
		"how do I skip holidays":  {text: "\n  orrery manual 'calendars"},
		"xyzzy":                   {`nothing matches "xyzzy"`, exitFailed},
	} {
		stdout, stderr, code := run(t, "", strings.Fields("manual "+words)...)
		if code != want.code || !strings.Contains(stdout+stderr, want.text) {
			t.Errorf("%q: exit %d\n%s%s", words, code, stdout, stderr)
		}
	}
}
