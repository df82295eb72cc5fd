package actors

import (
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actortest"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// editOf is an edit, at actortest.Epoch, of a job that was created an hour before.
func editOf(j *orrerypb.Job, state *orrerypb.JobState) jobEdit {
	created := actortest.Epoch.Add(-time.Hour).UnixNano()
	return jobEdit{at: actortest.Epoch, JobRead: JobRead{
		Definition: store.Define(
			&orrerypb.JobRecord{Uid: 4, Version: 6, Job: j, CreatedNs: created}, job.ClusterConfig{},
		),
		State: state, Config: job.ClusterConfig{}.WithDefaults(),
	}}
}

// after is an instant as the wire has it, some time after actortest.Epoch.
func after(d time.Duration) int64 { return actortest.Epoch.Add(d).UnixNano() }

func every(text string) *orrerypb.Job { return shell("a", "@every "+text) }

func disabled(job *orrerypb.Job) *orrerypb.Job {
	job.Disabled = true
	return job
}

func skipping(job *orrerypb.Job) *orrerypb.Job {
	job.Misfire = uint32(schedule.MisfireSkip)
	return job
}

// An unchanged schedule keeps its next due time; a changed one starts after all past ones.
func TestAnUnchangedScheduleKeepsItsNext(t *testing.T) {
	described := every("7m")
	described.Description = "the same schedule"
	for name, test := range map[string]struct {
		edit jobEdit
		put  *orrerypb.Job
		next int64
	}{
		"unchanged": {
			editOf(every("7m"), &orrerypb.JobState{NextNs: after(90 * time.Second)}),
			described,
			after(90 * time.Second),
		},
		"unchanged and due": {
			editOf(every("7m"), &orrerypb.JobState{NextNs: after(-4 * time.Minute)}), described, after(3 * time.Minute),
		},
		"changed": {
			editOf(every("7m"), &orrerypb.JobState{NextNs: after(90 * time.Second)}),
			every("50m"),
			after(40 * time.Minute),
		},
		"changed, and decided further by a clock that was ahead": {
			editOf(every("7m"), &orrerypb.JobState{NextNs: after(2 * time.Hour), LastDecidedNs: after(time.Hour)}),
			every("50m"),
			after(40 * time.Minute), // the state passes over what has fired
		},
		"disabled by it": {
			editOf(every("7m"), &orrerypb.JobState{NextNs: after(90 * time.Second)}), disabled(every("7m")), 0,
		},
		"enabled by it": {
			editOf(disabled(every("7m")), &orrerypb.JobState{Disabled: true}), every("7m"), after(3 * time.Minute),
		},
		"new":          {jobEdit{at: actortest.Epoch}, every("7m"), after(7 * time.Minute)},
		"new and past": {jobEdit{at: actortest.Epoch}, shell("a", "@at 2026-03-02T11:00:00Z"), 0},
		"new, and past a moment ago": {
			jobEdit{at: actortest.Epoch}, shell("a", "@at 2026-03-02T11:59:50.000000001Z"), after(-10*time.Second + 1)},
		"new, and past for misfire_after": {jobEdit{at: actortest.Epoch}, shell("a", "@at 2026-03-02T11:59:50Z"), 0},
		"new, past a moment ago by a longer misfire_after": {
			jobEdit{at: actortest.Epoch, JobRead: JobRead{Config: job.ClusterConfig{MisfireAfter: 2 * time.Hour}}},
			shell("a", "@at 2026-03-02T11:00:00Z"),
			after(-time.Hour),
		},
		"new, past and within its grace": {
			jobEdit{at: actortest.Epoch}, shell("a", "@after 2026-03-02T11:00:00Z <PT2H"), after(-time.Hour),
		},
		"new, past and beyond its grace": {
			jobEdit{at: actortest.Epoch}, shell("a", "@after 2026-03-02T11:00:00Z <PT59M"), 0,
		},
		"past and decided, written again": {
			editOf(shell("a", "@at 2026-03-02T11:59:55Z"), &orrerypb.JobState{LastDecidedNs: after(-5 * time.Second)}),
			shell("a", "@at 2026-03-02T11:59:55Z"),
			0,
		},
		"past and never due, written again": {
			editOf(shell("a", "@at 2026-03-02T11:00:00Z"), &orrerypb.JobState{}),
			shell("a", "@at 2026-03-02T11:00:00Z"),
			0,
		},
		"past, changed to another that is past and before what was decided": {
			editOf(shell("a", "@at 2026-03-02T11:00:00Z"), &orrerypb.JobState{LastDecidedNs: after(-time.Hour)}),
			shell("a", "@at 2026-03-02T10:00:00Z"),
			0,
		},
		"due, and changed to another that is past and before it": {
			editOf(shell("a", "@at 2026-03-02T11:00:00Z"), &orrerypb.JobState{NextNs: after(-time.Hour)}),
			shell("a", "@at 2026-03-02T10:00:00Z"),
			0,
		},
		"skipped, and changed to another that is past and before it": {
			editOf(skipping(shell("a", "@at 2026-03-02T11:00:00Z")), &orrerypb.JobState{NextNs: after(-time.Hour)}),
			shell("a", "@at 2026-03-02T10:00:00Z"),
			0,
		},
		"manual": {jobEdit{at: actortest.Epoch}, shell("a", "@manually"), 0},
	} {
		t.Run(name, func(t *testing.T) {
			command, err := test.edit.put(putJob(test.put).GetPutJob())
			if err != nil {
				t.Fatal(err)
			}
			next := command.PutJob.GetNextNs()
			if next != test.next {
				t.Errorf("next %v, want %v", wire.Time(next), wire.Time(test.next))
			}
		})
	}
}

// An edit first decides the due times of the old version. While paused, nothing fires.
func TestAnEditSettlesDueTimesFirst(t *testing.T) {
	due := func(job *orrerypb.Job, head time.Duration, change func(*jobEdit)) jobEdit {
		e := editOf(job, &orrerypb.JobState{NextNs: after(head)})
		if change != nil {
			change(&e)
		}
		return e
	}
	for name, test := range map[string]struct {
		edit    jobEdit
		fires   int
		skipped execution.Reason
		next    int64
	}{
		"nothing is due": {due(every("7m"), time.Second, nil), 0, "", 0},
		"due now":        {due(every("10s"), 0, nil), 1, "", after(10 * time.Second)},
		// A catch-up, and one that is late.
		"missed": {due(every("10s"), -time.Minute, nil), 2, execution.ReasonMisfire, after(10 * time.Second)},
		"paused": {
			due(every("10s"), -time.Minute, func(e *jobEdit) { e.Paused = true }),
			0,
			execution.ReasonPaused,
			after(10 * time.Second),
		},
		"disabled": {
			due(every("10s"), -time.Minute, func(e *jobEdit) { e.State.Disabled = true }), 0, "", 0,
		},
		"cannot be read": {
			due(shell("a", "when it suits"), -time.Minute, nil), 0, execution.ReasonMisfire, 0,
		},
		"there is no job":                {jobEdit{at: actortest.Epoch}, 0, "", 0},
		"cannot be read, and is not due": {due(shell("a", "when it suits"), time.Minute, nil), 0, "", 0},
	} {
		t.Run(name, func(t *testing.T) {
			d := test.edit.encode(test.edit.settle())
			if len(d.GetFires()) != test.fires ||
				d.GetSkippedReason() != string(test.skipped) || d.GetNextNs() != test.next {
				t.Fatalf("settled %v", d)
			}
			if d != nil && d.GetDueNs() != test.edit.State.GetNextNs() {
				t.Fatalf("it is about %v, the head is %v",
					wire.Time(d.GetDueNs()), wire.Time(test.edit.State.GetNextNs()))
			}
			deleted := test.edit.delete(&orrerypb.JobRequest{Name: "a", CheckVersion: 3}).DeleteJob
			if deleted.GetCheckVersion() != 3 ||
				deleted.GetBase().GetUid() != test.edit.Base().GetUid() ||
				(deleted.GetSettle() != nil) != (d != nil) {
				t.Fatalf("deleted %v", deleted)
			}
		})
	}
}

// TestToggleIsAbsolute: a flip is turned into what it means for the job that was read,
// and a job that was disabled owes nothing for the time in between.
func TestToggleIsAbsolute(t *testing.T) {
	on := func() jobEdit { return editOf(every("7m"), &orrerypb.JobState{NextNs: after(time.Minute)}) }
	off := func() jobEdit {
		return editOf(disabled(every("7m")), &orrerypb.JobState{
			Disabled:      true,
			LastDecidedNs: after(-30 * time.Minute),
		})
	}
	for name, test := range map[string]struct {
		edit    jobEdit
		request *orrerypb.ToggleRequest
		enabled bool
		next    int64
	}{
		"flip on to off":  {on(), &orrerypb.ToggleRequest{Flip: true}, false, 0},
		"flip off to on":  {off(), &orrerypb.ToggleRequest{Flip: true}, true, after(3 * time.Minute)},
		"on, as it is":    {on(), &orrerypb.ToggleRequest{Enabled: true}, true, 0},
		"off to on":       {off(), &orrerypb.ToggleRequest{Enabled: true}, true, after(3 * time.Minute)},
		"off, as it is":   {off(), &orrerypb.ToggleRequest{}, false, 0},
		"there is no job": {jobEdit{at: actortest.Epoch}, &orrerypb.ToggleRequest{Enabled: true}, true, 0},
	} {
		t.Run(name, func(t *testing.T) {
			test.request.Name = "a"
			test.request.CheckVersion = 6
			command, err := test.edit.toggle(test.request)
			if err != nil {
				t.Fatal(err)
			}
			c := command.SetEnabled
			if c.GetEnabled() != test.enabled || c.GetNextNs() != test.next || c.GetCheckVersion() != 6 ||
				c.GetName() != "a" || c.GetBase().GetUid() != test.edit.Base().GetUid() {
				t.Fatalf("command %v, next %v", c, wire.Time(c.GetNextNs()))
			}
		})
	}
}

func TestToggleSettlesDueTimesFirst(t *testing.T) {
	edit := editOf(every("10s"), &orrerypb.JobState{NextNs: after(0)})
	command, err := edit.toggle(&orrerypb.ToggleRequest{Name: "a"})
	if err != nil || command.SetEnabled.GetEnabled() || len(command.SetEnabled.GetSettle().GetFires()) != 1 {
		t.Fatalf("command %v, %v", command, err)
	}
}

func TestBackfillRunsTheDueTimesOfASpan(t *testing.T) {
	edit := editOf(shell("a", "0 */10 * * * *"), &orrerypb.JobState{})
	for name, test := range map[string]struct {
		edit     jobEdit
		from, to time.Duration
		due      int
		err      string
	}{
		"its ends included":       {edit, -20 * time.Minute, 0, 3, ""},
		"nothing was due":         {edit, -9 * time.Minute, -8 * time.Minute, 0, ""}, // for Apply to refuse
		"not into the future":     {edit, -9 * time.Minute, time.Second, 0, "expected a time that has passed"},
		"not more than a few":     {edit, -1000 * time.Hour, 0, 0, "more than 512"},
		"up to the last there is": {editOf(shell("a", "@at 2026-03-02T11:30:00Z"), nil), -time.Hour, 0, 1, ""},
		"of a job that is gone":   {jobEdit{at: actortest.Epoch}, -20 * time.Minute, 0, 0, ""},
	} {
		t.Run(name, func(t *testing.T) {
			command, err := test.edit.backfill(&orrerypb.BackfillRequest{
				Name:   "a",
				FromNs: after(test.from),
				ToNs:   after(test.to),
			})
			if (err == nil) != (test.err == "") || (err != nil && !strings.Contains(err.Error(), test.err)) {
				t.Fatalf("error %v, want %q", err, test.err)
			}
			if err == nil &&
				(len(command.Trigger.GetBackfill().GetDueNs()) != test.due ||
					command.Trigger.GetBackfill().GetJob() != "a") {
				t.Fatalf("command %v", command)
			}
		})
	}
}

func TestInvalidSettings(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*job.ClusterConfig)
		err    string
	}{
		"the defaults": {func(*job.ClusterConfig) {}, ""},
		"a negative span": {
			func(c *job.ClusterConfig) { c.MisfireAfter = -1 }, "misfire_after: -1ns: expected 0",
		},
		"a negative bound": {func(c *job.ClusterConfig) { c.RequestsKept = -1 }, "requests_kept -1"},
		"an unknown value": {
			func(c *job.ClusterConfig) { c.Notify.After = 3 }, "notify.after 3: expected none, failure or all",
		},
		"negative bytes": {
			func(c *job.ClusterConfig) { c.HistoryMaxBytes = -1 }, "history_max_bytes -1",
		},
		"lost before three beats": {
			func(c *job.ClusterConfig) { c.LostAfter = 2 * time.Second }, "at least 3 times heartbeat_every",
		},
		"a zone that does not exist": {func(c *job.ClusterConfig) { c.Zone = "Europe/Atlantis" }, "zone: "},
	} {
		t.Run(name, func(t *testing.T) {
			var c job.ClusterConfig
			test.change(&c)
			err := checkConfig(c)
			if (err == nil) != (test.err == "") ||
				(err != nil && (!strings.Contains(err.Error(), test.err) || check.CodeOf(err) != check.Invalid)) {
				t.Fatalf("error %v, want %q", err, test.err)
			}
		})
	}
}

