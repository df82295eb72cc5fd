package txn

import (
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// HoldDueTime hides a job from the Scheduler until a pause ends or changes. If pause is "", it releases the job.
func (tx *Tx) HoldDueTime(j *Job, pause string, until int64) {
	if j.PausedBy != "" {
		tx.SetUser(defs.RefOf(wire.KindPause, j.PausedBy), j.Uid, false)
	}
	j.PausedBy = pause
	j.PausedUntilNs = until
	if pause != "" {
		tx.SetUser(defs.RefOf(wire.KindPause, pause), j.Uid, true)
		tx.EmitJob(j, &orrerypb.Event{Kind: event.JobHeld, Name: pause, DueNs: j.NextNs, NextNs: until})
	}
}

// SetUser adds a job to the index of a definition, or removes it.
func (tx *Tx) SetUser(ref string, uid uint64, uses bool) {
	n := load.CountUsers(tx.KV, ref)
	if uses {
		tx.KV.Put(records.Users.Key(ref, uid), "")
		n++
	} else {
		tx.KV.Del(records.Users.Key(ref, uid))
		n--
	}
	if n == 0 {
		tx.KV.Del(records.UserCounts.Key(ref))
	} else {
		tx.KV.Put(records.UserCounts.Key(ref), records.Number(n))
	}
}
