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
		"a job never begins":   {"job mail after load on role=none", "ends within 30s", "mail, which had not ended"},
		"a join is not met":    {"job mail needs load and alarm", "succeeds within 12s", ""},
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