// jobOf answers a ReadJob with a job, or none.
func jobOf(read ReadJob, version uint64) JobRead {
	answer := JobRead{Ref: read.Ref, Config: job.ClusterConfig{}.WithDefaults()}
	if version != 0 {
		answer.Definition = store.Define(
			&orrerypb.JobRecord{Uid: 4, Version: version, Job: shell("a", "@manually")}, answer.Config,
		)
		answer.State = &orrerypb.JobState{Uid: 4, Version: version}
	}
	return answer
}

// A write whose job changed concurrently is recomputed a few times. A conflict with the client's own
// version check is returned.
func TestAWriteIsRecomputedAfterAConcurrentChange(t *testing.T) {
	env, _ := newLeadingGateway()
	env.Give(ask(1, putJob(shell("a", "@manually"))))
	var bases []uint64
	for version := uint64(1); version < maxTries; version++ {
		env.Give(jobOf(asked[ReadJob](t, env), version))
		p := asked[Propose](t, env)
		bases = append(bases, p.Command.GetPutJob().GetBase().GetVersion())
		env.Give(Proposed{
			Ref:    p.Ref,
			Fate:   FateApplied,
			Answer: &orrerypb.Answer{Code: string(check.Unavailable), Text: "it changed"},
		})
		if sent := env.Taken(); len(sent) != 0 {
			t.Fatalf("sent without a pause: %v", sent)
		}
		env.Pass(firstRecomputeDelay << version)
	}
	if len(bases) != maxTries-1 || bases[0] != 1 || bases[maxTries-2] != maxTries-1 {
		t.Fatalf("computed from versions %v", bases)
	}
	env.Give(jobOf(asked[ReadJob](t, env), 9))
	env.Give(Proposed{
		Ref:    asked[Propose](t, env).Ref,
		Fate:   FateApplied,
		Answer: &orrerypb.Answer{Code: string(check.Unavailable)},
	})
	if r := answered(t, env); codeOf(r) != check.Unavailable {
		t.Fatalf("answered %v: another copy of the request may still be taken", r)
	}
	t.Run("a conflict is returned", func(t *testing.T) {
		request := putJob(shell("a", "@manually"))
		request.GetPutJob().CheckVersion = 5
		env.Give(ask(2, request))
		env.Give(jobOf(asked[ReadJob](t, env), 9))
		p := asked[Propose](t, env) // the stored answer comes before any check, so it is proposed even so
		if p.Command.GetPutJob().GetCheckVersion() != 5 {
			t.Fatalf("proposed %v", p.Command)
		}
		env.Give(Proposed{Ref: p.Ref, Fate: FateApplied, Answer: &orrerypb.Answer{Code: string(check.Conflict)}})
		if r := answered(t, env); codeOf(r) != check.Conflict {
			t.Fatalf("answered %v", r)
		}
	})
}

