package actors

import (
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/actortest"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// newTestScheduler is a Scheduler that leads in term 1 and has asked for the head.
func newTestScheduler() *actortest.Env {
	env := newFakeEnv("m1")
	env.Actor = NewScheduler(env)
	env.Give(Start{}, gained(env, 1, time.Time{}))
	return env
}

func gained(env *actortest.Env, term uint64, lastAt time.Time) LeadershipGained {
	return LeadershipGained{
		Term:   term,
		Wall:   env.Wall,
		Boot:   env.Uptime,
		LastAt: lastAt,
		Config: job.ClusterConfig{}.WithDefaults(),
	}
}

// asked is the one question that was put to the Store.
func asked[Q any](t *testing.T, env *actortest.Env) Q {
	t.Helper()
	questions := actortest.OfType[Q](env.Taken())
	if len(questions) != 1 {
		t.Fatalf("%d questions to the store, want one", len(questions))
	}
	return questions[0]
}

// applied: a FireDue was applied, and the pause after it is over.
func applied(env *actortest.Env, ref uint64) {
	env.Give(Proposed{Ref: ref, Fate: FateApplied})
	env.Pass(fireEvery)
}

func dueJob(uid uint64, schedule string, head time.Time) store.DueJob {
	record := &orrerypb.JobRecord{
		Uid: uid, Version: 1, Job: shell(fmt.Sprint("job", uid), schedule), CreatedNs: head.Add(-time.Hour).UnixNano(),
	}
	return store.DueJob{Head: head, Record: record, Definition: store.Define(record, job.ClusterConfig{})}
}

// fires are the batches that went to the Dispatcher.
func fires(env *actortest.Env) []FireDue { return actortest.OfType[FireDue](env.Taken()) }

func TestSchedulerReadsFiresAndReadsAgain(t *testing.T) {
	env := newTestScheduler()
	read := asked[ReadDue](t, env)
	if !read.Now.Equal(env.Wall) || read.Limit != maxDue {
		t.Fatalf("asked %+v", read)
	}
	head := env.Wall.Add(-time.Second)
	env.Give(DueRead{Ref: read.Ref, Jobs: []store.DueJob{dueJob(3, "@every 10s", head)}})
	batch := fires(env)
	if len(batch) != 1 || batch[0].Term != 1 || len(batch[0].Items) != 1 {
		t.Fatalf("fired %+v", batch)
	}
	item := batch[0].Items[0]
	d := item.Item.GetDecision()
	if item.Item.GetUid() != 3 || item.Item.GetVersion() != 1 ||
		d.GetDueNs() != head.UnixNano() || len(d.GetFires()) != 1 ||
		d.GetNextNs() != head.Add(10*time.Second).UnixNano() || !item.Start || item.Placement.Executor != "shell" {
		t.Fatalf("decided %+v", item)
	}
	applied(env, batch[0].Ref)
	asked[ReadDue](t, env)
}

// The next FireDue waits for fireEvery, to collect more due times. Only a full one is followed
// immediately.
func TestDueTimesShareEntries(t *testing.T) {
	env := newTestScheduler()
	env.Give(DueRead{Ref: asked[ReadDue](t, env).Ref, Jobs: []store.DueJob{dueJob(1, "@every 10s", env.Wall)}})
	ref := fires(env)[0].Ref
	env.Sleep(time.Millisecond)
	env.Give(Proposed{Ref: ref, Fate: FateApplied}, Happened{Index: 1})
	if left := env.NextTimer().At - env.Uptime; len(env.Taken()) != 0 || left != fireEvery-time.Millisecond {
		t.Fatalf("it asks again after %v", left)
	}
	env.Pass(fireEvery - time.Millisecond)
	var many []store.DueJob
	for uid := range uint64(maxDue) {
		many = append(many, dueJob(uid+2, "@every 10s", env.Wall))
	}
	env.Give(DueRead{Ref: asked[ReadDue](t, env).Ref, Jobs: many})
	env.Give(Proposed{Ref: fires(env)[0].Ref, Fate: FateApplied})
	asked[ReadDue](t, env)
}

func TestSchedulerWaitsForTheHead(t *testing.T) {
	for name, test := range map[string]struct {
		read DueRead
		wait time.Duration
	}{
		"of due times": {
			DueRead{NextDue: actortest.Epoch.Add(5 * time.Second), NextTimer: actortest.Epoch.Add(9 * time.Second)},
			5 * time.Second,
		},
		"of timers": {
			DueRead{NextDue: actortest.Epoch.Add(9 * time.Second), NextTimer: actortest.Epoch.Add(5 * time.Second)},
			5 * time.Second,
		},
		"an hour at most":            {DueRead{NextDue: actortest.Epoch.Add(9000 * time.Hour)}, actor.MaxWait},
		"an hour when there is none": {DueRead{}, actor.MaxWait},
		"not of due times, paused": {
			DueRead{
				Paused:    true,
				NextDue:   actortest.Epoch.Add(time.Second),
				NextTimer: actortest.Epoch.Add(5 * time.Second),
			},
			5 * time.Second,
		},
		"not at all when more came due meanwhile": {DueRead{NextDue: actortest.Epoch.Add(-time.Second)}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			env := newTestScheduler()
			test.read.Ref = asked[ReadDue](t, env).Ref
			env.Give(test.read)
			if timer := env.NextTimer(); len(env.Armed) != 1 || timer.At-env.Uptime != test.wait {
				t.Fatalf("armed %v", env.Armed)
			}
			env.Pass(test.wait)
			asked[ReadDue](t, env)
		})
	}
}

