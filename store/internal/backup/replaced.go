package backup

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/archive"
	"github.com/orrery-scheduler/orrery/store/internal/auth"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/fired"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/secrets"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Replaced is what a restore needs to know about the state that the backup replaces. The caller copies its fields into
// a [Raised].
type Replaced struct {
	Counters Counters
	Audit    []*orrerypb.AuditRecord // the audit log, ordered by time
	Pauses   restore.Pauses
	Work     Work
}

// Work is an extract of the state that a backup replaces: what has run there, and the records that may outlast the
// restore. The zero value describes an empty cluster.
type Work struct {
	meta       *orrerypb.StateMeta
	jobs       map[uint64]*replacedJob  // all jobs by uid, including deleted jobs
	executions map[uint64]progress      // how far each execution has come, by id
	closed     []string                 // the encoded records of the closed executions
	open       []openRun                // the open executions, ordered by id
	lastRun    map[string]int64         // the latest due time that has run, by job name
	deleted    []load.Record            // a record of [records.DeletedJobs] for each deleted job that has run
	chained    map[chainLink]bool       // which jobs have an execution in which chain
	trees      map[uint64]*replacedTree // the unfinished chains, by the id of their root execution
	bookedRuns map[bookingID]uint64     // the id of the last execution of each booking that has started
	early      map[string]fired.Spans   // the due times that ran early because the clock was ahead, by job name
	boots      []load.Record            // the boots of machines for which @reboot jobs have been started
	notices    []load.Record            // the notifications that wait to be sent
	told       []load.Record            // the open incidents of receivers
	catalog    *defs.Catalog            // the named definitions, of which pauses and scopes may be kept
	access     auth.Kept                // the tokens, logins and remote workers
	secrets    []*orrerypb.SecretRecord
	callKeys   map[string]bool // by name, whether a secret lets a webhook's caller start a job
	archive    archive.Kept    // the archive's state, and the rows that wait to be written
	subjects   inventory       // hashes of the content, to find what the restore changes

	formerScopes []*orrerypb.FormerScope // the records of deleted scopes
	lastVersion  uint64                  // the highest version number of any job or named definition
}

// replacedJob is a job of the state that a backup replaces.
type replacedJob struct {
	uid        uint64
	names      []string // the job's current name, then its former names that no job has now
	created    int64    // Unix nanoseconds; tells apart jobs that got the same uid in different states
	deleted    bool
	disabled   bool
	decided    int64            // the latest due time that was fired or skipped
	doubtUntil int64            // files and messages from before this time may have run before an earlier restore
	bookings   []load.Record    // the job's encoded bookings; Key is the booking's key, not the storage key
	undone     *undoneWork      // nil if the state does not track the job's undone work yet
	definition string           // the encoded current definition; empty for a deleted job
	timing     *defs.Definition // the current definition if the restore needs the job's schedule, otherwise nil
}

// replacedTree is a chain of the replaced state that is under way, or has an execution to repair.
type replacedTree struct {
	isOpen    bool     // an execution of the chain is open, or about to be created
	forgotten []uint64 // the uids of the jobs whose executions in this chain were trimmed from the history
}

// chainLink identifies a job's place in one chain, by the id of the chain's root execution and the job's uid.
type chainLink struct{ root, uid uint64 }

// openRun is an open execution of the replaced state, with the records that it needs to continue in the restored state.
type openRun struct {
	*orrerypb.ExecutionRecord
	apart      []*orrerypb.SlotRecord // the execution's slots, if they are stored as separate records
	large      string                 // the execution's encoded record in records.LargeFields, or ""
	definition *orrerypb.JobRecord    // the version of the job that the execution runs under
	booking    *orrerypb.Booking      // the booking that the execution runs for, or nil
}

// progress summarizes how far an execution has come. If two states have equal progress for an id, they have the same
// execution, and no attempt has started or ended in between.
type progress struct {
	created int64  // Unix nanoseconds; tells apart executions that got the same id in different states
	steps   uint64 // changes whenever an attempt starts or ends
	closed  bool
}

