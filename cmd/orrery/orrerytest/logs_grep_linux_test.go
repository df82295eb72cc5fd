package orrerytest

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

func TestAFailureIsFoundInTheMiddleOfARetriedRun_long(t *testing.T) {
	s := newSession(t)
	s.apply(`{name: billing, schedule: "@manually", retries: 1, history: 2, command: "seq 5000; test -e DIR/tried || { touch DIR/tried; echo Error: timeout >&2; seq 5000; exit 1; }"}`)
	s.do("job run billing --wait")
	s.do(
		"logs --grep error: -i --ids",
		`(?m)^billing 1 \| Error: timeout$`,
		"searched 1 of 1 execution, found 1 line in 1",
	)
	s.do("job run billing --wait")
	s.do("job run billing --wait")
	s.do("logs --since 7d --grep Error", "found 0 lines", "the history is complete only since")
}

func TestOutputIsFoundInTheArchiveAfterARename_long(t *testing.T) {
	folder, s := t.TempDir(), newSession(t)
	s.do("archive set file://" + folder)
	s.apply(`{name: billing, schedule: "@manually", history: 1, command: "seq 5000; echo ERROR $ORRERY_JOB; seq 5000"}`)
	s.do("job run billing --wait")
	s.do("job run billing --wait")
	s.do("archive flush")
	s.do("job rename billing invoices")
	s.do(
		"logs invoices --since 7d --grep ERROR --ids",
		`billing 1 \| ERROR billing`,
		`invoices 2 \| ERROR billing`,
		"found 2 lines in 2",
	)
	s.do("job delete invoices --yes")
	s.do("logs billing --since 7d --grep ERROR", "found 2 lines in 2")
}

func TestAPatternFindsDeletedAndRenamedJobs_long(t *testing.T) {
	folder, s := t.TempDir(), newSession(t)
	s.do("archive set file://" + folder)
	for _, name := range []string{"etl-kept", "etl-deleted", "etl-renamed", "import", "other"} {
		s.apply(`{name: ` + name + `, schedule: "@manually", history: 1, command: "echo ERROR; seq 500"}`)
		s.do("job run --wait " + name)
		s.do("job run --wait " + name)
	}
	s.do("job delete etl-deleted --yes")
	s.do("job rename etl-renamed load")
	s.do("job rename import etl-import")
	for range 2 { // from the outbox, then from a file
		s.do("logs etl-* --grep ERROR", `searched 8 of 8 executions, found 8 lines in 8\n$`)
		s.do("logs etl-* *-kept --grep ERROR", "searched 8 of 8")
		s.do("logs etl-del* --grep ERROR --failed", "searched 0 of 0")
		s.pipe("", "logs elt-*", exit.NotFound, "no job matches")
		s.do("archive flush")
	}

	s.apply(`{name: etl-silent, schedule: "@manually", history: 0, command: "echo ERROR"}`)
	s.do("job run --wait etl-silent")
	s.do("logs etl-* --grep .", `warning: .*etl-silent.*history: 0`,
		`incomplete search: .*other executions\n.*see 1 warning before the output\n$`)
	for _, job := range []string{"", "etl-*", "etl-silent"} {
		s.do("logs --failed --grep . "+job, `^searched 0 of 0 .*\n$`)
	}
	s.do("logs oth* --grep ERROR", `searched 2 of 2 .*\n$`)
}

func TestEveryAttemptOfManyItemsIsSearched_long(t *testing.T) {
	folder, s := t.TempDir(), newSession(t)
	s.do("archive set file://" + folder)
	s.apply(`
name: shards
schedule: "@manually"
each: 500
retries: 1
command: |
  case $ORRERY_ATTEMPT in 1.*50.1 | 1.7.? | 2.0.1) echo ERROR $ORRERY_ATTEMPT; seq 500; exit 1; esac
  seq 500
`)
	s.pipe("", "job run shards --wait", exit.Failed)
	s.do("execution retry 1 --wait")
	search := func() {
		s.do("logs shards --grep ERROR", `ERROR 1\.450\.1`, `searched 2 of 2 executions, found 8 lines in 2\n$`)
		s.do("execution logs 1.50 --attempt 1", `^ERROR 1\.50\.1\n`)
		s.do("execution logs 1 --item 150 --attempt 1 -f", `^ERROR 1\.150\.1\n`)
		if got := strings.Count(s.do("execution logs 1 --attempt 2"), "\n500\n"); got != 6 {
			t.Errorf("%d items have a second attempt, want 6", got)
		}
	}
	search()
	s.do("job delete shards --yes")
	s.do("archive flush")
	search()
	s.pipe("", "execution logs 1 --attempt 3", exit.Usage, "no item has had that many attempts")
	s.pipe("", "execution logs 1.7 --attempt 0", exit.Usage, "expected a number from 1")
}

func TestTheAdviceOfASearchWorks_long(t *testing.T) {
	s := newSession(t)
	s.apply(`{name: count, schedule: "@manually", command: "seq 10002"}`)
	s.do("job run count --wait")
	s.do("job run count --wait")
	const advice = "execution logs 2 --attempt 1"
	s.do("logs --grep . --limit 1", "incomplete search", "raise --limit", "2 more lines match; see orrery "+advice)
	s.do(advice, `\n10002\n$`)
	s.do("logs --grep 10002 --limit 2", "searched 2 of 2")
}

func TestBothEndsOfAHugeOutputAreSearched_long(t *testing.T) {
	s := newSession(t)
	s.apply(`{name: flood, schedule: "@manually", command: "echo ERROR 1; yes $(seq 99) | head -c 80M; echo ERROR 2"}`)
	s.do("job run flood")
	s.do("execution wait flood")
	s.do("logs --grep ERROR", "ERROR 1", "ERROR 2", "incomplete search", "output is missing from execution 1 ")
	s.do("logs --tail 1", "ERROR 2", "output is missing from execution 1 ")
}
