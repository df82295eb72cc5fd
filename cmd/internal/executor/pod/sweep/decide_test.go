package sweep

import (
	"context"
	"errors"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

type record = orrerypb.ExecutionRecord

// attempted returns one whose first attempt has the fence 7 on m1.
func attempted(outcome execution.Outcome, edits ...func(*record)) *record {
	attempt := &orrerypb.AttemptRecord{N: 1, Fence: 7, Member: "m1", Outcome: uint32(outcome)}
	slot := &orrerypb.SlotRecord{State: uint32(execution.StateClosed), Attempts: []*orrerypb.AttemptRecord{attempt}}
	x := &record{Scope: "shop", Slots: []*orrerypb.SlotRecord{slot}}
	for _, edit := range edits {
		edit(x)
	}
	return x
}

func TestDecide(t *testing.T) {
	const runs, isLost = execution.OutcomeNone, execution.OutcomeLost
	cancel := func(x *record) { x.Cancelling = string(execution.ReasonUser) }
	cancelItem := func(x *record) { x.Slots[0].Cancelling = true }
	report := func(x *record) { x.Slots[0].Attempts[0].Result = &orrerypb.Result{} }
	desert := func(x *record) { x.Slots[0].Attempts[0].Reason = string(execution.ReasonShutdown) }
	refence := func(x *record) { x.Slots[0].Attempts[0].Fence = 8 }
	move := func(x *record) { x.Slots[0].Attempts[0].Member = "m2" }
	trim := func(x *record) { x.Slots[0].Attempts[0].N = 2 }
	retry := func(x *record) { x.Slots[0].State = uint32(execution.StateRunning) }
	for name, c := range map[string]struct {
		pod                  Case
		x                    *record
		silent, removed, own Action
	}{
		"open":                             {Case{Leased: true}, attempted(runs), Keep, Keep, Keep},
		"open and gated":                   {Case{Gated: true}, attempted(runs), Keep, Keep, Keep},
		"open and ended":                   {Case{Stopped: true}, attempted(runs), Keep, Keep, Keep},
		"cancelled":                        {Case{}, attempted(runs, cancel), Stop, Stop, Stop},
		"its item is cancelled":            {Case{}, attempted(runs, cancelItem), Stop, Stop, Stop},
		"cancelled and stopped":            {Case{Stopped: true}, attempted(runs, cancel), Keep, Keep, Keep},
		"lost, and may finish":             {Case{}, attempted(isLost), Keep, Remove, Remove},
		"lost, must not overlap":           {Case{Leased: true}, attempted(isLost), Stop, Remove, Remove},
		"lost, with an exit code":          {Case{Leased: true, Stopped: true}, attempted(isLost), Keep, Remove, Remove},
		"lost and cancelled":               {Case{}, attempted(isLost, cancel), Stop, Remove, Remove},
		"lost as its member left":          {Case{}, attempted(isLost, desert), Remove, Remove, Remove},
		"a late create":                    {Case{Gated: true}, attempted(isLost, report), Remove, Remove, Remove},
		"a failed clean-up":                {Case{}, attempted(execution.OutcomeFailed, report), Remove, Remove, Remove},
		"not in the history":               {Case{}, nil, Remove, Remove, Remove},
		"unknown, from elsewhere":          {Case{Elsewhere: true}, nil, Keep, Remove, Keep},
		"many retries ago":                 {Case{}, attempted(runs, refence, trim), Remove, Remove, Remove},
		"withdrawn":                        {Case{Gated: true}, attempted(runs, refence), Remove, Remove, Remove},
		"another state's fence":            {Case{}, attempted(isLost, refence, report), Keep, Keep, Keep},
		"another state's member":           {Case{}, attempted(isLost, move, report), Keep, Keep, Keep},
		"another state's slot":             {Case{Slot: 1}, attempted(isLost, report), Keep, Keep, Keep},
		"reported by another member":       {Case{End: &End{}}, attempted(execution.OutcomeFailed, report), Keep, Remove, Remove},
		"reported, and being drained":      {Case{End: &End{Deleted: true}}, attempted(isLost, report), Remove, Remove, Remove},
		"a success before a retry":         {Case{End: &End{Succeeded: true}}, attempted(isLost, report, retry), Keep, Keep, Keep},
		"forgotten by a recovery":          {Case{Former: true}, nil, Keep, Keep, Keep},
		"the same a day later":             {Case{Former: true, Stale: true}, attempted(runs, refence), Remove, Remove, Remove},
		"lost in a recovery":               {Case{Former: true, Leased: true}, attempted(isLost), Stop, Remove, Remove},
		"open and pending":                 {Case{Pending: true, Runs: true}, attempted(runs), Keep, Stop, Keep},
		"lost, and still running":          {Case{Runs: true}, attempted(isLost), Keep, Stop, Stop},
		"lost, and being stopped":          {Case{Runs: true, Stopped: true}, attempted(isLost), Keep, Keep, Keep},
		"a success that nobody can report": {Case{End: &End{Succeeded: true}}, attempted(isLost, desert), Keep, Keep, Keep},
		"that success a day later":         {Case{Stale: true, End: &End{Succeeded: true}}, attempted(isLost), Remove, Remove, Remove},
		"a negative slot":                  {Case{Slot: -1}, attempted(isLost, report), Keep, Keep, Keep},
	} {
		c.pod.Member = "m1"
		c.pod.N = 1
		c.pod.Fence = 7
		for member, want := range []Action{Present: Keep, Silent: c.silent, Removed: c.removed, asking: c.own} {
			if got := decide(c.pod, c.x, Presence(member)); got.Action != want {
				t.Errorf("%s, presence %d: %+v, want %q", name, member, got, want)
			}
		}
	}
}

func TestAnswer(t *testing.T) {
	two := slices.Repeat([]Case{{Member: "m1", N: 1, Fence: 7}}, 2)
	other := Asker{Member: "m2", Scope: access.AllScopes}
	for name, c := range map[string]struct {
		from    Asker
		q       Question
		m1      Presence
		failure error
		want    []Action // none: an error
		reads   int
	}{
		"an execution is read once": {other, Question{"c", two}, Removed, nil, []Action{Remove, Remove}, 1},
		"a present member":          {other, Question{"c", two}, Present, nil, []Action{Keep, Keep}, 0},
		"its own":                   {Asker{"m1", "shop", true}, Question{"c", two[:1]}, Present, nil, []Action{Remove}, 1},
		"another scope":             {Asker{"w", "hr", true}, Question{"c", two[:1]}, Removed, nil, []Action{Keep}, 1},
		"a failed read":             {other, Question{"c", two}, Removed, errors.New("no quorum"), nil, 1},
		"a recovered copy":          {other, Question{"c-2", two}, Removed, nil, nil, 0},
		"too many":                  {other, Question{"c", slices.Repeat(two, maxCases)}, Removed, nil, nil, 0},
	} {
		reads := 0
		j := Judge{
			Cluster:  "c",
			Presence: func(string) Presence { return c.m1 },
			Execution: func(context.Context, execution.ID) (*record, error) {
				reads++
				return attempted(execution.OutcomeLost), c.failure
			},
		}
		got, err := j.Answer(t.Context(), c.from, c.q)
		same := slices.EqualFunc(got, c.want, func(v Verdict, a Action) bool { return v.Action == a })
		if !same || (err != nil) != (c.want == nil) || reads != c.reads {
			t.Errorf("%s: %v, %v after %d reads, want %q after %d", name, got, err, reads, c.want, c.reads)
		}
	}
}

func TestWhoReportsAnEndedPod(t *testing.T) {
	const runs, isLost = execution.OutcomeNone, execution.OutcomeLost
	result, _ := proto.Marshal(&orrerypb.AttemptDone{Member: "forged", Result: &orrerypb.Result{ExitCode: 7}})
	for name, c := range map[string]struct {
		end      End
		outcome  execution.Outcome
		m1       Presence
		isRemote bool
		want     bool
	}{
		"its member is there":          {End{Deleted: true}, runs, Present, false, false},
		"its member may be restarting": {End{}, runs, Silent, false, false},
		"its member stays away":        {End{Overdue: true}, runs, Silent, false, true},
		"a drain waits for it":         {End{Deleted: true}, runs, Silent, false, true},
		"its member was deleted":       {End{}, isLost, Removed, false, true},
		"Orrery may have stopped it":   {End{Deleted: true, InDoubt: true}, isLost, Silent, false, false},
		"its results cannot be masked": {End{Unreadable: true}, isLost, Removed, false, false},
		"a remote worker says so":      {End{Deleted: true}, runs, Silent, true, false},
	} {
		var finished *orrerypb.AttemptDone
		j := Judge{
			Cluster:   "c",
			Presence:  func(string) Presence { return c.m1 },
			Execution: func(context.Context, execution.ID) (*record, error) { return attempted(c.outcome), nil },
			Finish:    func(done *orrerypb.AttemptDone) { finished = done },
		}
		c.end.Result = result
		q := Question{"c", []Case{{Member: "m1", N: 1, Fence: 7, End: &c.end}}}
		got, err := j.Answer(t.Context(), Asker{"m2", access.AllScopes, c.isRemote}, q)
		if err != nil || (got[0].Action == Report) != c.want || (finished != nil) != c.want {
			t.Errorf("%s: %v, %v; finished: %v", name, got, err, finished)
		}
		if finished != nil && (finished.Member != "m1" || finished.Attempt.Fence != 7 || finished.Result.ExitCode != 7) {
			t.Errorf("%s: finished %v", name, finished)
		}
	}
}

func TestOnlyARecoveredClusterHasFormerPods(t *testing.T) {
	for ids, want := range map[[2]string]bool{
		{"c", "c-2"}: true, {"c-1", "c-2"}: true, {"c-2", "c-2"}: false, {"c-2", "c"}: false, {"d", "c-2"}: false,
	} {
		if got := isFormer(ids[0], ids[1]); got != want {
			t.Errorf("a pod of %s in %s: %t", ids[0], ids[1], got)
		}
	}
}