func progressOf(x *orrerypb.ExecutionRecord, slots []*orrerypb.SlotRecord) progress {
	p := progress{created: restore.FirstCreatedNs(x), closed: x.Outcome != uint32(execution.OutcomeNone)}
	for _, slot := range slots {
		p.steps += 2 * uint64(slot.N)
		if slot.State != uint32(execution.StateRunning) {
			p.steps++
		}
	}
	return p
}

// WorkOf extracts what a restore needs from s, the state that a backup will replace. The result shares the metadata and
// the catalog with s.
func WorkOf(s *txn.State) Work {
	w := Work{meta: s.Meta, catalog: s.Catalog}
	s.KV.View(func(t *kv.Tx) {
		unstarted := w.readExecutions(t)
		w.readJobs(s, t, unstarted)
		w.readTrees(t)
		w.boots = load.Records(t, records.Boots.Prefix)
		w.told = load.Records(t, records.Told.Prefix)
		w.notices = load.Records(t, records.Notifications.Prefix)
		w.access = auth.Keep(t, s.Meta)
		w.secrets = secrets.All(t)
		w.callKeys = callKeysOf(s, t)
		w.archive = archive.Keep(t, s.Meta.Archive)
		w.formerScopes = catalog.LoadFormerScopes(t)
		w.subjects = inventoryOf(s, t)
		w.lastVersion = lastVersion(t)
	})
	return w
}

// readExecutions reads all executions, and notes which due times and which jobs of each chain have run. It returns
// the due times whose executions have not started, by the uid of the job.
func (w *Work) readExecutions(t *kv.Tx) (unstarted map[uint64][]int64) {
	unstarted = map[uint64][]int64{}
	w.executions = map[uint64]progress{}
	w.lastRun = map[string]int64{}
	w.chained = map[chainLink]bool{}
	t.Scan(records.Executions.Prefix, "", func(_, value string) bool {
		x := new(orrerypb.ExecutionRecord)
		records.Decode(value, x)
		slots := x.Slots
		if x.Outcome == uint32(execution.OutcomeNone) {
			run := openRunOf(t, x)
			w.open = append(w.open, run)
			slots = slices.Concat(slots, run.apart)
		} else {
			w.closed = append(w.closed, value)
		}
		w.executions[x.Id] = progressOf(x, slots)
		if restore.RanDueTime(x) {
			w.lastRun[x.JobName] = max(w.lastRun[x.JobName], x.DueNs)
		} else if work.IsForDueTime(x) {
			unstarted[x.Uid] = append(unstarted[x.Uid], x.DueNs)
		}
		if x.Root != x.Id {
			w.chained[chainLink{x.Root, x.Uid}] = true
		}
		return true
	})
	return unstarted
}

// noteFired counts the due times as run that a job has fired after its latest known run, and whose executions have left
// the history. It stops at the first due time in unstarted.
func (w *Work) noteFired(j *orrerypb.JobState, unstarted []int64) {
	until := w.meta.LastAtNs // later ones ran under a fast clock, and say nothing about those in between
	for _, due := range unstarted {
		if due > w.lastRun[j.Name] {
			until = min(until, due-1)
		}
	}
	ran, _ := fired.Spans(j.Fired).Split(until)
	w.lastRun[j.Name] = max(w.lastRun[j.Name], ran.Last())
}

// noteDeleted notes what a deleted job has run whose state still exists. The restore drops that state.
func (w *Work) noteDeleted(j *orrerypb.JobState) {
	if last := w.lastRun[j.Name]; last > 0 {
		key := records.DeletedJobs.Key(w.meta.LastAtNs, j.Uid)
		w.deleted = append(w.deleted, load.Record{Key: key, Value: records.Number(uint64(last))})
	}
}

// lastRunOfDeleted returns the latest due time that each deleted job has run, by uid. A job has several records if a
// restore has brought it back, and it was deleted again.
func (w Work) lastRunOfDeleted() map[uint64]int64 {
	last := map[uint64]int64{}
	for _, record := range w.deleted {
		uid := records.LastNumber(record.Key)
		last[uid] = max(last[uid], int64(records.ParseNumber(record.Value)))
	}
	return last
}

