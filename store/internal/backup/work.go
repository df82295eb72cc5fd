package backup

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/access"
	"github.com/orrery-scheduler/orrery/store/internal/archive"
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

// Work records which executions a state has run. The zero value is empty.
type Work struct {
	meta       *orrerypb.StateMeta
	jobs       map[uint64]*replacedJob // by uid, with the deleted ones
	executions map[uint64]progress
	closed     []string                 // the records of those that have ended
	open       []openRun                // by id
	lastRun    map[string]int64         // by job name: the latest due time that has an execution
	chained    map[chainLink]bool       // the jobs that have run within chains
	trees      map[uint64]*replacedTree // by root
	bookedRuns map[bookingID]uint64     // the last run of each booking that has had one
	early      map[string]fired.Spans   // by job name
	starts     []load.Record            // of machines
	notices    []load.Record
	catalog    *defs.Catalog // for its pauses and scopes
	access     access.Kept
	secrets    []*orrerypb.SecretRecord
	callKeys   map[string]bool // the secrets with which callers start jobs
	archive    archive.Kept
	subjects   inventory

	formerScopes []*orrerypb.FormerScope
	lastVersion  uint64 // of any definition
}

// replacedJob is a job of the state that a backup replaces.
type replacedJob struct {
	uid        uint64
	names      []string // its own, and then the former ones that no job has now
	created    int64
	deleted    bool
	disabled   bool
	doubtUntil int64
	bookings   []load.Record    // by their own keys
	undone     *undoneWork      // nil: unknown
	timing     *defs.Definition // see timingOf
}

// replacedTree is a chain of the replaced state that is under way, or has a run to repair.
type replacedTree struct {
	isOpen    bool
	forgotten []uint64 // the uids of the jobs whose runs in it have left the history
}

// chainLink is a job within the chain of a root execution.
type chainLink struct{ root, uid uint64 }

// openRun is an open execution with all that it needs to continue in another state.
type openRun struct {
	*orrerypb.ExecutionRecord
	apart      []*orrerypb.SlotRecord // its slots, if they have records of their own
	large      string                 // its large fields; "": none
	definition *orrerypb.JobRecord
	booking    *orrerypb.Booking // nil: it has none
}

// progress identifies an execution across states, and how far it has come.
type progress struct {
	created int64
	steps   uint64 // differs after each start and end of an attempt
	closed  bool
}

func progressOf(x *orrerypb.ExecutionRecord, slots []*orrerypb.SlotRecord) progress {
	p := progress{created: restore.FirstCreatedNs(x), closed: x.Outcome != uint32(orrery.OutcomeNone)}
	for _, slot := range slots {
		p.steps += 2 * uint64(slot.N)
		if slot.State != uint32(orrery.StateRunning) {
			p.steps++
		}
	}
	return p
}

// WorkOf returns what a backup takes from this state when it replaces it.
func WorkOf(s *txn.State) Work {
	w := Work{meta: s.Meta, catalog: s.Catalog}
	s.KV.View(func(t *kv.Tx) {
		w.readExecutions(t)
		w.readJobs(s, t)
		w.readTrees(t)
		w.starts = load.Records(t, records.Boots.Prefix)
		w.notices = load.Records(t, records.Notifications.Prefix)
		w.access = access.Keep(t, s.Meta)
		w.secrets = secrets.All(t)
		w.callKeys = callKeys(s, t)
		w.archive = archive.Keep(t, s.Meta.Archive)
		w.formerScopes = catalog.LoadFormerScopes(t)
		w.subjects = inventoryOf(s, t)
		w.lastVersion = lastVersion(t)
	})
	return w
}

func (w *Work) readExecutions(t *kv.Tx) {
	w.executions = map[uint64]progress{}
	w.lastRun = map[string]int64{}
	w.chained = map[chainLink]bool{}
	t.Scan(records.Executions.Prefix, "", func(_, value string) bool {
		x := new(orrerypb.ExecutionRecord)
		records.Decode(value, x)
		slots := x.Slots
		if x.Outcome == uint32(orrery.OutcomeNone) {
			run := openRunOf(t, x)
			w.open = append(w.open, run)
			slots = slices.Concat(slots, run.apart)
		} else {
			w.closed = append(w.closed, value)
		}
		w.executions[x.Id] = progressOf(x, slots)
		if restore.RanDueTime(x) {
			w.lastRun[x.JobName] = max(w.lastRun[x.JobName], x.DueNs)
		}
		if x.Root != x.Id {
			w.chained[chainLink{x.Root, x.Uid}] = true
		}
		return true
	})
}

// readTrees needs the executions to be read.
func (w *Work) readTrees(t *kv.Tx) {
	about := map[chainLink]bool{} // the jobs that are about to run
	for _, r := range load.Records(t, records.ChainOutbox.Prefix) {
		row := new(orrerypb.OutboxRow)
		records.Decode(r.Value, row)
		about[chainLink{row.Root, row.Key.Child}] = true
	}
	w.trees = map[uint64]*replacedTree{}
	for _, root := range records.AllIDs(t, records.Trees.Prefix) {
		tree := load.Tree(t, root)
		isKnown := func(uid uint64) bool { return w.chained[chainLink{root, uid}] || about[chainLink{root, uid}] }
		w.trees[root] = &replacedTree{isOpen: tree.Open > 0, forgotten: slices.DeleteFunc(tree.Decided, isKnown)}
	}
}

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

// readJobs also lists what renamed jobs have run under their former names, so that a backup from before does not run it
// again. A name that another job has now stays that job's.
func (w *Work) readJobs(s *txn.State, t *kv.Tx) {
	w.jobs = map[uint64]*replacedJob{}
	w.bookedRuns = map[bookingID]uint64{}
	w.early = map[string]fired.Spans{}
	t.Scan(records.Jobs.Prefix, "", func(_, value string) bool {
		j := new(orrerypb.JobState)
		records.Decode(value, j)
		job := &replacedJob{
			uid: j.Uid, names: []string{j.Name}, created: createdOf(t, j), deleted: j.Deleted,
			disabled: j.Disabled, doubtUntil: j.DoubtUntilNs, undone: undoneWorkOf(t, j),
		}
		w.jobs[j.Uid] = job
		if j.Deleted {
			return true
		}
		job.timing = timingOf(s, t, j)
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

// createdOf returns when a job was created, or 0 if it is deleted and its definition is gone.
func createdOf(t *kv.Tx, j *orrerypb.JobState) int64 {
	definition, _ := t.Get(records.Definitions.Key(j.Uid, j.Version))
	return int64(peek.Number(definition, field.RecordCreated))
}

// isSame reports whether a job of a backup is one that the replaced state still has.
func (w Work) isSame(t *kv.Tx, j *orrerypb.JobState) bool {
	replaced := w.jobs[j.Uid]
	return replaced != nil && !replaced.deleted && !j.Deleted && replaced.created == createdOf(t, j)
}

// lastVersion returns the highest version of any definition.
func lastVersion(t *kv.Tx) (last uint64) {
	for _, prefix := range []string{records.Definitions.Prefix, records.Named.Prefix} {
		t.Scan(prefix, "", func(key, _ string) bool {
			last = max(last, records.LastNumber(key))
			return true
		})
	}
	return last
}
