package main

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

func TestSummaryFoldsOnlyWhatWasKept(t *testing.T) {
	verdicts := []promise.Verdict{
		{Promise: "no-panic", Judged: 3},
		{Promise: "heard", Judged: 2, Evidence: []promise.Evidence{{Text: "a ping counted twice"}}},
		{Promise: "paused"},
		{Promise: "own-promises", Judged: 1},
		{Promise: "jobs-linearizable", Judged: 5, Notes: []string{"too many orders"}},
		{Promise: "bounded", Notes: []string{"not recorded"}},
		{Promise: "calm", Notes: []string{"not recorded"}},
	}
	const always = "  ! scopes-respected: waived: it is hard\n" +
		"  ! jobs-linearizable: checked in part: too many orders\n" +
		"  ! bounded, cluster-settles: not checked: not recorded\n" +
		"  ✗ pinged-or-missed is BROKEN; it promises: each due time of a job elsewhere is claimed by a ping or reported as missed, once, and no ping counts twice\n" +
		"      a ping counted twice\n"
	for all, want := range map[bool]string{
		false: "  ✓ 1 check of the scenario's own promises passed\n" +
			"  · 2 other promises were kept, and 1 had nothing to check; --all-promises lists them\n",
		true: "  ✓ no-panic                 kept, 3 checked\n" +
			"  · paused                   nothing to check\n" +
			"  ✓ own-promises             kept, 1 checked\n" +
			"  ✓ jobs-linearizable        kept, 5 checked\n",
	} {
		var out strings.Builder
		writeVerdicts(&out, verdicts, []scenario.Waiver{{Promise: scenario.Apart, Because: "it is hard"}}, all)
		if out.String() != want+always {
			t.Errorf("got:\n%s\nwant:\n%s", &out, want+always)
		}
	}
}

// The counts are of things that can be counted in the scenario, not of checks.
func TestSummaryCountsWhatItSays(t *testing.T) {
	const text = `members 1 server
lasts 35s
job parent  cron "10,30 0 * * * *"  takes 1s
job child   after parent            takes 1s
job flaky   cron "5 0 * * * *"      takes 1s   fails 100%  retries 2
job long    cron "10,20 0 * * * *"  takes 15s  overlap forbid
promise cluster-settles within 20s of heal
`
	got := call(t, text, "run", "-")
	for _, want := range []string{
		"✓ 5 due times were each",
		"✓ 8 attempts each",
		"✓ 1 attempt of a job that limits overlap",
		"✓ 2 retries",
		"✓ 2 chained runs",
		"✓ 8 recorded results",
		"from 20 s after the last fault",
	} {
		if !strings.Contains(got.out, want) {
			t.Errorf("want %q in:\n%s%s", want, got.out, got.err)
		}
	}
	all := call(t, text, "run", "-", "--all-promises")
	if !strings.Contains(all.out, "✓ states-agree") || strings.Contains(got.out, "states-agree") {
		t.Errorf("only --all-promises lists states-agree:\n%s", all.out)
	}
}