// TestSchedulerIsWokenByEvents: a head may move earlier while it waits. In any
// other step it reads again anyway.
func TestSchedulerIsWokenByEvents(t *testing.T) {
	env := newTestScheduler()
	read := asked[ReadDue](t, env)
	env.Give(Happened{Index: 1})
	if len(env.Taken()) != 0 {
		t.Fatal("it asked again before it was answered")
	}
	env.Give(DueRead{Ref: read.Ref}, Happened{Index: 2})
	asked[ReadDue](t, env)
	if len(env.Armed) != 0 {
		t.Fatal("the timer of the wait is still armed")
	}
}

func TestSchedulerDropsStaleMessages(t *testing.T) {
	env := newTestScheduler()
	read := asked[ReadDue](t, env)
	job := dueJob(1, "@every 10s", env.Wall)
	t.Run("an answer that came twice", func(t *testing.T) {
		env.Give(DueRead{Ref: read.Ref, Jobs: []store.DueJob{job}}, DueRead{Ref: read.Ref, Jobs: []store.DueJob{job}})
		if batch := fires(env); len(batch) != 1 {
			t.Fatalf("fired %v", batch)
		}
	})
	t.Run("an answer of the leadership before", func(t *testing.T) {
		env.Give(LeadershipLost{Term: 1}, gained(env, 2, time.Time{}))
		env.Taken()
		env.Give(DueRead{Ref: read.Ref, Jobs: []store.DueJob{job}})
		if len(env.Taken()) != 0 {
			t.Fatal("it acted")
		}
	})
	t.Run("a loss of the leadership before", func(t *testing.T) {
		env.Give(LeadershipLost{Term: 1}, DueRead{Ref: env.Actor.(*Scheduler).ref, Jobs: []store.DueJob{job}})
		if batch := fires(env); len(batch) != 1 || batch[0].Term != 2 {
			t.Fatalf("fired %v", batch)
		}
	})
	t.Run("all, without a leadership", func(t *testing.T) {
		env.Give(LeadershipLost{Term: 2})
		for _, timer := range env.Spent {
			env.Fire(timer)
		}
		env.Give(Happened{}, Proposed{Ref: 4}, DueRead{Ref: read.Ref})
		if sent := env.Taken(); len(sent) != 0 {
			t.Fatalf("it sent %v", sent)
		}
	})
}

