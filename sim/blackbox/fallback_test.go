package blackbox_test

import (
	"testing"

	"github.com/orrery-scheduler/orrery/scenarios"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Recordings have no reference, nor have the histories that a program builds itself.
func TestBrokenRulesAreNoticedWithoutAReference(t *testing.T) {
	for _, name := range []string{
		"ignore-wait-for", "never-release", "wait-for-any-date", "chain-takes-today",
		"backfill-all-at-once", "backfill-any-order", "backfill-before-tonight", "cancel-strands-backfill",
		"count-repeated-pings", "ping-claims-nothing",
		"repair-forgets-tree", "repair-reruns-all", "repair-runs-twice",
		"chain-forgets-params", "results-of-first-attempt", "never-pause-after",
	} {
		t.Run(name, func(t *testing.T) {
			text, err := scenarios.Files.ReadFile("must-fail/" + name + ".scenario")
			if err != nil {
				t.Fatal(err)
			}
			s := parse(t, string(text))
			wantOnlyTheKnobToBreak(t, s, string(s.MustBreaks[0].Promise))
		})
	}
}

func TestIgnoredKeysAreNoticedWithoutAReference(t *testing.T) {
	const cluster = "members 3 servers\nlasts 1m\n"
	for name, text := range map[string]string{
		"no-overlap":        "job a every 5s takes 30s overlap queue queue-limit 3\nknob ignore-job-queue-limit",
		"targets-respected": "job a every 10s everywhere\nknob ignore-job-targets",
	} {
		t.Run(name, func(t *testing.T) { wantOnlyTheKnobToBreak(t, parse(t, cluster+text), name) })
	}
}

func TestABackfillOfARenamedJobIsJudgedWithoutAReference(t *testing.T) {
	s := parse(t, `members 1 server
lasts 1m
job a cron "0 0 2 * * *" takes 2s
job b cron "0 0 2 * * *" waits for a
at 10s backfill a, b dates 2026-01-01..2026-01-01
at 30s rename job a to c
knob ignore-wait-for`)
	wantOnlyTheKnobToBreak(t, s, "waits")
}

func wantOnlyTheKnobToBreak(t *testing.T, s *scenario.Scenario, name string) {
	t.Helper()
	p, _ := promise.Find(name)
	check := func() promise.Verdict {
		h := run(t, s, 1)
		h.CompareWith(nil)
		return p.Check(h, promise.Params{})
	}
	if v := check(); v.Kept() {
		t.Errorf("with the knob: %+v", v)
	}
	s.Knobs = nil
	s.MustBreaks = nil
	if v := check(); !v.Kept() || v.Judged == 0 {
		t.Errorf("without it: %+v", v)
	}
}
