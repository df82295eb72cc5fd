package txn

import (
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/load"
)

// SetCheck replaces the check of a job; nil removes it.
func (tx *Tx) SetCheck(j *Job, check *orrerypb.FinishCheck) {
	if j.Finish != nil {
		tx.Meta.FinishChecks--
		tx.KV.Del(index.CheckTimer(j.JobState).Key)
	}
	j.Finish = check
	tx.SaveJob(j)
	if check == nil {
		return
	}
	tx.Meta.FinishChecks++
	check.N = tx.Index
	timer := index.CheckTimer(j.JobState)
	tx.KV.Put(timer.Key, timer.Value)
	tx.EmitJob(j, &orrerypb.Event{Kind: event.FinishWatched, NextNs: check.AtNs, Date: check.Date})
}

// CheckSoon has the leader check the promises that depend on a job: those for a date, or all if date is 0.
func (tx *Tx) CheckSoon(j *Job, date int32) {
	if tx.Meta.FinishChecks == 0 || j.Deleted {
		return
	}
	for _, uid := range tx.Descendants(j, load.EdgeAny) {
		if last := tx.Job(uid); last.Finish != nil && (date == 0 || date == last.Finish.Date) {
			tx.CheckAt(last, tx.At)
		}
	}
}

func (tx *Tx) CheckAt(j *Job, at int64) {
	was := j.Finish
	tx.SetCheck(j, &orrerypb.FinishCheck{
		AtNs:    at,
		AfterNs: was.AfterNs,
		DueNs:   was.DueNs,
		Date:    was.Date,
		SetNs:   was.SetNs,
	})
}