// TestSchedulerMakesARefusedDecisionAgain: from what the state says then, after a pause.
func TestSchedulerMakesARefusedDecisionAgain(t *testing.T) {
	for _, fate := range []Fate{FateRefused, FateUnknown} {
		env := newTestScheduler()
		job := dueJob(1, "@every 10s", env.Wall)
		env.Give(DueRead{Ref: asked[ReadDue](t, env).Ref, Jobs: []store.DueJob{job}})
		env.Give(Proposed{Ref: fires(env)[0].Ref, Fate: fate})
		env.Pass(refusedPause - 1)
		if sent := env.Taken(); len(sent) != 0 {
			t.Fatalf("fate %d: at once: %v", fate, sent)
		}
		env.Pass(1)
		env.Give(DueRead{Ref: asked[ReadDue](t, env).Ref, Jobs: []store.DueJob{job}})
		if batch := fires(env); len(batch) != 1 {
			t.Fatalf("fate %d: fired %v", fate, batch)
		}
	}
}

// Backoffs, deadlines and cancellations continue during a pause.
func TestPauseStopsScheduledFiresOnly(t *testing.T) {
	env := newTestScheduler()
	env.Give(DueRead{
		Ref: asked[ReadDue](t, env).Ref, Paused: true, Jobs: []store.DueJob{dueJob(1, "@every 10s", env.Wall)},
		Timers: []store.Timer{
			{Kind: store.TimerBackoff, Execution: 7, Slot: 1, N: 2},
			{Kind: store.TimerStartDeadline, Execution: 8}, {Kind: store.TimerDeadline, Execution: 9},
		},
	})
	sent := env.Taken()
	if len(actortest.OfType[FireDue](sent)) != 0 {
		t.Fatal("it fired")
	}
	got := actortest.OfType[BackoffElapsed](sent)
	if len(got) != 1 || got[0] != (BackoffElapsed{Term: 1, Execution: 7, Slot: 1, N: 2}) {
		t.Fatalf("back-offs %v", got)
	}
	reasons := map[uint64]string{}
	for _, p := range actortest.OfType[Propose](sent) {
		cancel := p.Command.GetCancel()
		reasons[cancel.GetExecution()] = cancel.GetReason()
		if p.Term != 1 || p.Command.GetAtNs() != env.Wall.UnixNano() {
			t.Errorf("proposed %v", p)
		}
	}
	if reasons[8] != string(execution.ReasonStartDeadline) || reasons[9] != string(execution.ReasonDeadline) {
		t.Fatalf("cancels %v", reasons)
	}
}

// The state keeps a timer until its action is applied. That must neither cause a busy loop nor hide
// later timers.
func TestSchedulerRepeatsATimerThatRemains(t *testing.T) {
	env := newTestScheduler()
	timers := []store.Timer{{Kind: store.TimerBackoff, Execution: 7, N: 1}}
	read := asked[ReadDue](t, env)
	env.Give(DueRead{Ref: read.Ref, Timers: timers})
	if reported := actortest.OfType[BackoffElapsed](env.Taken()); len(reported) != 1 {
		t.Fatalf("sent %v", reported)
	}
	env.Give(Happened{})
	read = asked[ReadDue](t, env)
	if read.Limit != maxDue+1 {
		t.Errorf("asked for %d", read.Limit)
	}
	env.Give(DueRead{Ref: read.Ref, Timers: timers})
	if sent := env.Taken(); len(sent) != 0 {
		t.Fatalf("sent again: %v", sent)
	}
	env.Pass(repeatTimerAfter)
	env.Give(DueRead{Ref: asked[ReadDue](t, env).Ref, Timers: timers})
	if reported := actortest.OfType[BackoffElapsed](env.Taken()); len(reported) != 1 {
		t.Fatalf("after a while sent %v", reported)
	}
	env.Give(gained(env, 2, time.Time{}))
	env.Give(DueRead{Ref: asked[ReadDue](t, env).Ref, Timers: timers})
	if reported := actortest.OfType[BackoffElapsed](env.Taken()); len(reported) != 1 || reported[0].Term != 2 {
		t.Fatalf("a new leader sent %v", reported)
	}
	env.Pass(repeatTimerAfter)
	env.Give(DueRead{Ref: asked[ReadDue](t, env).Ref})
	if env.NextTimer().At-env.Uptime != actor.MaxWait {
		t.Fatal("it waits for a timer that is gone")
	}
}

