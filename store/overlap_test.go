package store

import (
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/reads"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// There are no members: due times come every ten seconds, and each ready execution is reported as
// unplaced ten seconds later.
func TestUnplacedFollowsMisfirePolicy(t *testing.T) {
	tests := map[string]struct {
		job  job.Job
		want string // the executions in the end
	}{
		"once: the latest waits on": {job.Job{Misfire: schedule.MisfireOnce}, `
			1 job v1 catch_up due 10s closed skipped (unplaced) because of 2
			2 job v1 catch_up due 20s closed skipped (unplaced) because of 3
			3 job v1 catch_up due 30s closed skipped (unplaced) because of 4
			4 job v1 catch_up due 40s queued ready (unplaced)`},
		"skip: none does": {job.Job{Misfire: schedule.MisfireSkip}, `
			1 job v1 scheduled due 10s closed skipped (unplaced)
			2 job v1 scheduled due 20s closed skipped (unplaced)
			3 job v1 scheduled due 30s closed skipped (unplaced)
			4 job v1 scheduled due 40s closed skipped (unplaced)`},
		"all: they do, one after the other": {job.Job{Misfire: schedule.MisfireAll}, `
			1 job v1 catch_up due 10s queued ready (unplaced)
			2 job v1 catch_up due 20s queued
			3 job v1 catch_up due 30s queued
			4 job v1 catch_up due 40s queued`},
		"all: no more than the policy lets": {job.Job{Misfire: schedule.MisfireAll, MisfireMax: 2}, `
			1 job v1 catch_up due 10s closed skipped (unplaced) because of 3
			2 job v1 catch_up due 20s closed skipped (unplaced) because of 4
			3 job v1 catch_up due 30s queued ready (unplaced)
			4 job v1 catch_up due 40s queued`},
		"all: none that is too old": {job.Job{Misfire: schedule.MisfireAll, MisfireWindow: 20 * time.Second}, `
			1 job v1 catch_up due 10s closed skipped (unplaced)
			2 job v1 catch_up due 20s closed skipped (unplaced)
			3 job v1 catch_up due 30s queued ready (unplaced)
			4 job v1 catch_up due 40s queued`},
		"overlap skip: all wait behind the first": {job.Job{Misfire: schedule.MisfireAll, Overlap: job.OverlapSkip}, `
			1 job v1 catch_up due 10s queued ready (unplaced)
			2 job v1 catch_up due 20s queued
			3 job v1 catch_up due 30s queued
			4 job v1 catch_up due 40s queued`},
		"overlap replace: the newest takes its place": {job.Job{Overlap: job.OverlapReplace}, `
			1 job v1 catch_up due 10s closed cancelled (replaced)
			2 job v1 catch_up due 20s closed cancelled (replaced)
			3 job v1 catch_up due 30s closed cancelled (replaced)
			4 job v1 catch_up due 40s queued ready (unplaced)`},
		"max parallel": {job.Job{MaxParallel: 1}, `
			1 job v1 catch_up due 10s closed skipped (unplaced) because of 2
			2 job v1 catch_up due 20s closed skipped (unplaced) because of 3
			3 job v1 catch_up due 30s closed skipped (unplaced) because of 4
			4 job v1 catch_up due 40s queued ready (unplaced)`},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			test.job.Schedule = "@every 10s"
			s := waiting(t, test.job)
			for _, line := range []string{
				"at 10s", "fire job fires=10s next=20s",
				"at 20s", "assign 1", "fire job fires=20s next=30s",
				"at 30s", "assign 2", "fire job fires=30s next=40s",
				"at 40s", "assign 3", "fire job fires=40s next=50s",
				"at 50s", "assign 4",
			} {
				s.run(line)
				if err := s.state.CheckInvariants(); err != nil {
					t.Fatalf("after %q: %v", line, err)
				}
			}
			want := strings.ReplaceAll(strings.TrimSpace(test.want), "\t", "")
			if got := strings.TrimSpace(s.run("executions job")); got != want {
				t.Errorf("it has\n%s\nwant\n%s", got, want)
			}
			if gone := strings.Contains(want, "closed"); s.listedAsUnplaced() != gone {
				t.Errorf("among the jobs that found no member: %t, want %t", !gone, gone)
			}
		})
	}
}

// The job is listed as unplaced between due times too, until it runs.
func TestAJobIsUnplacedUntilItRuns(t *testing.T) {
	s := waiting(t, job.Job{Schedule: "@every 10s", Misfire: schedule.MisfireSkip})
	for _, step := range []struct {
		line string
		want bool
	}{
		{"at 10s", false}, {"fire job fires=10s next=20s", false}, {"at 20s", false}, {"assign 1", true},
		{"fire job fires=20s next=30s", true}, {"assign 2 on=m1", false}, {"done 2 ok", false},
	} {
		s.run(step.line)
		if got := s.listedAsUnplaced(); got != step.want {
			t.Errorf("after %q: %t", step.line, got)
		}
	}
}

