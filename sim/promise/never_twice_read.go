package promise

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// An errand is a key, a file or a message that asks for one run of a job. It is the same in all epochs and clusters.
// The log only says which executions were made for it; the processes say whether it ran.
type errand struct {
	errandID
	text     string              // names it in evidence
	key      string              // of its latest booking
	file     int                 // its position in the history, if it is one
	offered  bool                // its job must take this file or message by the end
	values   []map[string]string // of its bookings
	runs     []*errandRun
	accepted time.Duration // when a client last asked with success, or the file or message last came; 0: never

	// When the log had these.
	booked, released, withdrawn []time.Duration

	withdrawnNs []int64 // the stamps of withdrawn
}

// errandID has a key of a client or a message, or the position of a file with the member if each runs its own.
type errandID struct{ job, kind, name string }

// The kinds of errands.
const (
	ofKey     = "key"
	ofFile    = "file"
	ofMessage = "message"
)

// errandRun is an execution of an errand.
type errandRun struct {
	id        uint64
	uid       uint64
	created   time.Duration
	closed    time.Duration // first; 0: never
	processes []*Process
}

// jobKey is the key of a booking with the name of its job.
type jobKey struct{ job, key string }

// errands is what all logs and processes of a history say about errands.
type errands struct {
	*checker
	all        []*errand
	byID       map[errandID]*errand
	byKey      map[jobKey]*errand
	runs       map[uint64][]*errandRun    // by execution: a new cluster may use an id again
	everywhere map[string]bool            // by job
	renamed    map[string]bool            // the old and the new names
	written    map[string]time.Duration   // when each job was last written
	deleted    map[string][]time.Duration // by job
}

func readErrands(t *checker) *errands {
	e := &errands{
		checker: t, byID: map[errandID]*errand{}, byKey: map[jobKey]*errand{}, runs: map[uint64][]*errandRun{},
		everywhere: map[string]bool{}, written: map[string]time.Duration{}, deleted: map[string][]time.Duration{},
		renamed: map[string]bool{},
	}
	breaks := t.Breaks
	for i := range t.Commits {
		for ; len(breaks) > 0 && breaks[0].firstCommit() <= i; breaks = breaks[1:] {
			for _, view := range breaks[0].opening.Jobs {
				e.put(&orrerypb.PutJob{Job: view.GetRecord().GetJob()})
			}
		}
		if c := &t.Commits[i]; admitted(c) {
			e.readCommit(c)
		}
	}
	for i := range t.Processes {
		p := &t.Processes[i]
		if run := e.runAt(uint64(p.Attempt.Execution), p.Started); run != nil && run.uid == uint64(p.UID) {
			run.processes = append(run.processes, p)
		}
	}
	for _, r := range t.Requests {
		answer := r.Response.GetAnswer()
		x := e.byKey[jobKey{r.Request.GetBook().GetName(), answer.GetKey()}]
		if x != nil && r.Response != nil && answer.GetCode() == "" {
			x.accepted = max(x.accepted, r.Sent)
		}
	}
	return e
}

// runAt returns the latest execution with an id that existed at a time, or nil.
func (e *errands) runAt(id uint64, at time.Duration) *errandRun {
	for _, run := range slices.Backward(e.runs[id]) {
		if run.created <= at {
			return run
		}
	}
	return nil
}

