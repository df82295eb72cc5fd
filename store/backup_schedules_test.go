package store

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
)

func januaryAt2(day int) time.Time { return time.Date(2026, time.January, day, 2, 0, 0, 0, time.UTC) }

// payday has the due time of the payroll in January under some rules.
var payday = map[schedule.Rules]time.Time{6: januaryAt2(30), 8: januaryAt2(31)}

// withPayrollMoved returns a cluster whose payroll has got other rules, and its backup from before.
func withPayrollMoved(t *testing.T, from, to schedule.Rules) (*script, *restoring) {
	s := scripted(t)
	put := func(rules schedule.Rules, base *orrerypb.JobBase) {
		days := schedule.Days{Except: []string{"SAT,SUN"}}
		job := job.Job{Name: "pay", Schedule: "0 2 LW * *", ForDate: schedule.ForPrevious, Days: days, Rules: rules}
		command := &orrerypb.PutJob{Job: wire.FromJob(job), Base: base, NextNs: wire.Nanos(payday[rules])}
		s.send(nil, &orrerypb.Command{Body: &orrerypb.Command_PutJob{PutJob: command}})
	}
	s.run("at 48h")
	put(from, nil)
	backup := backUp(t, s)
	put(to, &orrerypb.JobBase{Uid: 1, Version: 1})
	return s, backup
}

func TestARestoreEndsAMonthUnderTheRulesThatBeganIt(t *testing.T) {
	february := time.Date(2026, time.February, 28, 2, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		from, to schedule.Rules
		rebuild  bool
		next     time.Time
	}{
		"not twice":             {from: 8, to: 6, next: february},
		"not twice, by archive": {from: 8, to: 6, rebuild: true, next: february},
		"not lost":              {from: 6, to: 8, next: payday[8]},
	} {
		s, backup := withPayrollMoved(t, c.from, c.to)
		backup.at = januaryAt2(30).Add(time.Hour).Sub(epoch)
		cluster := "OLD"
		if c.rebuild {
			ran := wire.Nanos(payday[c.to])
			backup.with.Archived = restore.NewEvidence(backup.meta, nil)
			x := &orrerypb.ExecutionRecord{
				Id: 1, Root: 1, Uid: 1, JobName: "pay", Cause: uint32(execution.CauseScheduled),
				Slots: []*orrerypb.SlotRecord{{
					N: 1, State: uint32(execution.StateClosed), Outcome: uint32(execution.OutcomeSucceeded),
					Attempts: []*orrerypb.AttemptRecord{{N: 1, EndedNs: ran, Outcome: uint32(execution.OutcomeSucceeded)}},
				}},
				DueNs: ran, CreatedNs: ran, Outcome: uint32(execution.OutcomeSucceeded),
			}
			backup.with.Archived.Add(&orrerypb.ArchiveRow{AtNs: ran, Body: &orrerypb.ArchiveRow_Execution{Execution: x}})
			cluster, s = "NEW", scripted(t)
		}
		restored, _ := backup.into(cluster, s)
		restored.state.data.KV.View(func(view *kv.Tx) {
			if got := wire.Time(load.Job(view, 1).NextNs); !got.Equal(c.next) {
				t.Errorf("%s: next due at %v, want %v", name, got, c.next)
			}
		})
	}
}

func TestASkipFollowsARestoredSchedule(t *testing.T) {
	s, backup := withPayrollMoved(t, 6, 8)
	skip := pause.Pause{
		Name: "skip-pay", Jobs: []string{"pay"}, Missed: pause.MissedSkip,
		From: payday[8], Until: payday[8].Add(time.Second),
	}
	s.send(nil, writeNamed(options{}, wire.FromPause(skip), &orrerypb.WriteNamed{}))
	backup.at = 72 * time.Hour
	restored, plan := backup.into("OLD", s)
	if !slices.Contains(plan, "keep pause skip-pay") {
		t.Errorf("the plan is %q", plan)
	}
	got := wire.ToPause(defs.Current(restored.state.data.Catalog, defs.RefOf(wire.KindPause, skip.Name)).Named)
	if !got.From.Equal(payday[6]) {
		t.Errorf("it skips %v, want %v", got.From, payday[6])
	}
}