// A new job runs once after it is written. A retry finds the same run, and a partial success is
// reported as unknown.
func TestRunOnCreate(t *testing.T) {
	start := func(answer *orrerypb.Answer) *actortest.Env {
		env, _ := newLeadingGateway()
		request := putJob(shell("a", "@manually"))
		request.RequestId = "r"
		request.GetPutJob().RunOnCreate = true
		env.Give(ask(1, request))
		env.Give(jobOf(asked[ReadJob](t, env), 0))
		env.Give(Proposed{Ref: asked[Propose](t, env).Ref, Fate: FateApplied, Answer: answer})
		return env
	}
	created := &orrerypb.Answer{Uid: 4, Version: 1, Changed: true, Index: 8}
	t.Run("runs what was created", func(t *testing.T) {
		env := start(created)
		run := asked[Propose](t, env)
		if run.Command.GetRequestId() != "r/run" || run.Command.GetTrigger().GetManual().GetJob() != "a" {
			t.Fatalf("proposed %v", run.Command)
		}
		env.Give(Proposed{
			Ref:    run.Ref,
			Fate:   FateApplied,
			Answer: &orrerypb.Answer{Execution: 33, Changed: true, Index: 9},
		})
		a := answered(t, env).GetAnswer()
		if a.GetExecution() != 33 || a.GetVersion() != 1 || a.GetUid() != 4 || a.GetIndex() != 8 {
			t.Fatalf("answered %v", a)
		}
	})
	t.Run("does not run what was there", func(t *testing.T) {
		env := start(&orrerypb.Answer{Uid: 4, Version: 2, Changed: true})
		if a := answered(t, env).GetAnswer(); a.GetVersion() != 2 {
			t.Fatalf("answered %v", a)
		}
	})
	t.Run("does not run what was written as it was", func(t *testing.T) {
		env := start(&orrerypb.Answer{Uid: 4, Version: 1})
		answered(t, env)
	})
	t.Run("is unknown when only half is known", func(t *testing.T) {
		env := start(created)
		run := asked[Propose](t, env)
		env.Give(LeadershipLost{Term: 1}, Proposed{Ref: run.Ref, Fate: FateRefused})
		env.Pass(requestDeadline)
		if r := answered(t, env); codeOf(r) != check.Unknown {
			t.Fatalf("answered %v", r)
		}
	})
}

