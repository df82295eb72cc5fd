package store

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// This holds at every released version, also after a backup was restored or a server restarted from
// a snapshot.
func TestNoOrdinaryCommandPanics(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		o := &ordinary{machine: &machine{term: 1, now: 1, ends: map[int64]*orrerypb.DayCount{}}}
		o.use(openState(t))
		defer func() { _ = o.servers[0].Close() }()
		t.Repeat(map[string]func(*rapid.T){
			"":        o.check,
			"propose": func(t *rapid.T) { o.apply(t, o.entry(t)) },
			"job":     o.job,
			"run":     o.run,
			"work":    o.work,
			"chain":   func(t *rapid.T) { o.apply(t, o.of(o.chain(t))) },
			"end":     o.end,
			"time":    func(t *rapid.T) { o.now += rapid.Int64Range(-2, 30).Draw(t, "seconds") },
			"leader":  func(*rapid.T) { o.term++ },
			"restart": o.restart,
			"back up": func(*rapid.T) { o.backup = written(o.servers[0], 512) },
			"restore": o.restore,
		})
	})
}

// The backup is of an earlier point, or of a cluster that was rebuilt from one. Each state has open work.
func TestARestoreOfAnyWorkKeepsTheInvariants(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		o := &ordinary{machine: &machine{term: 1, now: 1, ends: map[int64]*orrerypb.DayCount{}}}
		o.use(openState(t))
		defer func() { _ = o.servers[0].Close() }()
		propose := func(t *rapid.T) { o.apply(t, o.entry(t)) }
		steps := []func(*rapid.T){
			o.job, o.run, propose, propose, propose,
			func(t *rapid.T) { o.apply(t, o.of(o.assign(t))) },
			func(t *rapid.T) { o.apply(t, o.of(o.finish(t))) },
			func(t *rapid.T) { o.apply(t, o.of(o.chain(t))) },
		}
		work := func() {
			for range rapid.IntRange(10, 30).Draw(t, "steps") {
				o.now++
				steps[rapid.IntRange(0, len(steps)-1).Draw(t, "step")](t)
			}
			o.check(t)
		}
		work()
		o.backup = written(o.servers[0], 512)
		for range 2 {
			work()
			o.restore(t)
			o.check(t)
		}
		work()
	})
}

// ordinary is a machine with one server.
type ordinary struct {
	*machine
	index  uint64
	backup []byte // nil: none yet
}

func (o *ordinary) use(s *State) { o.servers = [2]*State{s, s} }

func (o *ordinary) of(commands ...*orrerypb.Command) *orrerypb.Entry {
	for _, c := range commands {
		c.AtNs, c.IssuedNs = o.ns(o.now), o.ns(o.now)
	}
	return &orrerypb.Entry{Term: o.term, Commands: commands}
}

func (o *ordinary) apply(t *rapid.T, e *orrerypb.Entry) {
	o.index++
	_, events := o.servers[0].Apply(o.index, o.term, e)
	for _, event := range events {
		if event.Kind == EventCommandPanicked {
			t.Fatalf("%s\nin %v", event.Reason, e)
		}
	}
}

// job writes a job that soon forgets its executions, or ends with the first of them.
func (o *ordinary) job(t *rapid.T) {
	name := rapid.SampledFrom(few).Draw(t, "job")
	_, state := o.servers[0].InForce(name)
	job := &orrerypb.Job{
		Name: name, Schedule: "@manually", Executor: "shell", History: 1, Ephemeral: rapid.Bool().Draw(t, "ephemeral"),
		Overlap: uint32(rapid.IntRange(0, 3).Draw(t, "overlap")), Priority: rapid.Int64Range(-1, 1).Draw(t, "priority"),
	}
	if need := rapid.SampledFrom(few).Draw(t, "needs"); need < name {
		job.Needs = []*orrerypb.Need{{Job: need}}
	}
	o.apply(t, o.of(&orrerypb.Command{Author: ann, Body: &orrerypb.Command_PutJob{PutJob: &orrerypb.PutJob{
		Job: job, Base: &orrerypb.JobBase{Uid: state.GetUid(), Version: state.GetVersion()},
	}}}))
}