// listedAsUnplaced reports whether the script's job is among those that found no member last.
func (s *script) listedAsUnplaced() bool {
	r := s.state.Answer(&orrerypb.Request{
		Body: &orrerypb.Request_ListJobs{ListJobs: &orrerypb.ListJobsRequest{Status: reads.StatusUnplaced}},
	})
	return r.GetTotal() == 1
}

// waiting is a script with a job that is due first at 10s.
func waiting(t *testing.T, j job.Job) *script {
	s := newScript()
	t.Cleanup(func() { _ = s.state.Close() })
	j.Name = "job"
	j.Executor = "shell"
	s.propose(&orrerypb.Entry{
		Term: 1,
		Commands: []*orrerypb.Command{{Body: &orrerypb.Command_PutJob{PutJob: &orrerypb.PutJob{
			Job: wire.FromJob(j), Base: &orrerypb.JobBase{}, NextNs: ns(10 * time.Second),
		}}}},
	})
	return s
}

// When the window ends, it is skipped together with older ones, and the next one takes its turn.
func TestUnplacedWaitsForMisfireWindow(t *testing.T) {
	s := waiting(t, job.Job{Schedule: "@manually", Misfire: schedule.MisfireAll, MisfireWindow: time.Minute})
	for _, line := range []string{
		"at 40s",
		"fire job fires=10s,15s,40s next=10h",
		"assign 1",
		"assign 2",
		"assign 3",
		"at 70s",
	} {
		s.run(line)
	}
	if got := s.run("assign 1"); got != "unchanged\n" {
		t.Errorf("at the end of its window: %s", got)
	}
	s.run("at 80s")
	s.run("assign 1")
	const want = "1 job v1 catch_up due 10s closed skipped (unplaced)\n" +
		"2 job v1 catch_up due 15s closed skipped (unplaced)\n" +
		"3 job v1 catch_up due 40s queued ready (unplaced)\n"
	if got := s.run("executions job"); got != want {
		t.Errorf("it has\n%s\nwant\n%s", got, want)
	}
}

// The grace of @after decides how long it waits, not the job's misfire policy or window.
func TestUnplacedWaitsForScheduleGrace(t *testing.T) {
	for _, policy := range []schedule.Misfire{schedule.MisfireOnce, schedule.MisfireSkip} {
		s := waiting(t, job.Job{Schedule: "@after 2026-01-01T00:00:10Z <PT1M", Misfire: policy})
		for _, step := range []struct{ at, want string }{
			{"20s", "1 job v1 catch_up due 10s queued ready (unplaced)\n"},
			{"70s", "1 job v1 catch_up due 10s queued ready (unplaced)\n"},
			{"71s", "1 job v1 catch_up due 10s closed skipped (unplaced)\n"},
		} {
			s.run("at " + step.at)
			if step.at == "20s" {
				s.run("fire job fires=10s")
			}
			s.run("assign 1")
			if got := s.run("executions job"); got != step.want {
				t.Errorf("misfire %v, at %s it has\n%s\nwant\n%s", policy, step.at, got, step.want)
			}
		}
	}
}

// The order of the leader's reports does not matter.
func TestTheLatestOfMissedDueTimesWaits(t *testing.T) {
	s := waiting(t, job.Job{Schedule: "@every 10s"})
	for _, line := range []string{
		"at 30s", "fire job fires=10s next=20s", "fire job fires=20s next=40s", "assign 2", "assign 1",
	} {
		s.run(line)
	}
	const want = "1 job v1 scheduled due 10s closed skipped (unplaced) because of 2\n" +
		"2 job v1 catch_up due 20s queued ready (unplaced)\n"
	if got := s.run("executions job"); got != want {
		t.Errorf("it has\n%s\nwant\n%s", got, want)
	}
}

// A due time reads its blockers up to the first that has a member, and never the queue behind them.
func TestAdmissionDoesNotScanTheQueue(t *testing.T) {
	s := waiting(t, job.Job{Schedule: "@every 10s", Overlap: job.OverlapQueue, QueueLimit: 100})
	for range 50 {
		s.run("run job")
	}
	for _, first := range []string{"it is to get a member", "it has found none"} {
		s.state.data.KV.Update(func(view *kv.Tx) {
			tx := txn.New(&s.state.data, view)
			life.UnplacedBlocker(tx, tx.JobNamed("job"), &txn.Execution{ExecutionRecord: &orrerypb.ExecutionRecord{}})
			if len(tx.Executions) != 1 {
				t.Errorf("while %s, %d executions were read", first, len(tx.Executions))
			}
		})
		s.run("assign 1")
	}
}