// TestWritesOfAJobAreComputedFromIt, as it was read under the leadership that proposes.
func TestWritesOfAJobAreComputedFromIt(t *testing.T) {
	requests := map[string]struct {
		request *orrerypb.Request
		right   func(*orrerypb.Command) bool
	}{
		"put": {
			putJob(shell("a", "@manually")),
			func(c *orrerypb.Command) bool { return c.GetPutJob().GetBase().GetVersion() == 3 },
		},
		"delete": {&orrerypb.Request{Body: &orrerypb.Request_DeleteJob{DeleteJob: &orrerypb.JobRequest{Name: "a"}}},
			func(c *orrerypb.Command) bool { return c.GetDeleteJob().GetBase().GetVersion() == 3 }},
		"toggle": {&orrerypb.Request{Body: &orrerypb.Request_Toggle{Toggle: &orrerypb.ToggleRequest{Name: "a"}}},
			func(c *orrerypb.Command) bool { return c.GetSetEnabled().GetBase().GetVersion() == 3 }},
		"backfill": {
			&orrerypb.Request{Body: &orrerypb.Request_Backfill{Backfill: &orrerypb.BackfillRequest{Name: "a"}}},
			func(c *orrerypb.Command) bool { return c.GetTrigger().GetBackfill().GetJob() == "a" },
		},
	}
	for name, test := range requests {
		t.Run(name, func(t *testing.T) {
			env, _ := newLeadingGateway()
			env.Give(ask(1, test.request))
			read := asked[ReadJob](t, env)
			env.Give(jobOf(read, 3))
			p := asked[Propose](t, env)
			if read.Name != "a" || !test.right(p.Command) || p.Term != 1 ||
				p.Command.GetAtNs() != actortest.Epoch.UnixNano() {
				t.Fatalf("read %v, proposed %v", read, p)
			}
		})
	}
	t.Run("not as it was read under another", func(t *testing.T) {
		env, _ := newLeadingGateway()
		env.Give(ask(1, requests["put"].request))
		before := asked[ReadJob](t, env)
		env.Give(gained(env, 2, time.Time{}))
		now := asked[ReadJob](t, env)
		env.Give(jobOf(before, 3))
		if sent := env.Taken(); len(sent) != 0 {
			t.Fatalf("proposed %v", sent)
		}
		env.Give(jobOf(now, 3))
		if p := asked[Propose](t, env); p.Term != 2 {
			t.Fatalf("proposed %v", p)
		}
	})
	t.Run("not after the leadership was lost", func(t *testing.T) {
		env, _ := newLeadingGateway()
		env.Give(ask(1, requests["put"].request))
		read := asked[ReadJob](t, env)
		env.Give(LeadershipLost{Term: 1}, LeaderHeard{Term: 2, Leader: "m2"})
		sentRequest(t, env, "m2")
		env.Give(jobOf(read, 3))
		sentRequest(t, env, "m2")
	})
}

