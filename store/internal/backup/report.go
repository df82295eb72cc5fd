package backup

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/internal/snapshotfile"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// report collects the effects of a restore for the operator. Each step adds the executions and bookings that it
// settles. Most other effects are found at the end, by comparing the states: see addDifferences.
type report struct {
	plan      restore.Plan
	missed    map[string]*restore.Missed // the overdue work, by job name
	explained map[subject]bool           // the subjects that a step has added to the plan, which the comparison leaves out
}

func newReport(plan restore.Plan) *report {
	return &report{plan: plan, missed: map[string]*restore.Missed{}, explained: map[subject]bool{}}
}

// addSubject adds an effect on a subject to the plan. The entry replaces the one that comparing the states would yield,
// which could not give the reason.
func (rep *report) addSubject(effect restore.Effect, s subject, reason restore.Reason) {
	rep.plan.Add(restore.Change{Effect: effect, Kind: s.kind, Reason: reason}, s.name)
	rep.explained[s] = true
}

// addExecution adds an effect on an execution to the plan. It reads only the id and the job name of x.
func (rep *report) addExecution(effect restore.Effect, x *orrerypb.ExecutionRecord, reason restore.Reason) {
	change := restore.Change{Effect: effect, Kind: restore.KindExecution, Job: x.JobName, Reason: reason}
	rep.plan.Add(change, strconv.FormatUint(x.Id, 10))
}

// addBooking adds an effect on one booking of a job to the plan.
func (rep *report) addBooking(effect restore.Effect, job, key string, reason restore.Reason) {
	rep.plan.Add(restore.Change{Effect: effect, Kind: restore.KindBooking, Job: job, Reason: reason}, key)
}

// missedOf returns the entry for a job's overdue work, for the caller to update. It creates the entry on first use.
func (rep *report) missedOf(job string) *restore.Missed {
	rep.missed[job] = cmp.Or(rep.missed[job], &restore.Missed{Job: job})
	return rep.missed[job]
}

// missedByJob returns the overdue work of all jobs, sorted by job name.
func (rep *report) missedByJob() []restore.Missed {
	list := make([]restore.Missed, 0, len(rep.missed))
	for _, name := range slices.Sorted(maps.Keys(rep.missed)) {
		list = append(list, *rep.missed[name])
	}
	return list
}

// subject identifies something that the plan can list, such as a job, a calendar or a token. The key spaces declare
// which subject a record belongs to: see [records.Subject].
type subject struct{ kind, name string }

// inventory maps each subject of a state to a hash of its content. No hash is 0, so a lookup that yields 0 means that
// the state lacks the subject.
type inventory map[subject]uint64

// inventoryOf hashes all subjects of a state.
func inventoryOf(s *txn.State, t *kv.Tx) inventory {
	all := inventory{}
	for _, space := range records.All() {
		if space.Restore.Subject == nil {
			continue
		}
		t.Scan(space.Prefix, "", func(key, value string) bool {
			found := space.Restore.Subject(t, key, value)
			if found.Kind != "" {
				all[subject{found.Kind, found.Name}] = snapshotfile.RecordHash("", found.Content) | 1
			}
			return true
		})
	}
	return all
}

// addDifferences adds each subject to the plan in which the restored state differs from the replaced state or from the
// backup, unless a step has already added the subject.
func (rep *report) addDifferences(backup, replaced, restored inventory) {
	changes := map[subject]restore.Change{}
	for _, subjects := range []inventory{backup, replaced, restored} {
		for s := range subjects {
			if change := changeOf(backup[s], replaced[s], restored[s]); change.Effect != "" && !rep.explained[s] {
				change.Kind = s.kind
				changes[s] = change
			}
		}
	}
	byName := func(a, b subject) int { return cmp.Or(cmp.Compare(a.name, b.name), cmp.Compare(a.kind, b.kind)) }
	for _, s := range slices.SortedFunc(maps.Keys(changes), byName) {
		rep.plan.Add(changes[s], s.name)
	}
}

