package auth

import (
	"cmp"
	"fmt"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
)

// copyNotedEvery bounds the audit rows about one key: each server reports a copy, and again when that restarts.
const copyNotedEvery = time.Hour

// admitted returns the worker with a name if it is still a member under that admission, or nil.
func (w Writer) admitted(name string, admission uint64) *orrerypb.WorkerRecord {
	if worker := LoadWorker(w.KV, name); IsMember(worker) && worker.Admission == admission {
		return worker
	}
	return nil
}

// noteWorkers records what the leader has seen.
func (w Writer) noteWorkers(all *orrerypb.SeenWorkers) *orrerypb.Answer {
	w.Author = &orrerypb.Author{Who: "orrery"} // without one, there is no audit row
	answer := apply.Unchanged()
	for _, seen := range all.Workers {
		worker := w.admitted(seen.GetName(), seen.GetAdmission())
		if worker == nil {
			continue
		}
		worker.AwaySinceNs = seen.AwaySinceNs
		worker.Address = seen.Address
		worker.TrustEndsNs = seen.TrustEndsNs
		if seen.Forget && worker.ForgetAfterNs != 0 {
			w.release(worker, placement.ActionForgetWorker)
		} else {
			w.publishWorker(worker, placement.EventWorkerChanged)
		}
		answer = apply.Changed()
	}
	return answer
}

// RedateAbsences moves the start of each absence with a step of the cluster's time, so that it keeps its length.
func (w Writer) RedateAbsences(move func(ns *int64)) {
	for _, worker := range FindWorkers(w.KV, "") {
		if IsMember(worker) && worker.AwaySinceNs != 0 {
			move(&worker.AwaySinceNs)
			w.publishWorker(worker, placement.EventWorkerChanged)
		}
	}
}

func (w Writer) resignWorker(ref *orrerypb.WorkerRef) *orrerypb.Answer {
	worker := w.admitted(ref.Name, ref.Admission)
	if worker == nil {
		return apply.Unchanged()
	}
	if ref.Unsent > 0 && w.Meta.Archive.GetLocation() != nil {
		w.noteUnsent(worker, ref.Unsent)
	}
	return w.release(worker, placement.ActionResignWorker)
}

// unsentKept bounds the workers whose unsent output is recorded: the list is stored with every entry.
const unsentKept = 10

// noteUnsent records output that is lost with a worker. The worker's own record ends when its name is used again.
func (w Writer) noteUnsent(worker *orrerypb.WorkerRecord, attempts uint32) {
	a := w.Meta.Archive
	a.Unsent = append(a.Unsent[max(0, len(a.Unsent)+1-unsentKept):], &orrerypb.UnsentOutput{
		Member: worker.Name, Admission: worker.Admission, Scope: worker.Scope, Attempts: attempts, AtNs: w.At,
	})
}

func (w Writer) release(worker *orrerypb.WorkerRecord, action string) *orrerypb.Answer {
	worker.Released = true
	return w.voidKey(worker, action)
}

// changeWorker writes no audit row for a drain, which the API records as for any member.
func (w Writer) changeWorker(change *orrerypb.ChangeWorker) *orrerypb.Answer {
	worker := LoadWorker(w.KV, change.Name)
	if !IsMember(worker) {
		return apply.Refuse(check.NotFound, "no remote worker %q", change.Name)
	}
	if change.AwayUpToNs != nil {
		upTo := time.Duration(*change.AwayUpToNs)
		if err := placement.CheckAbsence("up_to", upTo); err != nil {
			return apply.Refusal(err)
		}
		worker.AwayUpToNs = int64(upTo)
		about := fmt.Sprintf("%s: up to %v", worker.Name, upTo)
		w.Log.Add(&orrerypb.AuditRecord{Action: placement.ActionExpectAbsence, About: about, Scope: worker.Scope})
	}
	if change.Drained != nil {
		worker.Drained = *change.Drained
	}
	return w.publishWorker(worker, placement.EventWorkerChanged)
}

func (w Writer) noteCopy(report *orrerypb.WorkerCopy) *orrerypb.Answer {
	worker := w.admitted(report.Name, report.Admission)
	if worker == nil || (worker.Copy != nil && time.Duration(w.At-worker.Copy.AtNs).Abs() < copyNotedEvery) {
		return apply.Unchanged()
	}
	const unknown = "an unknown address"
	worker.Copy = &orrerypb.WorkerCopy{
		AtNs:         w.At,
		Address:      cmp.Or(report.Address, worker.Address),
		OtherAddress: report.OtherAddress,
	}
	about := fmt.Sprintf("%s: from %s and from %s",
		worker.Name, cmp.Or(worker.Copy.Address, unknown), cmp.Or(report.OtherAddress, unknown))
	w.Log.Add(&orrerypb.AuditRecord{Action: placement.ActionCopiedKey, About: about, Scope: worker.Scope})
	return w.publishWorker(worker, placement.EventWorkerChanged)
}