func TestAManualRunHasADate(t *testing.T) {
	j := job.Job{Name: "a", Schedule: "@manually", Timezone: "Pacific/Kiritimati", ForDate: schedule.ForPrevious}
	def := store.Define(&orrerypb.JobRecord{Uid: 1, Version: 1, Job: wire.FromJob(j)}, job.ClusterConfig{})
	march := schedule.NewDate(2027, 3, 1)
	runFor := func(date schedule.Date) *orrerypb.Request {
		return &orrerypb.Request{
			Body: &orrerypb.Request_RunForDate{RunForDate: &orrerypb.RunRequest{Name: "a", Date: int32(date)}},
		}
	}
	for name, test := range map[string]struct {
		request *orrerypb.Request
		date    schedule.Date
		code    check.Code
	}{
		"the day before today in the job's zone": {
			runJob("a"), schedule.DateOf(actortest.Epoch.Add(14*time.Hour), time.UTC) - 1, "",
		},
		"the given one":     {runFor(march), march, ""},
		"which must be one": {runFor(1), 0, check.Invalid},
	} {
		t.Run(name, func(t *testing.T) {
			env, _ := newLeadingGateway()
			env.Give(ask(1, test.request))
			env.Give(JobRead{
				Ref:        asked[ReadJob](t, env).Ref,
				Definition: def,
				State:      &orrerypb.JobState{},
			})
			if test.code != "" {
				if a := answered(t, env).GetAnswer(); check.Code(a.GetCode()) != test.code {
					t.Fatalf("answered %v, want %s", a, test.code)
				}
			} else if run := asked[Propose](t, env).Command.GetTrigger().GetManual(); run.GetJob() != "a" ||
				schedule.Date(run.GetDate()) != test.date {
				t.Fatalf("proposed %v, want the date %v", run, test.date)
			}
		})
	}
}

