package sim

import (
	"strings"
	"testing"
)

func TestPromisesAboutAChain(t *testing.T) {
	const chain = `members 1 server
lasts 1m
job etl   at 10s     takes 5s
job load  after etl  takes 5s
job alarm after etl on failure
`
	for name, c := range map[string]struct{ lines, claim, breach string }{
		"in time": {"job mail after load takes 5s", "succeeds within 17s", ""},
		"the sum is too long": {
			"job mail after load takes 5s", "ends within 14s", "mail, which had not ended by 00:00:24",
		},
		"the root is late":    {"", "ends within 4s", "due at 00:00:10, had not ended"},
		"a failure is an end": {"job mail after load fails always", "ends within 17s", ""},
		"but no success": {
			"job mail after load fails always", "succeeds within 17s", "mail, which had not succeeded",
		},
		"a repair counts": {
			"job mail after load fails always\nat 25s put mail after load\nat 30s repair mail", "succeeds within 25s", "",
		},
		"a job never begins":      {"job mail after load on role=none", "ends within 30s", "mail, which had not ended"},
		"a join is not met":       {"job mail needs load and alarm", "succeeds within 12s", ""},
		"a renamed child":         {"at 5s rename job load to fill", "succeeds within 12s", ""},
		"a rename during the run": {"at 12s rename job etl to z", "succeeds within 12s", ""},
		"a renamed root":          {"at 5s rename job etl to z", "succeeds within 7s", "load, which had not"},
		"a renamed root never begins": {
			"at 4s put etl at 10s on role=none\nat 5s rename job etl to z", "ends within 12s", "due at 00:00:10",
		},
		"a name is used again": {
			"at 4s rename job load to z\nat 6s put load after etl approval", "ends within 12s", "load, which had not",
		},
		"a child is added":       {"at 5s put mail after load approval", "ends within 30s", "mail, which had not"},
		"a child comes too late": {"at 25s put mail after load", "ends within 30s", ""},
		"a child is deleted":     {"at 5s delete load", "ends within 12s", ""},
		"a child is disabled":    {"at 5s toggle load", "ends within 12s", ""},
		"a child is enabled": {
			"job mail after load approval disabled\nat 5s toggle mail", "ends within 30s", "mail, which had not",
		},
		"a child is deleted too late": {
			"job mail after load approval\nat 50s delete mail", "ends within 30s", "mail, which had not",
		},
		"another run is apart": {"at 20s run load", "succeeds within 12s", ""},
	} {
		t.Run(name, func(t *testing.T) {
			r := run(t, load(t, chain+c.lines+"\npromise chain of etl "+c.claim), 1, Options{})
			var got string
			for _, v := range r.Verdicts {
				for _, e := range v.Evidence {
					got += e.Text
				}
			}
			if (got == "") != (c.breach == "") || !strings.Contains(got, c.breach) {
				t.Errorf("got %q, want %q", got, c.breach)
			}
		})
	}
}
