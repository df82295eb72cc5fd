package sim

import (
	"fmt"
	"strings"
	"testing"
)

// fullScope has four lines, and no room for another job in its scope.
const fullScope = "members 1 server\nlasts 30s\nscope s run-as any jobs 1\njob a at 10s takes 5s scope s\n"

func TestOmissions(t *testing.T) {
	for lines, want := range map[string]string{
		"at 5s run a\nat starting a pause runner for 1s":                "",
		"at 5s pause writes\nat 6s put b manually\nat 9s resume writes": "",
		"calendar c 12-25\npause p from 20s\nresource r capacity 1":     "",

		"job b manually scope s":                    "5 job b: refused 1",
		"at 4s..6s approve a every 1s":              "5 approve a: refused 3",
		"at 5s pause writes\nat 29s put b manually": "6 put b manually: unanswered 1: still being retried",
		"at 9th firing a crash m1":                  `5 crash m1: unreached 1: "firing a" happened only 1 of 9 times`,
		"at losing a run a":                         `5 run a: unreached 1: "losing a" never happened`,
		"at 25s after firing a run a":               "5 run a: unreached 1: faults and steps had ended",
		"at 5s restart m1":                          "5 restart m1: skipped 1: it finds no member",
		"at 5s crash runner, leader":                "5 crash runner, leader: skipped 1: it hits the other targets",
	} {
		t.Run(lines, func(t *testing.T) {
			var got string
			all := run(t, load(t, fullScope+lines), 1, Options{}).Omissions
			for _, o := range all {
				got += fmt.Sprintf("%d %s: %s %d: %s\n", o.Line, o.Text, o.Kind, o.Times, o.Reason)
			}
			if len(all) > 1 || (got == "") != (want == "") || !strings.HasPrefix(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}

func TestAnOwnPromiseWithNothingToCheckDoesNotPass(t *testing.T) {
	for lines, want := range map[string]string{
		"job b every 5s scope s\npromise b never fails":            "b never existed",
		"job b every 5s scope s\npromise a never beside b":         "b never existed",
		"job b after a scope s\npromise chain of a ends within 9s": "b never existed",
		"job b manually\npromise b starts within 1s":               "b had no run to check",
		"job b manually\npromise b never fails":                    "b had no run to check",
	} {
		v := verdictOf(t, run(t, load(t, fullScope+lines), 1, Options{}), "own-promises")
		if !v.Kept() || v.Judged > 0 || len(v.Notes) != 1 || !strings.HasSuffix(v.Notes[0], want) {
			t.Errorf("%s: got %+v, want only the note %q", lines, v, want)
		}
	}
}