func TestCommandsOfWritesWithoutAJob(t *testing.T) {
	config := wire.FromConfig(job.ClusterConfig{}.WithDefaults())
	for name, test := range map[string]struct {
		request *orrerypb.Request
		right   func(*orrerypb.Command) bool
	}{
		"pause": {pauseCluster(true), func(c *orrerypb.Command) bool { return c.GetSetPaused().GetPaused() }},
		"cancel": {cancelRun(), func(c *orrerypb.Command) bool {
			return c.GetCancel().GetExecution() == 5 && c.GetCancel().GetReason() == "user"
		}},
		"config": {
			&orrerypb.Request{Body: &orrerypb.Request_Config{Config: &orrerypb.SetClusterConfig{Config: config}}},
			func(c *orrerypb.Command) bool { return c.GetSetClusterConfig().GetConfig() == config },
		},
	} {
		t.Run(name, func(t *testing.T) {
			env, _ := newLeadingGateway()
			env.Give(ask(1, test.request))
			p := asked[Propose](t, env)
			if !test.right(p.Command) || p.Command.GetRequestId() == "" {
				t.Fatalf("proposed %v", p.Command)
			}
			env.Give(Proposed{Ref: p.Ref, Fate: FateApplied, Answer: &orrerypb.Answer{Execution: 7}})
			if a := answered(t, env).GetAnswer(); a.GetExecution() != 7 {
				t.Fatalf("answered %v", a)
			}
		})
	}
}

func clearHistory(job string) *orrerypb.Request {
	return &orrerypb.Request{
		RequestId: "r1",
		Body:      &orrerypb.Request_ClearHistory{ClearHistory: &orrerypb.ClearHistoryRequest{Name: job}},
	}
}

