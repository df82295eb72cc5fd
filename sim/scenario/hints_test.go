package scenario

import (
	"fmt"
	"strings"
	"testing"
)

func TestSlipsAreAcceptedOrExplained(t *testing.T) {
	for line, want := range map[string]string{
		"at 5s crash runner a":                          "did you mean runner of a?",
		"at 5s partition runner a | rest":               "did you mean runner of a?",
		"promise chain a ends within 5s":                "did you mean chain of a?",
		"scope s quota 3":                               "options are members, run-as, runs, jobs",
		"at 5s..9s put scope s jobs 3 every 1s":         "",
		"at 5s slow runner to 50% for 1s":               "",
		"job chain manually\npromise chain never fails": "",
		"\u00a0at\u00a05s \u202frun a\u00a0":            "",
	} {
		_, err := Parse("x", []byte("members 3 servers\nlasts 1m\njob a manually\n"+line))
		if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v, want %q", line, err, want)
		}
	}
}