func TestRunMissedRepeatsNoDueTimeThatHasLeftTheHistory(t *testing.T) {
	const twoRuns = "at 1h; fire poll fires=1h next=2h; work # ok; at 2h; fire poll fires=2h next=3h; work # ok; clear poll"
	for name, since := range map[string]string{
		"cleared":                    twoRuns,
		"and the next has not begun": twoRuns + "; at 3h; fire poll fires=3h next=4h",
	} {
		s := scripted(t, "put poll schedule=@hourly next=1h")
		r := backUp(t, s)
		onLatest(t, s, strings.Split(since, "; ")...)
		r.at = 210 * time.Minute
		r.runMissed = true
		got, _ := r.into("OLD", s)
		if _, j := got.state.InForce("poll"); j.NextNs != ns(3*time.Hour) {
			t.Errorf("%s: it catches up from %v", name, wire.Time(j.NextNs))
		}
	}
}

func TestARestoreDoesNotRepeatADate(t *testing.T) {
	s := scripted(t, "set-archive file:///a", "put moved schedule=0_15_*_*_* next=15h", "put idle schedule=0_15_*_*_* next=15h",
		"put hourly schedule=0_*_*_*_* next=1h", "put same schedule=0_8_*_*_* next=8h")
	r := backUp(t, s)
	onLatest(t, s, "put idle schedule=0_9_*_*_* next=9h")
	for _, job := range []string{"moved", "hourly"} {
		onLatest(t, s, "put "+job+" schedule=30_7_*_*_* next=450m")
	}
	onLatest(t, s, "at 8h", "fire moved fires=450m next=1890m", "work # ok", "fire hourly fires=450m next=1890m", "work # ok",
		"fire same fires=8h next=32h", "work # ok")
	r.at = 12 * time.Hour
	check := func(restored *script, plan []string) {
		t.Helper()
		wantLines(t, append(linesWith(plan, "run job"), linesWith(plan, " pause ")...), "skip pause skip-moved has_run")
		pauses := defs.AllJobPauses(restored.state.data.Catalog)
		if len(pauses) != 1 || !pauses[0].From.Equal(epoch.Add(15*time.Hour)) || pauses[0].Missed != pause.MissedSkip {
			t.Errorf("the pauses are %v", pauses)
		}
	}
	check(r.into("OLD", s))
	r.readArchive(s)
	check(r.into("NEW", scripted(t)))
}

func TestARestoreOnlyWarnsOfADateThatAnEditWouldNotSkip(t *testing.T) {
	for name, since := range map[string][]string{
		"it was hourly": {"at 7h", "put a schedule=@hourly next=8h", "at 8h", "fire a fires=8h next=9h"},
		"a try-out":     {"at 479m", "put a schedule=0_8_*_*_* next=8h", "at 8h", "fire a fires=8h next=32h"},
	} {
		t.Run(name, func(t *testing.T) {
			s := scripted(t, "put a schedule=0_15_*_*_* next=15h")
			r := backUp(t, s)
			onLatest(t, s, append(since, "work # ok")...)
			r.at = 12 * time.Hour
			_, plan := r.into("OLD", s)
			wantLines(t, linesWith(plan, "has_run"), "run job a has_run")
		})
	}
}

func TestThePlanNamesAJobThatDiffersOnlyInItsRules(t *testing.T) {
	storedAt := func(version int) *script {
		s := newScript()
		t.Cleanup(func() { _ = s.state.Close() })
		s.do(t, fmt.Sprint("raise-version ", version), "put limited max_parallel=2", "put plain")
		s.run(fmt.Sprint("raise-version ", Version))
		return s
	}
	_, plan := backUp(t, storedAt(8)).into("NEW", storedAt(7))
	wantLines(t, plan, "revert job limited")
}