var ann = &orrerypb.Author{Who: "ann"}

// few are the jobs that are run most.
var few = names[:2]

func (o *ordinary) run(t *rapid.T) {
	name := rapid.SampledFrom(few).Draw(t, "job")
	for range rapid.IntRange(1, 3).Draw(t, "times") {
		run := trigger(&orrerypb.Trigger{Cause: &orrerypb.Trigger_Manual{Manual: &orrerypb.Manual{Job: name}}})
		run.Author = ann
		o.apply(t, o.of(run))
	}
}

// work has a member run what may start, and end it.
func (o *ordinary) work(t *rapid.T) {
	for _, ready := range o.servers[0].Ready(0, 2) {
		id := ready.Execution.Id
		o.apply(t, o.of(&orrerypb.Command{
			Body: &orrerypb.Command_Assign{Assign: &orrerypb.Assign{Items: []*orrerypb.AssignItem{{
				Execution: id, Slots: []*orrerypb.SlotAssignment{{N: 1, Place: placesOn("m1")[0]}},
			}}}},
		}))
	}
	finish := &orrerypb.Finish{}
	for _, x := range o.servers[0].Assigned(0, 2) {
		for i, slot := range x.Execution.Slots {
			finish.Items = append(finish.Items, &orrerypb.FinishItem{
				Attempt: &orrerypb.AttemptRef{Execution: x.Execution.Id, Slot: uint32(i), N: slot.N, Fence: slot.Fence},
				Result:  &orrerypb.Result{Succeeded: rapid.IntRange(0, 3).Draw(t, "fails") > 0, Reason: "exit"},
			})
		}
	}
	o.apply(t, o.of(&orrerypb.Command{Body: &orrerypb.Command_Finish{Finish: finish}}))
}

// end reports an execution as slow, or cancels some that wait, the latest first: with small
// histories the others are forgotten at once.
func (o *ordinary) end(t *rapid.T) {
	id := o.anyExecution(t)
	if rapid.Bool().Draw(t, "slow") {
		o.apply(t, o.of(&orrerypb.Command{Body: &orrerypb.Command_Slow{Slow: &orrerypb.Slow{Execution: id}}}))
		return
	}
	for range rapid.IntRange(1, 3).Draw(t, "cancelled") {
		o.apply(t, o.of(&orrerypb.Command{
			Author: ann,
			Body:   &orrerypb.Command_Cancel{Cancel: &orrerypb.Cancel{Execution: id, Reason: "user"}},
		}))
		id--
	}
}

func (o *ordinary) check(t *rapid.T) {
	if err := o.servers[0].CheckInvariants(); err != nil {
		t.Fatal(err)
	}
}

// restart continues from a snapshot.
func (o *ordinary) restart(t *rapid.T) {
	o.read(t, written(o.servers[0], 512))
}

func (o *ordinary) read(t *rapid.T, snapshot []byte) {
	fresh := openState(t)
	if err := fresh.RestoreAt(o.index, o.term, bytes.NewReader(snapshot)); err != nil {
		t.Fatal(err)
	}
	_ = o.servers[0].Close()
	o.use(fresh)
}

// restore brings a backup back, as an operator does.
func (o *ordinary) restore(t *rapid.T) {
	if o.backup == nil {
		t.Skip("there is no backup")
	}
	replaced, err := ReadReplaced(bytes.NewReader(written(o.servers[0], 512)))
	if err != nil {
		t.Fatal(err)
	}
	var raised strings.Builder
	o.index++
	if err := Raise(&raised, bytes.NewReader(o.backup), Raised{
		Index:      o.index,
		Term:       o.term,
		Above:      replaced.Counters,
		Audit:      replaced.Audit,
		Floor:      epoch.Add(time.Duration(o.now) * time.Second),
		Pauses:     replaced.Pauses,
		Work:       replaced.Work,
		SkipMissed: rapid.Bool().Draw(t, "skip missed"),
	}); err != nil {
		t.Fatal(err)
	}
	o.read(t, []byte(raised.String()))
}