// openRunOf loads the records that belong to an open execution.
func openRunOf(t *kv.Tx, x *orrerypb.ExecutionRecord) openRun {
	run := openRun{ExecutionRecord: x, definition: load.Definition(t, x.Uid, x.JobVersion)}
	if txn.SlotsApart(x) {
		for i := range facts.CountSlots(x) {
			run.apart = append(run.apart, load.Slot(t, x.Id, i))
		}
		run.large, _ = t.Get(records.LargeFields.Key(x.Id))
	}
	if b := load.Booking(t, x.Uid, facts.BookingKeyOf(x)); b.GetExecution() == x.Id {
		run.booking = b
	}
	return run
}

// readJobs reads all jobs and their bookings. It must follow readExecutions.
//
// A backup from before a rename knows a job by its old name, so the due times that have run are also noted under the
// job's former names. A former name that another job has taken is left out.
func (w *Work) readJobs(s *txn.State, t *kv.Tx, unstarted map[uint64][]int64) {
	w.jobs = map[uint64]*replacedJob{}
	w.bookedRuns = map[bookingID]uint64{}
	w.early = map[string]fired.Spans{}
	w.deleted = load.Records(t, records.DeletedJobs.Prefix)
	t.Scan(records.Jobs.Prefix, "", func(_, value string) bool {
		j := new(orrerypb.JobState)
		records.Decode(value, j)
		job := &replacedJob{
			uid: j.Uid, names: []string{j.Name}, created: createdOf(t, j), deleted: j.Deleted,
			disabled: j.Disabled, decided: j.LastDecidedNs, doubtUntil: j.DoubtUntilNs, undone: undoneWorkOf(t, j),
		}
		w.jobs[j.Uid] = job
		w.noteFired(j, unstarted[j.Uid])
		if j.Deleted {
			w.noteDeleted(j)
			return true
		}
		job.definition, _ = t.Get(records.Definitions.Key(j.Uid, j.Version))
		job.timing = definitionIfNeeded(s, t, j)
		for _, former := range j.FormerNames {
			if _, taken := load.UID(t, former.Name); !taken {
				job.names = append(job.names, former.Name)
				w.lastRun[former.Name] = max(w.lastRun[former.Name], w.lastRun[j.Name])
			}
		}
		for _, name := range job.names {
			if len(j.Early) > 0 {
				w.early[name] = j.Early
			}
		}
		return true
	})
	t.Scan(records.Bookings.Prefix, "", func(row, value string) bool {
		uid, key := records.Bookings.Split(row)
		w.jobs[uid].bookings = append(w.jobs[uid].bookings, load.Record{Key: key, Value: value})
		if run := peek.Number(value, field.BookingExecution); run != 0 {
			w.bookedRuns[bookingID{uid, key}] = run
		}
		return true
	})
}

// readTrees reads the unfinished chains. It must follow readExecutions, which finds the jobs that have run in each
// chain.
func (w *Work) readTrees(t *kv.Tx) {
	pending := map[chainLink]bool{} // the jobs that are about to run
	for _, r := range load.Records(t, records.ChainOutbox.Prefix) {
		row := new(orrerypb.OutboxRow)
		records.Decode(r.Value, row)
		pending[chainLink{row.Root, row.Key.Child}] = true
	}
	w.trees = map[uint64]*replacedTree{}
	for _, root := range records.AllIDs(t, records.Trees.Prefix) {
		tree := load.Tree(t, root)
		isKnown := func(uid uint64) bool { return w.chained[chainLink{root, uid}] || pending[chainLink{root, uid}] }
		w.trees[root] = &replacedTree{isOpen: tree.Open > 0, forgotten: slices.DeleteFunc(tree.Decided, isKnown)}
	}
}

// createdOf returns when a job was created, in Unix nanoseconds, or 0 if the job is deleted and its definition is gone.
func createdOf(t *kv.Tx, j *orrerypb.JobState) int64 {
	definition, _ := t.Get(records.Definitions.Key(j.Uid, j.Version))
	return int64(peek.Number(definition, field.RecordCreated))
}

// hasJob reports whether j, a job of the backup, still exists in the replaced state. Two clusters can issue the same
// uid, so the creation times must match too. t reads the backup.
func (w Work) hasJob(t *kv.Tx, j *orrerypb.JobState) bool {
	replaced := w.jobs[j.Uid]
	return replaced != nil && !replaced.deleted && !j.Deleted && replaced.created == createdOf(t, j)
}
