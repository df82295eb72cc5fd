package main

import "testing"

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
