package store

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// withHourlyJob returns a state with the job hourly, which is first due after an hour and catches up on all due times.
func withHourlyJob(t *testing.T, history int64) *script {
	s := scripted(t)
	job := &orrerypb.Job{
		Name: "hourly", Schedule: "0 0 * * * *", Executor: "shell", Misfire: uint32(schedule.MisfireAll), History: history,
	}
	s.send(nil, &orrerypb.Command{Body: &orrerypb.Command_PutJob{PutJob: &orrerypb.PutJob{
		Job: job, Base: &orrerypb.JobBase{}, NextNs: ns(time.Hour),
	}}})
	return s
}

func TestARestoreRepeatsNoDueTimeOfADeletedJob(t *testing.T) {
	for name, test := range map[string]struct {
		history int64
		then    []string
	}{
		"with its history":         {0, []string{"done 2 ok", "delete hourly"}},
		"without a history":        {job.NoHistory, []string{"done 2 ok", "delete hourly"}},
		"whose history is cleared": {0, []string{"done 2 ok", "clear hourly", "delete hourly"}},
		"whose history has aged":   {0, []string{"done 2 ok", "delete hourly", "at 3h", "forget before=3h"}},
		"that ends afterwards":     {job.NoHistory, []string{"delete hourly", "done 2 ok"}},
		"that was disabled first":  {job.NoHistory, []string{"done 2 ok", "disable hourly", "at 3h10m", "delete hourly"}},
		"that still runs by hand": {
			job.NoHistory, []string{"done 2 ok", "run hourly", "assign 3 on=m1", "delete hourly"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := withHourlyJob(t, test.history)
			r := backUp(t, s)
			s.do(t, "at 1h", "fire hourly fires=1h next=2h on=m1", "done 1 ok", "at 2h", "fire hourly fires=2h next=3h on=m1")
			s.do(t, test.then...)
			r.at = 210 * time.Minute
			r.runMissed = true
			for _, which := range []string{"first", "second"} {
				s, _ = r.into("OLD", s)
				if work := ahead(s.state); !slices.Contains(work, "hourly from 03:00") {
					t.Errorf("after the %s restore it runs %q, want only the due time that has not run", which, work)
				}
			}
		})
	}
}

func TestOnlyTheLatestDeletedJobsAreRemembered(t *testing.T) {
	s := withHourlyJob(t, job.NoHistory)
	s.within(func(tx *txn.Tx) {
		for i := range uint64(txn.DeletedJobsKept) {
			tx.KV.Put(records.DeletedJobs.Key(ns(0), 100+i), records.Number(1))
		}
	})
	s.do(t, "at 1h", "fire hourly fires=1h next=2h on=m1", "done 1 ok", "delete hourly")
	rows := rowsIn(s, records.DeletedJobs.Space)
	got := fmt.Sprint(len(rows), records.LastNumber(rows[0].Key), records.LastNumber(rows[len(rows)-1].Key))
	if want := fmt.Sprint(txn.DeletedJobsKept, 101, 1); got != want {
		t.Errorf("the count, the first and the last uid are %s, want %s", got, want)
	}
}
