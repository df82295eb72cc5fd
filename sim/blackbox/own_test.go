package blackbox

import (
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

func TestOwnPromises(t *testing.T) {
	late := func(t *story) {
		t.minutely("a", "m1", s, 242*s, 243*s)
		t.ran("a", "m1", 242*s, 290*s, 15*s)
	}
	tests := map[string]struct {
		promises string
		setUp    func(*story)
		breach   string // none: all are kept
	}{
		"starts in time": {"a starts within 50s", late, ""},
		"starts late": {
			"a starts within 30s",
			late,
			"a: execution 9, due at 00:04:02, had not started by 00:04:32; promised was: a starts within 30s",
		},
		"ends late": {
			"a ends within 50s", late, "a: execution 9, due at 00:04:02, had not ended by 00:04:52",
		},
		"never starts": {
			"a starts within 30s",
			func(t *story) { t.minutely("a", "m1", s, 242*s, 243*s) },
			"a: due at 00:04:02 had not started by 00:04:32",
		},
		"a later run makes up": {
			"a starts within 2m", func(t *story) { t.minutely("a", "m1", s, 242*s, 243*s) }, "",
		},
		"an earlier run is under way": {
			"a starts within 5s", func(t *story) { t.minutely("a", "m1", 70*s, 242*s, 243*s) }, "",
		},
		"fails": {"a succeeds within 50s", func(t *story) {
			t.minutely("a", "m1", s, 0, 0)
			t.Processes[4].Result = execution.Result{Reason: "exit"}
		}, "a: execution 5, due at 00:05:02, had not succeeded by"},
		"a retry succeeds": {"a succeeds within 50s\npromise a never fails", func(t *story) {
			t.minutely("a", "m1", s, 0, 0)
			t.Processes[3].Result = execution.Result{Reason: "exit"}
			again := t.ran("a", "m1", t.Processes[3].Due, t.Processes[3].Due+10*s, s)
			again.Attempt = execution.AttemptID{Execution: t.Processes[3].Attempt.Execution, N: 2}
		}, ""},
		"nothing for a while": {
			"a succeeds every 2m",
			func(t *story) { t.minutely("a", "m1", s, 200*s, 400*s) },
			"a: no run succeeded between 00:03:03.100 and 00:07:03.100",
		},
		"nothing at the end": {
			"a runs every 2m",
			func(t *story) { t.minutely("a", "m1", s, 400*s, 600*s) },
			"a: no run started between 00:06:02.100 and 00:10:00",
		},
		"often enough": {"a runs at least 9 times", func(t *story) { t.minutely("a", "m1", s, 0, 0) }, ""},
		"not often enough": {
			"a runs at least 10 times",
			func(t *story) { t.minutely("a", "m1", s, 0, 0) },
			"a: only 9 of its runs started",
		},
		"too often": {
			"a runs at most 8 times",
			func(t *story) { t.minutely("a", "m1", s, 0, 0) },
			"a: 9 of its runs started, the first one too many at 00:09:02.1",
		},
		"where it may": {"a runs on role=web", func(t *story) { t.minutely("a", "m2", s, 0, 0) }, ""},
		"where it may not": {
			"a runs on role=web", func(t *story) { t.ran("a", "m1", 62*s, 62*s, s) }, "a: attempt 1.0.1 began on m1",
		},
		"beside another": {
			"a never beside b",
			func(t *story) { t.ran("b", "m1", 0, 50*s, 20*s); t.ran("a", "m2", 62*s, 62*s, s) },
			"a: attempt 2.0.1 began on m2 at 00:01:02 beside b on m1",
		},
		"beside its own": {
			"a never beside b", func(t *story) { t.ran("a", "m1", 0, 50*s, 20*s); t.ran("a", "m2", 62*s, 62*s, s) }, "",
		},
		"one after another": {
			"a never beside b", func(t *story) { t.ran("b", "m1", 0, 50*s, 12*s); t.ran("a", "m2", 62*s, 62*s, s) }, "",
		},
		"as many as may": {
			"a, b runs at most 2 at once",
			func(t *story) { t.ran("b", "m1", 0, 50*s, 20*s); t.ran("a", "m2", 62*s, 62*s, s) },
			"",
		},
		"more than may at once": {
			"a, b runs at most 1 at once",
			func(t *story) { t.ran("b", "m1", 0, 50*s, 20*s); t.ran("a", "m2", 62*s, 62*s, s) },
			"beside b on m1",
		},
		"of a run that was stopped, only what must never happen": {
			"a runs at least 10 times\npromise a never beside b", func(t *story) { t.Stopped = true }, "",
		},
	}
	for name, c := range tests {
		t.Run(name, func(t *testing.T) {
			text, err := scenario.Parse(
				"x",
				[]byte(
					"members 3 servers\nlasts 10m\ntag m2 role=web\njob a every 1m\njob b manually\npromise "+
						c.promises,
				),
			)
			if err != nil {
				t.Fatal(err)
			}
			seen := begin(text)
			c.setUp(seen)
			v := Own(text, seen.History, func(string) *time.Location { return time.UTC })
			switch {
			case c.breach == "" && !v.Kept():
				t.Errorf("accused: %s", v.Evidence[0].Text)
			case c.breach != "" && (v.Kept() || !strings.Contains(v.Evidence[0].Text, c.breach)):
				t.Errorf("got %v, want %q", v.Evidence, c.breach)
			}
		})
	}
}