func TestClearHistoryIsProposed(t *testing.T) {
	env, _ := newLeadingGateway()
	env.Give(ask(1, clearHistory("a")))
	env.Give(jobOf(asked[ReadJob](t, env), 1))
	p := asked[Propose](t, env)
	if p.Command.GetClearHistory().GetJob() != "a" || p.Command.GetRequestId() != "r1" ||
		p.Command.GetAtNs() != actortest.Epoch.UnixNano() || p.Command.GetIssuedNs() != actortest.Epoch.UnixNano() {
		t.Fatalf("proposed %v", p.Command)
	}
	env.Give(Proposed{Ref: p.Ref, Fate: FateApplied, Answer: &orrerypb.Answer{Uid: 4, Changed: true}})
	if r := answered(t, env); codeOf(r) != "" || r.GetAnswer().GetUid() != 4 {
		t.Fatalf("answered %v", r)
	}
}

// counted is a write of a job that brings its counters along.
func counted(job *orrerypb.Job, t *orrerypb.Tally) *orrerypb.Request {
	r := putJob(job)
	r.GetPutJob().Tally = t
	return r
}

func TestAnImportedJobKeepsItsCounts(t *testing.T) {
	tally := &orrerypb.Tally{Successes: 41, Errors: 2, LastSuccessNs: after(-time.Hour), LastErrorNs: after(time.Hour)}
	put := func(e jobEdit, tally *orrerypb.Tally) (*orrerypb.PutJob, error) {
		command, err := e.put(counted(every("7m"), tally).GetPutJob())
		if err != nil {
			return nil, err
		}
		return command.PutJob, nil
	}
	got, err := put(jobEdit{at: actortest.Epoch}, tally)
	if err != nil || got.Tally.GetSuccesses() != 41 || got.Tally.GetErrors() != 2 ||
		got.Tally.GetLastSuccessNs() != after(-time.Hour) {
		t.Errorf("proposed %v, %v", got, err)
	}
	if got.Tally.GetLastErrorNs() != after(0) {
		t.Error("an end that is to come, by a clock that was ahead, is not now")
	}
	if got, err := put(editOf(every("7m"), &orrerypb.JobState{NextNs: after(time.Minute)}), tally); err != nil ||
		got.Tally != nil {
		t.Errorf("for a job that exists: proposed %v, %v", got, err)
	}
	for name, wrong := range map[string]*orrerypb.Tally{
		"an implausible count": {Successes: 1 << 60},
		"errors likewise":      {Errors: maxTally + 1},
		"an end before 1970":   {LastErrorNs: -1},
	} {
		if _, err := put(jobEdit{at: actortest.Epoch}, wrong); check.CodeOf(err) != check.Invalid {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A due time that already ran according to an export does not run again after the import.
func TestADueTimeThatRanElsewhereIsNotDue(t *testing.T) {
	for name, test := range map[string]struct {
		tally *orrerypb.Tally
		next  int64
	}{
		"it succeeded there": {&orrerypb.Tally{Successes: 1, LastSuccessNs: after(-4 * time.Second)}, 0},
		"it failed there":    {&orrerypb.Tally{Errors: 1, LastErrorNs: after(-5 * time.Second)}, 0},
		"it ran for something else": {
			&orrerypb.Tally{Successes: 1, LastSuccessNs: after(-time.Hour)}, after(-5 * time.Second),
		},
		"it never ran": {&orrerypb.Tally{}, after(-5 * time.Second)},
	} {
		command, err := jobEdit{at: actortest.Epoch}.put(
			counted(shell("a", "@at 2026-03-02T11:59:55Z"), test.tally).GetPutJob(),
		)
		if err != nil || command.PutJob.GetNextNs() != test.next {
			t.Errorf("%s: next %d, %v; want %d", name, command.PutJob.GetNextNs(), err, test.next)
		}
	}
}

func TestANewJobBringsItsCounters(t *testing.T) {
	env, _ := newLeadingGateway()
	env.Give(ask(1, counted(shell("a", "@manually"), &orrerypb.Tally{Successes: 1})))
	env.Give(JobRead{Ref: asked[ReadJob](t, env).Ref})
	if p := asked[Propose](t, env); p.Command.GetPutJob().GetTally().GetSuccesses() != 1 {
		t.Fatalf("proposed %v", p.Command)
	}
}
