package edits

import (
	"cmp"
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/limits"
	"github.com/orrery-scheduler/orrery/store/internal/notes"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/secrets"
	"github.com/orrery-scheduler/orrery/store/internal/starts"
	"github.com/orrery-scheduler/orrery/store/internal/teams"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// checkPut runs the checks of a write that involve no other job: secrets, scope, due times, resources, and the keys
// that a conversion has written. j is the stored job, or nil if the write creates the job.
func checkPut(tx *txn.Tx, j *txn.Job, put *orrerypb.PutJob) *orrerypb.Answer {
	return cmp.Or(
		secrets.CheckAuthor(&tx.Context, put.Secrets),
		checkScope(tx, put),
		checkDueTimes(tx, j, put),
		checkUses(tx, j, put.Job),
		notes.CheckWrite(tx, j, put.Job),
	)
}

// checkScope refuses a job that asks for members, a user or secrets that its scope does not allow, even if an admin
// writes the job.
func checkScope(tx *txn.Tx, put *orrerypb.PutJob) *orrerypb.Answer {
	return apply.Refusal(confinementError(tx, put.Job, put.Secrets, tx.State.Catalog.Scope(facts.ScopeOfJob(put.Job))))
}

// confinementError returns an error if a job, or one of the secrets that it refers to, is not allowed in the job's
// scope. definition is that scope, or nil if the scope is not defined. A secret that is not set yet passes here, and is
// checked when an attempt receives it.
func confinementError(tx *txn.Tx, job *orrerypb.Job, secretNames []string, definition *access.Scope) error {
	for _, name := range secretNames {
		secret := secrets.Load(tx.KV, name)
		if secret != nil && !access.MayUseSecret(facts.ScopeOfJob(job), definition, name, secret.Scope) {
			return check.Invalidf(
				"secret %q is not for this job: expected a secret of the job's scope, or one without a scope that the scope lists in secrets",
				name)
		}
	}
	if definition == nil {
		return nil
	}
	return definition.CheckJob(wire.ToJob(job))
}

// checkDueTimes refuses a write if the due times that the leader has computed for it are outdated, for example because
// a calendar changed before the command was committed. It also refuses calendars that the job may not use. j is nil for
// a new job.
func checkDueTimes(tx *txn.Tx, j *txn.Job, put *orrerypb.PutJob) *orrerypb.Answer {
	if tx.CatalogChanged && (put.KeepsDue || len(defs.CalendarsOf(put.Job.GetDays())) > 0) {
		return answers.OutdatedByRevision()
	}
	if refused := checkCalendars(tx, put.Job.GetDays(), facts.ScopeOfJob(put.Job)); refused != nil || j == nil {
		return refused
	}
	if put.WhilePaused && !tx.Meta.Paused {
		return apply.Outdated("job %q: the scheduler was resumed while the write was computed", j.Name)
	}
	if put.KeepsDue && put.NextNs == facts.NextDue(j.JobState) {
		return nil // a pause holds the job's next due time, which stays undecided
	}
	if put.KeepsDue && put.NextNs == put.Settle.GetNextNs() {
		return starts.CheckDecision(j, put.Settle) // it skips the held due times up to a day that the edit closes
	}
	return starts.CheckSettle(tx, j, put.Settle, put.NextNs, 0)
}

// checkUses refuses a job that uses another scope's resource, or more units of a resource than its capacity. An edit
// passes if it does not raise the amount: a job that uses 4 units can still be edited after the capacity was lowered to
// 2. j is nil for a new job.
func checkUses(tx *txn.Tx, j *txn.Job, next *orrerypb.Job) *orrerypb.Answer {
	for _, name := range slices.Sorted(maps.Keys(next.GetUses())) {
		resource := defs.Current(tx.State.Catalog, defs.RefOf(wire.KindResource, name)).GetNamed()
		if err := attempts.CheckResourceScope(resource, facts.ScopeOfJob(next)); err != nil {
			return apply.Refusal(err)
		}
		n := next.Uses[name]
		capacity, ok := tx.State.Catalog.Capacity(name)
		if ok && n > capacity && (j == nil || n > j.Def.Job.Uses[name]) {
			return apply.Refuse(check.Invalid,
				"uses.%s: %d: the resource has a capacity of %d; use less, or raise that first", name, n, capacity)
		}
	}
	return nil
}

// checkWatches refuses writes after which the cluster would have more watches than [limits.MaxWatches], or a scope more
// than its share of that limit. A watch is a trigger on a folder or on a broker's topic.
func checkWatches(tx *txn.Tx, puts ...*orrerypb.PutJob) *orrerypb.Answer {
	n, added := tx.KV.Count(records.Watches.Prefix), map[string]int64{}
	count := func(job *orrerypb.Job, sign int) {
		if watches := sign * len(catalog.WatchKeys(0, job)); watches != 0 {
			n += watches
			added[facts.ScopeOfJob(job)] += int64(watches)
		}
	}
	for _, put := range puts {
		count(put.Job, 1)
		count(tx.StoredJob(put.Job.GetName()), -1)
	}
	if n > limits.MaxWatches {
		return apply.Refuse(check.Conflict,
			"triggers: the cluster would watch %d folders and topics, and at most %d are accepted",
			n, limits.MaxWatches)
	}
	if len(added) == 0 || !tx.State.Teams().Exist() {
		return nil
	}
	// The count by scope reads the job index, which lacks this entry's earlier commands until they are flushed. In a
	// trial, Flush does nothing.
	tx.Flush()
	has := limits.WatchesByScope(tx.State, tx.KV)
	for _, scope := range slices.Sorted(maps.Keys(added)) {
		f := teams.Fill{Own: has[scope], All: int64(n) - added[scope], Limit: limits.MaxWatches}
		refused := tx.State.Teams().CheckShare(scope, f, added[scope],
			"triggers on folders and topics", "remove one first")
		if refused != nil {
			return refused
		}
	}
	return nil
}

// checkUUIDs refuses writes after which two jobs would have the same UUID, by which pings identify a job that runs
// elsewhere. A job may take over the UUID of a job that the same command deletes or gives another UUID.
func checkUUIDs(tx *txn.Tx, puts []*orrerypb.PutJob, deletes []*orrerypb.DeleteJob) *orrerypb.Answer {
	changes, taken := map[string]bool{}, map[string]bool{}
	for _, put := range puts {
		changes[put.Job.GetName()] = true
	}
	for _, d := range deletes {
		changes[d.Name] = true
	}
	for _, put := range puts {
		uuid := job.Job{Executor: put.Job.GetExecutor(), ExecutorConfig: put.Job.GetExecutorConfig()}.UUIDHash()
		if uuid == "" {
			continue
		}
		uid, has := records.FirstID(tx.KV, records.UUIDs.Of(uuid))
		if taken[uuid] || (has && !changes[tx.Job(uid).Name]) {
			return apply.Refuse(check.Conflict, "job %q: another job has the same uuid: expected a new one, or none",
				put.Job.GetName())
		}
		taken[uuid] = true
	}
	return nil
}

// checkJobQuotas refuses writes that would exceed a scope's quota of jobs or bookings, or the cluster's limit of jobs.
// A job that moves to another scope takes its waiting bookings along. Only the net change counts, so a list can delete
// one job and create another in a scope that is full.
func checkJobQuotas(tx *txn.Tx, puts []*orrerypb.PutJob, deletes []*orrerypb.DeleteJob) *orrerypb.Answer {
	if !tx.State.Teams().Exist() && int64(tx.State.JobCount()+len(puts)) <= tx.State.MaxJobs {
		return nil
	}
	// The net changes: of jobs and bookings by scope, and of jobs in the whole cluster.
	jobs := map[string]int64{}
	bookings := map[string]int64{}
	created := int64(len(puts))
	leave := func(name string) (waiting int64) {
		if j := tx.JobNamed(name); j != nil {
			waiting = int64(j.Bookings)
			created--
			jobs[j.Scope]--
			bookings[j.Scope] -= waiting
		}
		return waiting
	}
	for _, d := range deletes {
		leave(d.Name)
	}
	for _, put := range puts {
		scope, waiting := facts.ScopeOfJob(put.Job), leave(put.Job.GetName())
		jobs[scope]++
		bookings[scope] += waiting
	}
	for _, scope := range slices.Sorted(maps.Keys(jobs)) {
		if refused := tx.CheckQuota(scope, access.QuotaJobs, jobs[scope]); refused != nil {
			return refused
		}
		if refused := tx.CheckQuota(scope, access.QuotaBookings, bookings[scope]); refused != nil {
			return refused
		}
	}
	return limits.CheckJobLimit(tx, created, jobs)
}