// TestDurationsNotInstantsCrossAChangeOfLeader: a leader whose clock is behind the
// stamps of the ones before waits at most what a timer was set for; its due times it
// judges by its own clock.
func TestDurationsNotInstantsCrossAChangeOfLeader(t *testing.T) {
	env := newFakeEnv("m1")
	env.Actor = NewScheduler(env)
	env.Give(gained(env, 1, env.Wall.Add(time.Hour)))
	read := asked[ReadDue](t, env)
	want := store.LeaderTime{Now: env.Wall, Term: 1, Gained: env.Wall, Ahead: time.Hour}
	if !read.Now.Equal(env.Wall) || read.Timers != want {
		t.Fatalf("asked %+v", read)
	}
	t.Run("and one that is ahead of them does not wait longer", func(t *testing.T) {
		env.Give(gained(env, 2, env.Wall.Add(-time.Hour)))
		if read := asked[ReadDue](t, env); read.Timers.Ahead != 0 || !read.Timers.Now.Equal(env.Wall) {
			t.Fatalf("asked %+v", read)
		}
	})
}

// TestTheLeadersNowIsMonotonic: a jump of its wall clock does not touch it.
func TestTheLeadersNowIsMonotonic(t *testing.T) {
	env := newTestScheduler()
	start := asked[ReadDue](t, env).Now
	env.Give(DueRead{Ref: env.Actor.(*Scheduler).ref, NextDue: start.Add(time.Minute)})
	env.Wall = env.Wall.Add(-24 * time.Hour)
	env.Pass(time.Minute)
	if read := asked[ReadDue](t, env); !read.Now.Equal(start.Add(time.Minute)) {
		t.Fatalf("now is %v, want a minute after %v", read.Now, start)
	}
}

// TestTheSchedulerFollowsTheClock: it looks again at what is due when the time is set.
func TestTheSchedulerFollowsTheClock(t *testing.T) {
	env := newTestScheduler()
	env.Give(DueRead{Ref: asked[ReadDue](t, env).Ref, NextDue: env.Wall.Add(time.Hour)})
	ahead := env.Wall.Add(time.Hour)
	env.Give(ClockSet{Clock: Clock{Wall: ahead, Boot: env.Uptime}})
	if read := asked[ReadDue](t, env); !read.Now.Equal(ahead) || !read.Timers.Now.Equal(ahead) {
		t.Fatalf("asked %+v, want all up to %v", read, ahead)
	}
}

