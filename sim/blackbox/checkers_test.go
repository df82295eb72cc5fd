package blackbox_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/sim/promise"
)

// These tests of checkers need real runs.

// wantEvidence requires that a promise is broken with some words, or kept if they are "".
func wantEvidence(t *testing.T, h *promise.History, name, words string) {
	t.Helper()
	p, _ := promise.Find(name)
	found := p.Check(h, promise.Params{}).Evidence
	has := slices.ContainsFunc(found, func(e promise.Evidence) bool { return strings.Contains(e.Text, words) })
	if has != (words != "") {
		t.Errorf("%s: got %v, want %q", name, found, words)
	}
}

func TestAnEditJustBeforeACutLimitsOverlap(t *testing.T) {
	const text = `members 1 server, 2 workers
lasts 90s
tag m2 role=old
tag m3 role=new
job a at 5s takes 80s on role=old
at 10s put a every 5s overlap skip on role=new
at 12s partition m2 | rest for 60s
`
	wantEvidence(t, run(t, parse(t, text), 1), "no-overlap", "")
	wantEvidence(t, run(t, parse(t, text+"knob ignore-lease"), 1), "no-overlap", "its overlap policy was skip")
}

func TestTheTimeStepsOnlyAfterAnOffsetHasLasted(t *testing.T) {
	const text = "members 3 servers\nlasts 1m\nat 30s jump all ahead 1m for 20s\n"
	wantEvidence(t, run(t, parse(t, text), 1), "clocks-do-no-harm", "")
	wantEvidence(t, run(t, parse(t, text+"knob step-at-once"), 1), "clocks-do-no-harm", "most clocks had agreed")
}

func TestALateResultReachesTheArchive(t *testing.T) {
	h := run(t, parse(t, `members 3 servers
lasts 90s
cluster archive-at 3s
job a at 10s takes 10s retries 1 backoff 1s delivery at-least-once
at starting a partition that-member | rest for 70s`), 1)
	wantEvidence(t, h, "archived", "")
	rows := h.Archive.Outbox
	for _, w := range h.Archive.Writes {
		rows = append(rows, w.Rows...)
	}
	for _, row := range rows {
		for _, slot := range row.GetExecution().GetSlots() {
			slot.Attempts[0].Late = false
		}
	}
	wantEvidence(t, h, "archived", "is in no row")
}

func TestAQuotaWithRoomExcusesNoOvertaking(t *testing.T) {
	const text = `members 3 servers
lasts 2m
scope shop run-as any runs 5
resource db capacity 4
job query every 3s takes 5s uses db=1 scope shop
job reindex at 70s takes 5s uses db=4 scope shop
`
	wantEvidence(t, run(t, parse(t, text), 1), "in-turn", "")
	wantEvidence(t, run(t, parse(t, text+"knob overtake-in-line"), 1), "in-turn", "came first")
}