func (e *errands) readCommit(c *Commit) {
	booked, releases := map[jobKey]bool{}, map[string]bool{}
	for i, command := range c.Entry.GetCommands() {
		switch request := command.GetBook().GetRequest(); {
		case !effective(c, i):
		case request != nil:
			key := jobKey{request.GetName(), c.Answers[i].GetKey()}
			booked[key] = true
			e.enter(request, key, c.At)
		case command.GetSettleHeld().GetRun():
			releases[command.GetSettleHeld().GetJob()] = true
		case command.GetRenameJob() != nil:
			e.renamed[command.GetRenameJob().GetJob()] = true
			e.renamed[command.GetRenameJob().GetTo()] = true
		case command.GetPutJob() != nil:
			e.put(command.GetPutJob())
		default:
			e.put(command.GetWriteJobs().GetPuts()...)
		}
	}
	for _, event := range c.Events {
		key := jobKey{event.GetJob(), event.GetName()}
		switch x, kind := e.byKey[key], event.GetKind(); {
		case kind == store.EventJobPut, kind == store.EventJobEnabled, kind == store.EventJobDisabled:
			e.written[key.job] = c.At
		case kind == store.EventJobDeleted:
			e.written[key.job] = c.At
			e.deleted[key.job] = append(e.deleted[key.job], c.At)
		case kind == store.EventExecutionClosed, kind == store.EventSkipped:
			isGuess := execution.Reason(
				event.GetReason(),
			) == execution.ReasonRestored // its booking is still to be settled
			if run := e.runAt(event.GetExecution(), c.At); run != nil && !isGuess {
				run.closed = cmp.Or(run.closed, c.At)
			}
		case x == nil:
		case kind == store.EventBooked && !booked[key] && execution.Reason(event.GetReason()) == execution.ReasonRestored:
			// The archive has brought it back, and nobody has asked again.
		case kind == store.EventBooked && releases[key.job] && !booked[key]:
			x.released = append(x.released, c.At)
		case kind == store.EventBooked:
			x.booked = append(x.booked, c.At)
		case kind == store.EventBookingCancelled:
			x.withdrawn = append(x.withdrawn, c.At)
			x.withdrawnNs = append(x.withdrawnNs, event.GetAtNs())
		case kind == store.EventExecutionCreated && execution.CauseKind(event.GetCause()) == execution.CauseBooking:
			run := &errandRun{id: event.GetExecution(), uid: event.GetUid(), created: c.At}
			x.runs = append(x.runs, run)
			e.runs[run.id] = append(e.runs[run.id], run)
		}
	}
}

func (e *errands) put(puts ...*orrerypb.PutJob) {
	for _, put := range puts {
		def := wire.ToJob(put.GetJob())
		e.everywhere[def.Name] = def.Placement(e.Config).Targets == placement.TargetsAll
	}
}

// enter notes which errand a key stands for. A file is known by what lay in the folder, whatever its key.
func (e *errands) enter(r *orrerypb.BookRequest, key jobKey, at time.Duration) {
	var x *errand
	file, scanned := -1, at
	if r.GetArrivedNs() != 0 { // the file may have been replaced since its scan
		scanned = e.wall(r.GetArrivedNs())
	}
	for i, f := range e.Files {
		isComplete := 0 <= f.Complete && f.Complete <= scanned
		if f.Path == r.GetSource() && f.Size == r.GetSize() && slices.Contains(f.Members, r.GetMember()) && isComplete {
			file = i
		}
	}
	switch {
	case file >= 0:
		x = e.fileErrand(key.job, file, r.GetMember())
	case r.GetSource() != "":
		x = e.messageErrand(key.job, key.key)
	default:
		x = e.errandOf(errandID{key.job, ofKey, key.key}, "the key "+strconv.Quote(key.key))
	}
	if x.kind != ofKey {
		x.accepted = at
	}
	x.key = key.key
	x.values = append(x.values, r.GetValues().GetPlain())
	e.byKey[key] = x
}

func (e *errands) fileErrand(job string, file int, member string) *errand {
	name, text := strconv.Itoa(file), "the file "+e.Files[file].Path
	if e.everywhere[job] {
		name += " " + member
		text += " on " + member
	}
	x := e.errandOf(errandID{job, ofFile, name}, text)
	x.file = file
	return x
}

func (e *errands) messageErrand(job, key string) *errand {
	return e.errandOf(errandID{job, ofMessage, key}, "the message "+key)
}

func (e *errands) errandOf(id errandID, text string) *errand {
	if e.byID[id] == nil {
		e.byID[id] = &errand{errandID: id, text: text + " of " + id.job}
		e.all = append(e.all, e.byID[id])
	}
	return e.byID[id]
}

// started returns the executions of an errand that have had processes, by their first.
func (x *errand) started() []*errandRun {
	runs := slices.DeleteFunc(slices.Clone(x.runs), func(r *errandRun) bool { return r.processes == nil })
	slices.SortStableFunc(runs, func(a, b *errandRun) int { return cmp.Compare(a.began(), b.began()) })
	return runs
}

func (r *errandRun) began() time.Duration { return r.processes[0].Started }

// anyBetween reports whether one of some times is within a period, its ends included.
func anyBetween(times []time.Duration, from, to time.Duration) bool {
	return slices.ContainsFunc(times, func(at time.Duration) bool { return from <= at && at <= to })
}