// Neither an unreadable schedule nor a decision that Apply ignores blocks other jobs.
func TestNoJobHoldsUpTheOthers(t *testing.T) {
	bad, good := dueJob(1, "*/5 * * * * * on Mars", actortest.Epoch), dueJob(2, "@every 10s", actortest.Epoch)
	items := func(batch []FireDue) (uids []uint64) {
		for _, i := range batch[0].Items {
			uids = append(uids, i.Item.GetUid())
		}
		return uids
	}
	t.Run("unreadable", func(t *testing.T) {
		env := newTestScheduler()
		env.Give(DueRead{Ref: asked[ReadDue](t, env).Ref, Jobs: []store.DueJob{bad, good}})
		batch := fires(env)
		if got := items(batch); len(got) != 1 || got[0] != 2 {
			t.Fatalf("fired %v", got)
		}
		reported := env.TakenEvents()
		if len(reported) != 1 || reported[0].(ScheduleUnreadable).UID != 1 {
			t.Fatalf("reported %v", reported)
		}
		applied(env, batch[0].Ref)
		read := asked[ReadDue](t, env)
		env.Give(DueRead{Ref: read.Ref, Jobs: []store.DueJob{bad}})
		if read.Limit != maxDue+1 || len(env.TakenEvents()) != 0 ||
			env.NextTimer().At-env.Uptime != unreadableFor-fireEvery {
			t.Fatalf("asked for %d, waits %v", read.Limit, env.NextTimer().At-env.Uptime)
		}
		fixed := dueJob(1, "@every 10s", actortest.Epoch)
		fixed.Record.Version = 2
		env.Give(Happened{})
		env.Give(DueRead{Ref: asked[ReadDue](t, env).Ref, Jobs: []store.DueJob{fixed}})
		if got := items(fires(env)); len(got) != 1 || got[0] != 1 {
			t.Fatalf("after an edit fired %v", got)
		}
	})
	t.Run("unreadable, and reported once however much is due", func(t *testing.T) {
		env := newTestScheduler()
		jobs := []store.DueJob{bad}
		for uid := range uint64(maxDue + 1) {
			jobs = append(jobs, dueJob(uid+2, "@every 10s", actortest.Epoch))
		}
		env.Give(DueRead{Ref: asked[ReadDue](t, env).Ref, Jobs: jobs})
		applied(env, fires(env)[0].Ref)
		env.Give(DueRead{Ref: asked[ReadDue](t, env).Ref, Jobs: []store.DueJob{bad, jobs[maxDue+1]}})
		if reported := env.TakenEvents(); len(fires(env)) != 1 || len(reported) != 1 {
			t.Fatalf("reported %v", reported)
		}
	})
	t.Run("ignored by apply", func(t *testing.T) {
		env := newTestScheduler()
		deaf := dueJob(1, "@every 10s", actortest.Epoch)
		env.Give(DueRead{Ref: asked[ReadDue](t, env).Ref, Jobs: []store.DueJob{deaf}})
		applied(env, fires(env)[0].Ref)
		env.Give(DueRead{Ref: asked[ReadDue](t, env).Ref, Jobs: []store.DueJob{deaf, good}})
		batch := fires(env)
		if got := items(batch); len(got) != 1 || got[0] != 2 {
			t.Fatalf("fired %v", got)
		}
		if reported := env.TakenEvents(); len(reported) != 1 || reported[0].(DecisionIgnored).UID != 1 {
			t.Fatalf("reported %v", reported)
		}
		applied(env, batch[0].Ref)
		env.Give(DueRead{Ref: asked[ReadDue](t, env).Ref, Jobs: []store.DueJob{deaf}})
		if len(env.Taken()) != 0 {
			t.Fatal("it was tried again at once")
		}
		env.Pass(ignoredFor)
		env.Give(DueRead{Ref: asked[ReadDue](t, env).Ref, Jobs: []store.DueJob{deaf}})
		if len(fires(env)) != 1 {
			t.Fatal("it was not tried again")
		}
	})
}

// TestAnEntryHoldsAtMost512Decisions: long queues are paced, by jobs and by fires.
func TestAnEntryHoldsAtMost512Decisions(t *testing.T) {
	for name, test := range map[string]struct {
		jobs  int
		late  time.Duration
		items int
	}{
		"many jobs":       {maxDue + 5, 0, maxDue},
		"many catch-ups":  {20, time.Hour, 4}, // of 100 each, and 10 that are only late
		"one job of many": {1, time.Hour, 1},
	} {
		t.Run(name, func(t *testing.T) {
			env := newTestScheduler()
			var jobs []store.DueJob
			for uid := range test.jobs {
				job := dueJob(uint64(uid+1), "@every 1s", env.Wall.Add(-test.late))
				job.Job.Misfire = schedule.MisfireAll
				jobs = append(jobs, job)
			}
			env.Give(DueRead{Ref: asked[ReadDue](t, env).Ref, Jobs: jobs})
			if items := fires(env)[0].Items; len(items) != test.items {
				t.Fatalf("%d items", len(items))
			}
		})
	}
}