// changeOf returns the effect of the restore on a subject, given the subject's hashes in the three states, with 0 for a
// state that lacks it. It returns the zero Change if all three states have the same content.
func changeOf(backup, replaced, restored uint64) restore.Change {
	switch {
	case restored == 0 && replaced == 0:
		return restore.Change{Effect: restore.Drop, Reason: restore.NotInCluster}
	case restored == 0:
		return restore.Change{Effect: restore.Drop}
	case replaced == 0:
		return restore.Change{Effect: restore.Revive}
	case restored != replaced:
		return restore.Change{Effect: restore.Revert}
	case restored != backup:
		return restore.Change{Effect: restore.Keep}
	}
	return restore.Change{}
}

// reportReenabledJobs adds the jobs to the plan that are disabled in the replaced state but enabled in the backup, and
// so will run again.
func reportReenabledJobs(tx *txn.Tx, w *witnesses, rep *report) {
	for _, uid := range slices.Sorted(maps.Keys(w.replaced.jobs)) {
		if replaced := w.replaced.jobs[uid]; replaced.disabled && !replaced.deleted {
			if j := w.counterpart(tx, replaced); j != nil && !j.Disabled {
				rep.addSubject(restore.Revert, subject{restore.KindJob, j.Name}, restore.Enabled)
			}
		}
	}
}

// reportRenamedJobs adds the jobs to the plan that have another name in the backup. Comparing the states goes by name,
// and would show each as one job that is dropped and one that is revived. So another job that has one of the two names
// is added here too.
func reportRenamedJobs(tx *txn.Tx, w *witnesses, rep *report) {
	restoredNames, isRestoredName := map[string]string{}, map[string]bool{} // the former by the present name
	for _, uid := range slices.Sorted(maps.Keys(w.replaced.jobs)) {
		replaced := w.replaced.jobs[uid]
		if j := w.counterpart(tx, replaced); j != nil && !replaced.deleted && j.Name != replaced.names[0] {
			restoredNames[replaced.names[0]] = j.Name
			isRestoredName[j.Name] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(restoredNames)) {
		present, restored := subject{restore.KindJob, name}, subject{restore.KindJob, restoredNames[name]}
		rename := restore.Change{Effect: restore.Revert, Kind: restore.KindJob, Job: name, Reason: restore.Renamed}
		rep.plan.Add(rename, restored.name)
		if w.replaced.subjects[restored] != 0 && restoredNames[restored.name] == "" {
			rep.addSubject(restore.Drop, restored, "")
		}
		if tx.JobNamed(name) != nil && !isRestoredName[name] {
			rep.addSubject(restore.Revive, present, "")
		}
		rep.explained[present] = true
		rep.explained[restored] = true
	}
}

// reportLostRuns adds the manual runs since the backup to the plan of which only an audit row is left. The restored
// state does not have these executions, and their outcomes are unknown.
func reportLostRuns(w *witnesses, rep *report) {
	for _, row := range restore.UnendedIn(w.evidence) {
		if _, known := w.replaced.executions[row.Execution]; !known || !w.ownBackup {
			lost := &orrerypb.ExecutionRecord{Id: row.Execution, JobName: row.Job}
			rep.addExecution(restore.Drop, lost, restore.Since)
		}
	}
}

// reportLostCalls adds each job that a webhook can start to the plan, as a warning that calls since the backup may be
// lost. Calls leave no audit rows, so the archive shows only the calls whose executions have ended. No warning is
// needed if the replaced state has seen everything.
func reportLostCalls(tx *txn.Tx, w *witnesses, rep *report) {
	if w.sawAll {
		return
	}
	var jobs []string
	for _, uid := range records.AllIDs(tx.KV, records.SecretUsers.Prefix) {
		if j := tx.Job(uid); j != nil && !j.Deleted && len(j.Def.Job.CallSecrets()) > 0 {
			jobs = append(jobs, j.Name)
		}
	}
	slices.Sort(jobs)
	for _, name := range slices.Compact(jobs) {
		rep.plan.Add(restore.Change{Effect: restore.Drop, Kind: restore.KindTrigger, Reason: restore.Since}, name)
	}
}
