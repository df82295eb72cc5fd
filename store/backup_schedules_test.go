package store

import (
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/pause"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
)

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