func TestMayStart(t *testing.T) {
	for name, test := range map[string]struct {
		overlap  job.Overlap
		parallel int
		open     int
		want     bool
	}{
		"nothing is open":       {job.OverlapSkip, 0, 0, true},
		"skip":                  {job.OverlapSkip, 0, 1, false},
		"queue":                 {job.OverlapQueue, 0, 1, false},
		"replace":               {job.OverlapReplace, 0, 1, false},
		"allow":                 {job.OverlapAllow, 0, 9, true},
		"allow, up to a number": {job.OverlapAllow, 2, 1, true},
		"allow, and no more":    {job.OverlapAllow, 2, 2, false},
	} {
		t.Run(name, func(t *testing.T) {
			got := actor.MayStart(&job.Job{Overlap: test.overlap, MaxParallel: test.parallel}, test.open)
			if got != test.want {
				t.Fatal(got)
			}
		})
	}
}

// Members are chosen only for a fire that the overlap policy lets start.
func TestMembersAreChosenOnlyForFiresThatMayStart(t *testing.T) {
	missed := dueJob(1, "@every 1h", actortest.Epoch.Add(-25*time.Hour)) // out of the window but for the latest
	missed.Job.Misfire = schedule.MisfireSkip
	busy := dueJob(2, "@every 10s", actortest.Epoch)
	busy.Open = 1
	busy.Job.Overlap = job.OverlapSkip
	env := newTestScheduler()
	env.Sleep(time.Minute) // so that all that is due of the first is missed
	env.Give(DueRead{Ref: asked[ReadDue](t, env).Ref, Jobs: []store.DueJob{missed, busy}})
	for _, item := range fires(env)[0].Items {
		if item.Start {
			t.Errorf("members are wanted for %v", item.Item)
		}
	}
}

func TestDecisionRecordIsWhole(t *testing.T) {
	at := func(s int) time.Time { return actortest.Epoch.Add(time.Duration(s) * time.Second) }
	got := decisionOrNil(schedule.Decision{
		Due: at(0), Skipped: schedule.Span{From: at(0), To: at(1), Reason: execution.ReasonMisfire},
		Fires: []schedule.FireTime{{Due: at(2), CatchUp: true}, {Due: at(3)}}, Next: at(4),
	}, nil)
	ns := func(s int) int64 { return wire.Nanos(at(s)) }
	if got.GetDueNs() != ns(0) || got.GetSkippedFromNs() != ns(0) ||
		got.GetSkippedToNs() != ns(1) || got.GetSkippedReason() != "misfire" ||
		got.GetFires()[0].GetDueNs() != ns(2) || !got.GetFires()[0].GetCatchUp() ||
		got.GetFires()[1].GetCatchUp() || got.GetNextNs() != ns(4) {
		t.Fatal(got)
	}
	if decisionOrNil(schedule.Decision{Next: at(4)}, nil) != nil {
		t.Fatal("a decision about nothing")
	}
}

