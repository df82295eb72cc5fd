package store

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/access"
	"github.com/orrery-scheduler/orrery/store/internal/archive"
	"github.com/orrery-scheduler/orrery/store/internal/fired"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/secrets"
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
	starts     []record                 // of machines
	notices    []record
	catalog    *Catalog // for its pauses and scopes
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
	bookings   []record    // by their own keys
	undone     *undoneWork // nil: unknown
	timing     *Definition // see State.timingOf
}

// replacedTree is a chain of the replaced state that is under way, or has a run to repair.
type replacedTree struct {
	isOpen    bool
	forgotten []uint64 // the uids of the jobs whose runs in it have left the history
}

// record is a key with its encoded value.
type record struct{ key, value string }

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

// work returns what a backup takes from this state when it replaces it.
func (s *State) work() Work {
	w := Work{meta: s.meta, catalog: s.catalog}
	s.kv.View(func(t *tx) {
		w.readExecutions(t)
		w.readJobs(s, t)
		w.readTrees(t)
		w.starts = recordsOf(t, records.Boots.Prefix)
		w.notices = recordsOf(t, records.Notifications.Prefix)
		w.access = access.Keep(t, s.meta)
		w.secrets = secrets.All(t)
		w.callKeys = s.callKeys(t)
		w.archive = archive.Keep(t, s.meta.Archive)
		w.formerScopes = loadFormerScopes(t)
		w.subjects = s.inventoryOf(t)
		w.lastVersion = lastVersion(t)
	})
	return w
}

func recordsOf(t *tx, prefix string) (all []record) {
	t.Scan(prefix, "", func(key, value string) bool {
		all = append(all, record{key, value})
		return true
	})
	return all
}

func (w *Work) readExecutions(t *tx) {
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
func (w *Work) readTrees(t *tx) {
	about := map[chainLink]bool{} // the jobs that are about to run
	for _, r := range recordsOf(t, records.ChainOutbox.Prefix) {
		row := new(orrerypb.OutboxRow)
		records.Decode(r.value, row)
		about[chainLink{row.Root, row.Key.Child}] = true
	}
	w.trees = map[uint64]*replacedTree{}
	for _, root := range records.AllIDs(t, records.Trees.Prefix) {
		tree := loadTree(t, root)
		isKnown := func(uid uint64) bool { return w.chained[chainLink{root, uid}] || about[chainLink{root, uid}] }
		w.trees[root] = &replacedTree{isOpen: tree.Open > 0, forgotten: slices.DeleteFunc(tree.Decided, isKnown)}
	}
}

func openRunOf(t *tx, x *orrerypb.ExecutionRecord) openRun {
	run := openRun{ExecutionRecord: x, definition: loadDefinition(t, x.Uid, x.JobVersion)}
	if slotsApart(x) {
		for i := range countSlots(x) {
			run.apart = append(run.apart, loadSlot(t, x.Id, i))
		}
		run.large, _ = t.Get(records.LargeFields.Key(x.Id))
	}
	if b := loadBooking(t, x.Uid, BookingKeyOf(x)); b.GetExecution() == x.Id {
		run.booking = b
	}
	return run
}

// readJobs also lists what renamed jobs have run under their former names, so that a backup from before does not run it
// again. A name that another job has now stays that job's.
func (w *Work) readJobs(s *State, t *tx) {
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
		job.timing = s.timingOf(t, j)
		for _, former := range j.FormerNames {
			if _, taken := lookupName(t, former.Name); !taken {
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
		w.jobs[uid].bookings = append(w.jobs[uid].bookings, record{key, value})
		if run := peek.Number(value, bookingExecution); run != 0 {
			w.bookedRuns[bookingID{uid, key}] = run
		}
		return true
	})
}

// createdOf returns when a job was created, or 0 if it is deleted and its definition is gone.
func createdOf(t *tx, j *orrerypb.JobState) int64 {
	definition, _ := t.Get(records.Definitions.Key(j.Uid, j.Version))
	return int64(peek.Number(definition, recordCreated))
}

// isSame reports whether a job of a backup is one that the replaced state still has.
func (w Work) isSame(t *tx, j *orrerypb.JobState) bool {
	replaced := w.jobs[j.Uid]
	return replaced != nil && !replaced.deleted && !j.Deleted && replaced.created == createdOf(t, j)
}

// lastVersion returns the highest version of any definition.
func lastVersion(t *tx) (last uint64) {
	for _, prefix := range []string{records.Definitions.Prefix, records.Named.Prefix} {
		t.Scan(prefix, "", func(key, _ string) bool {
			last = max(last, records.LastNumber(key))
			return true
		})
	}
	return last
}
