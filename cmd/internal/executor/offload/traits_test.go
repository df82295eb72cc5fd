package offload

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestOnlyOtherTextOfAnotherTimeContradictsAResult(t *testing.T) {
	began := time.Unix(1_800_000_000, 0)
	result := &orrerypb.Result{
		StartedNs: began.UnixNano(), FinishedNs: began.Add(time.Minute).UnixNano(), Output: []byte("ours"),
	}
	for name, c := range map[string]struct {
		after time.Duration
		text  string
		want  bool
	}{
		"an earlier run":     {-time.Hour, "theirs", true},
		"a later run":        {time.Hour, "theirs", true},
		"the clock was set":  {time.Hour, "ours", false},
		"the end is missing": {time.Second, "beginning", false},
	} {
		var o Output
		o.traits.add(spool.Record{Stream: spool.Stdout, At: began.Add(c.after), Data: []byte(c.text)})
		if o.Contradicts(result) != c.want || o.Contradicts(nil) {
			t.Errorf("%s: want %t, and false without a result", name, c.want)
		}
	}
}

func TestThePeriodOfAnAttempt(t *testing.T) {
	at := func(seconds int64) int64 { return (1_800_000_000 + seconds) * int64(time.Second) }
	x := &orrerypb.ExecutionRecord{CreatedNs: at(-100), ClosedNs: at(100)}
	restored := &orrerypb.ExecutionRecord{Reason: string(execution.ReasonRestored)}
	lost := &orrerypb.AttemptRecord{AssignedNs: at(0), EndedNs: at(10)}
	behind := &orrerypb.AttemptRecord{
		AssignedNs: at(0), EndedNs: at(10), Result: &orrerypb.Result{StartedNs: at(-500), FinishedNs: at(-490)},
	}
	for name, c := range map[string]struct{ got, want Period }{
		"a clock that is behind": {PeriodOf(x, behind, true), Period{at(-100), at(-500), at(10)}},
		"no other state":         {PeriodOf(x, behind, false), Period{at(-100), at(-500), 0}},
		"lost":                   {PeriodOf(x, lost, true), Period{at(-100), at(-1), at(11)}},
		"lost, no other state":   {PeriodOf(x, lost, false), Period{at(-100), at(-60), 0}},
		"ended by a restore":     {PeriodOf(restored, lost, true), Period{0, at(-1), 0}},
		"an earlier attempt":     {PeriodOf(x, nil, true), Period{at(-100), at(-101), at(101)}},
		"no record":              {PeriodOf(nil, nil, true), Period{}},
	} {
		if c.got != c.want {
			t.Errorf("%s: got %v, want %v", name, c.got, c.want)
		}
	}
}