// A leader with other zone data than its predecessor moves next due times before it fires anything.
func TestNextDueTimesFollowTheZoneData(t *testing.T) {
	env := newTestScheduler()
	nine := time.Date(2026, 12, 2, 16, 0, 0, 0, time.UTC) // in Vancouver, since it stays on summer time
	job := func(uid uint64, next time.Time) store.NextDue {
		due := dueJob(uid, "0 9 * * *", next)
		due.Record.Job.Timezone = "America/Vancouver"
		due.Record.UpdatedNs = nine.AddDate(0, -1, 0).UnixNano()
		return store.NextDue{
			Definition: store.Define(due.Record, job.ClusterConfig{}),
			Head:       next,
			Last:       nine.AddDate(0, 0, -1).Add(next.Sub(nine)),
		}
	}
	waiting := DueRead{OtherZones: true, Jobs: []store.DueJob{dueJob(9, "@every 10s", env.Wall)}}

	env.Give(ClockSet{Clock: Clock{Wall: nine.Add(-time.Hour), Boot: env.Uptime}})
	waiting.Ref = asked[ReadDue](t, env).Ref
	env.Give(waiting)
	page := asked[ReadNextDues](t, env)
	env.Give(NextDuesRead{Ref: page.Ref, Jobs: []store.NextDue{job(1, nine)}, Last: 1})
	page = asked[ReadNextDues](t, env) // nothing to move on the first
	if page.After != 1 {
		t.Fatalf("it continues after %d", page.After)
	}
	last := NextDuesRead{Jobs: []store.NextDue{job(2, nine), job(3, nine.Add(time.Hour))}}
	last.Ref = page.Ref
	env.Give(last)
	move := asked[Propose](t, env)
	moved := move.Command.GetMoveDue()
	if len(moved.GetJobs()) != 1 || moved.GetJobs()[0].GetUid() != 3 ||
		moved.GetJobs()[0].GetNextNs() != nine.UnixNano() || moved.GetZones() != schedule.ZoneRelease() {
		t.Fatalf("it moves %v", moved)
	}

	env.Give(Proposed{Ref: move.Ref, Fate: FateUnknown})
	env.Pass(refusedPause)
	waiting.Ref = asked[ReadDue](t, env).Ref
	env.Give(waiting)
	last.Ref = asked[ReadNextDues](t, env).Ref
	env.Give(last)
	env.Give(Proposed{Ref: asked[Propose](t, env).Ref, Fate: FateApplied, Answer: &orrerypb.Answer{}})
	env.Give(DueRead{Ref: asked[ReadDue](t, env).Ref, Jobs: waiting.Jobs})
	if len(fires(env)) != 1 {
		t.Fatal("it does not fire what waited")
	}
}

// TestDueTimesFollowWhateverHappensMeanwhile: the zone is set again, leaders change, proposals fail,
// between any two steps. In the end all jobs are due at nine in the zone that the cluster has.
func TestDueTimesFollowWhateverHappensMeanwhile(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		state, err := store.Open()
		if err != nil {
			t.Fatal(err)
		}
		defer state.Close()
		env := newTestScheduler()
		term := uint64(1)
		zone := "UTC"
		apply := func(commands ...*orrerypb.Command) *orrerypb.Answer {
			for _, c := range commands {
				c.AtNs = wire.Nanos(env.Wall)
			}
			answers, _ := state.Apply(state.Index()+1, term, &orrerypb.Entry{Term: term, Commands: commands})
			if code := answers[0].GetCode(); code != "" {
				t.Fatalf("%s: %s", code, answers[0].GetText())
			}
			return answers[0]
		}
		nine := func() time.Time {
			schedule, err := schedule.Parse(schedule.Spec{Text: "0 9 * * *", Zone: zone})
			if err != nil {
				t.Fatal(err)
			}
			return schedule.Next(env.Wall)
		}
		apply(&orrerypb.Command{
			Body: &orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: store.Version}},
		})
		var puts []*orrerypb.Command
		for i := range maxMoved + 10 {
			puts = append(puts, &orrerypb.Command{Body: &orrerypb.Command_PutJob{PutJob: &orrerypb.PutJob{
				Job: shell(fmt.Sprint("job", i), "0 9 * * *"), NextNs: wire.Nanos(nine()),
			}}})
		}
		apply(puts...)

		happens := rapid.SliceOfN(rapid.SampledFrom([]string{"", "", "zone", "leader", "refused", "unknown"}), 0, 12).
			Draw(t, "happens")
		for step, quiet := 0, false; !quiet; step++ {
			if step > 100 {
				t.Fatal("it does not come to rest")
			}
			event := ""
			if len(happens) > 0 {
				event, happens = happens[0], happens[1:]
			}
			switch event {
			case "zone":
				zone = rapid.SampledFrom([]string{"Europe/Berlin", "Asia/Tokyo", "America/New_York"}).Draw(t, "zone")
				apply(&orrerypb.Command{
					Body: &orrerypb.Command_SetClusterConfig{
						SetClusterConfig: &orrerypb.SetClusterConfig{Config: &orrerypb.ClusterConfig{Zone: zone}},
					},
				})
				env.Give(Happened{})
			case "leader":
				env.Give(LeadershipLost{Term: term})
				term++
				env.Give(gained(env, term, time.Time{}))
			}
			sent := env.Taken()
			quiet = len(sent) == 0 && len(happens) == 0
			for _, s := range sent {
				m, proposed := s.Msg.(Propose)
				switch {
				case s.To.Actor == DispatcherName: // the jobs are next due together
				case !proposed:
					_, answer := (&Store{state: state}).read(s.Msg)
					env.Give(answer)
				case m.Term != term || event == "refused":
					env.Give(Proposed{Ref: m.Ref, Fate: FateRefused})
				case event == "unknown":
					apply(m.Command)
					env.Give(Proposed{Ref: m.Ref, Fate: FateUnknown})
				default:
					env.Give(Proposed{Ref: m.Ref, Fate: FateApplied, Answer: apply(m.Command)})
				}
			}
			env.Pass(refusedPause)
		}
		if !state.FollowsZones(schedule.ZoneRelease()) {
			t.Fatal("it came to rest before all follow")
		}
		jobs, _ := state.NextDues(0, 2*maxMoved)
		for _, job := range jobs {
			if !job.Head.Equal(nine()) {
				t.Fatalf("%s is due at %s, and nine in %s is %s", job.Record.GetJob().GetName(), job.Head, zone, nine())
			}
		}
	})
}

