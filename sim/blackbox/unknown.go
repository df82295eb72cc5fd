package blackbox

import (
	"cmp"
	"errors"
	"maps"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/internal/reference"
	"github.com/orrery-scheduler/orrery/sim/promise"
)

// What a restored cluster remembers of a run that has ended depends on its history and its archive. So the reference
// has no run for an execution that continues such work: a retry, or the next job of its chain. While one of those is
// open, the reference only recalls the others.

// isUnknown reports whether the reference cannot tell how the work of an execution continues. id may be 0.
func (j *judge) isUnknown(id uint64) bool {
	if r := j.runs[id]; r != nil {
		return r.PredatesRestore && r.Phase == reference.Closed
	}
	return id != 0 && (id <= j.restores.lastID || j.restores.unknown[id])
}

// noteUnknown notes that an execution is open, for which the reference has no run.
func (j *judge) noteUnknown(id uint64) {
	r := j.runs[id]
	maps.DeleteFunc(j.attempts.parts, func(_ uint64, p *reference.Part) bool { return p.Run == r })
	maps.DeleteFunc(j.attempts.lost, func(_ uint64, p *reference.Part) bool { return p.Run == r })
	delete(j.runs, id)
	j.restores.unknown[id] = true
	j.restores.unknownOpen[id] = true
}

// noticeOldWork begins to recall at an entry that continues the work of an unknown execution.
func (j *judge) noticeOldWork(c *promise.Commit) {
	var ids []uint64
	for i, command := range c.Entry.GetCommands() {
		if c.Answers[i].GetCode() == "" {
			ids = append(ids, cmp.Or(command.GetRepair().GetExecution(), command.GetCancel().GetExecution()))
		}
	}
	for _, e := range c.Events {
		ids = append(ids, e.GetRepairs())
		if e.GetKind() == "attempt_resumed" {
			ids = append(ids, e.GetExecution())
		}
	}
	for _, id := range ids {
		if !j.isUnknown(id) {
			continue
		}
		if !j.recall.on {
			j.startRecall()
		}
		for _, r := range j.ref.ForgetChain(j.runs[id]) {
			j.noteUnknown(j.ids[r])
		}
	}
}

// followUnknown reports whether an event is about an unknown execution, and tracks which of those are open.
func (j *judge) followUnknown(e *orrerypb.Event) bool {
	id, job := e.GetExecution(), j.jobs[e.GetUid()]
	switch kind := e.GetKind(); {
	case kind == "attempt_resumed" && j.isUnknown(id):
		j.noteUnknown(id)
	case kind != "execution_created" && kind != "outbox_settled", j.runs[id] != nil, j.restores.unknown[id]:
	case j.isUnknown(e.GetRepairs()), j.isUnknown(e.GetParent()):
		j.noteUnknown(id)
		if key := j.restores.inDoubt[e.GetRepairs()]; key != "" && job != nil {
			j.ref.SettleHeld(job, key, false) // the retry does the work of the booking
		}
	}
	if !j.restores.unknown[id] || e.GetKind() == "outbox_added" {
		return false
	}
	switch e.GetKind() {
	case "outbox_settled":
		j.recall.outbox--
	case "execution_closed", "skipped":
		delete(j.restores.unknownOpen, id)
		if job != nil && j.ref.DependsOnEnds(job) {
			j.stopFor(errors.New("earlier work of a job whose ends decide on other runs"))
		}
	}
	return true
}

// noteStandIns notes the executions that stand for the bookings which an entry holds.
func (j *judge) noteStandIns(c *promise.Commit) {
	for _, e := range c.Events {
		if e.GetKind() == "execution_created" && e.GetName() != "" && j.restores.lastID != 0 {
			j.restores.inDoubt[e.GetExecution()] = e.GetName()
		}
	}
}