func TestAWalkThatHitsABugDoesNotSpin(t *testing.T) {
	env := newTestScheduler()
	env.Give(CatalogChanged{Catalog: store.NewCatalog(&orrerypb.Catalog{Revision: 1})})
	env.Give(DueRead{Ref: asked[ReadDue](t, env).Ref, Walk: &store.Walk{Ref: "calendar/holidays"}})
	env.Give(Proposed{Ref: asked[Propose](t, env).Ref, Answer: &orrerypb.Answer{Code: string(check.Internal)}})
	if len(env.Taken()) != 0 {
		t.Fatal("it reads again at once")
	}
	env.Pass(refusedPause)
	asked[ReadDue](t, env)
}

func TestAnUnreadablePauseIsReportedOnce(t *testing.T) {
	env := newTestScheduler()
	for revision := range uint64(2) {
		env.Give(CatalogChanged{Catalog: store.NewCatalog(&orrerypb.Catalog{Revision: revision,
			Records: []*orrerypb.NamedRecord{
				{
					Named: wire.FromPause(pause.Pause{
						Name:     "p",
						Schedule: "@daily",
						For:      time.Hour,
						Timezone: "Mars/Olympus",
					}),
				},
			}})})
	}
	if events := env.TakenEvents(); len(events) != 1 || events[0].(PauseUnreadable).Pause != "p" {
		t.Errorf("it reported %v", events)
	}
}

// A conversion is no outage: what came due meanwhile runs, whatever the job's misfire policy.
func TestDueTimesThatAConversionHasKeptWaitingAreNotMissed(t *testing.T) {
	for converted, want := range map[time.Duration]int{0: 2, 5 * time.Minute: 5} {
		env := newTestScheduler()
		env.Taken()
		leadership := gained(env, 2, time.Time{})
		leadership.Converted = converted
		env.Give(leadership)
		due := dueJob(1, "0 * * * * *", actortest.Epoch.Add(-4*time.Minute))
		env.Give(DueRead{Ref: asked[ReadDue](t, env).Ref, Jobs: []store.DueJob{due}, Config: leadership.Config})
		if item := asked[FireDue](t, env).Items[0].Item; len(item.GetDecision().GetFires()) != want {
			t.Errorf("after a conversion of %v, it decides %v, want %d runs", converted, item, want)
		}
	}
}
