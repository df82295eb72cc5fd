// Package output finds the output of an attempt, to read, follow or search it. It uses the first of these that has it:
//
//  1. the spool of the member that ran the attempt: this member, another one, or a remote worker;
//  2. the archive, if that member cannot be reached or has deleted the output;
//  3. the state, which has the end of an output or all of a short one, but neither streams nor times.
//
// The connection to a remote worker may be slow, so a long output that the archive has in full is read from there.
//
// A caller that may read an execution may read its output. If an output is incomplete, the caller learns why. Errors
// have the codes of package check: NotFound if the output is gone, and Unavailable if a later request may get it.
package output

import (
	"cmp"
	"context"
	"strconv"
	"sync/atomic"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/offload"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/runs"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Member is the member that was asked for an output.
type Member interface {
	Self() gateway.Self

	// Members returns all members, including remote workers and those that have left.
	Members() []api.Member

	// Spool returns the output of the attempts that ran on this member.
	Spool() Spool
}

// Spool is [spool.Spool]. Its error is NotFound if it lacks the attempt.
type Spool interface {
	Follow(
		ctx context.Context, a execution.AttemptID, stream spool.Stream, offset int64, each func(spool.Record) error,
	) (spool.End, error)
	Tail(a execution.AttemptID, stream spool.Stream, n int) ([]byte, error)
	Text(a execution.AttemptID, stream spool.Stream) (*spool.Text, error)
	CreatedNs(a execution.AttemptID) int64
}

// Peers reads the spools of other members. For a remote worker, the error is [ErrRemoved] or [Attempt.Unavailable].
type Peers interface {
	// TailOnMember returns the last n bytes of an execution's latest attempt. It ends after a few seconds.
	TailOnMember(c *gateway.Client, x *api.Execution, n int) ([]byte, error)

	// TailOnWorker is TailOnMember for a remote worker.
	TailOnWorker(ctx context.Context, a Attempt, n int) ([]byte, error)

	// FollowOnWorker is [spool.Spool.Follow] on a remote worker.
	FollowOnWorker(
		ctx context.Context, a Attempt, stream spool.Stream, offset int64, each func(spool.Record) error,
	) (spool.End, error)
}

// Reader reads outputs for the callers of one member. It is safe for concurrent use.
type Reader struct {
	member  Member
	self    string // its name
	peers   Peers
	archive *offload.Reader
	finder  runs.Finder

	archiveFailed atomic.Int64 // when [Reader.wholeCopy] last found the archive away, in Unix nanoseconds
}

// NewReader returns the reader of a member. If archived is nil, it does not use the archive.
func NewReader(m Member, peers Peers, archived *offload.Reader) *Reader {
	return &Reader{member: m, self: m.Self().Name, peers: peers, archive: archived}
}

// Part is what has attempts in an execution: one of its members or items.
type Part struct {
	Execution *orrerypb.ExecutionRecord
	Slot      int

	unrecorded error // says that no record has the part; nil: Execution has
	lostID     bool  // see [gateway.Client.HasLostID]
	mayShareID bool  // see [gateway.Client.MayShareID]
}

// Find returns the part of a job's execution that id names. The error is as for [runs.Find], or Invalid if the
// execution has several items and id names none of them. attempt is as in [Query].
//
// Of an execution without a record, the archive may still have output. So NotFound may only come when it is read.
func (r *Reader) Find(c *gateway.Client, job, id, attempt string) (Part, error) {
	n, _ := strconv.Atoi(attempt) // it is checked later
	record, slot, err := r.finder.Find(c, job, id, n)
	if check.CodeOf(err) == check.NotFound {
		return findUnrecorded(c, job, id, err)
	} else if err != nil {
		return Part{}, err
	}
	if runs.NamesPart(id) && slot >= len(record.GetSlots()) && api.RowAt(record, slot) != nil {
		x := api.AllItems(record)[slot]
		return Part{}, check.Errorf(check.NotFound, "%s did not run in execution %d; its last execution: %s",
			api.ShortItem(x.Item), x.Group, cmp.Or(x.Earlier, "none"))
	}
	if n := len(record.GetSlots()); n > 1 && api.HasItems(record) && !runs.NamesPart(id) {
		return Part{}, check.Invalidf(
			"execution %d has %d items, each with its own output: expected one of %[1]d.0 to %[1]d.%[3]d",
			record.GetId(), n, n-1)
	}
	return Part{Execution: record, Slot: slot}.checkID(c)
}

// Attempt is an attempt with its record.
type Attempt struct {
	ID     execution.AttemptID
	Record *orrerypb.AttemptRecord // nil: there is no such attempt, or the state no longer has it

	// CreatedNs is the first stamp of its execution; 0: that has no record.
	CreatedNs int64

	inArchive bool     // only the archive knows it
	notes     []string // what the caller must know about where its output is from
}

// Unavailable returns the error for a remote worker that cannot provide the attempt's output now.
func (a Attempt) Unavailable(cause error) error {
	return check.Errorf(check.Unavailable, "the output is on %s, which cannot provide it: %v",
		a.Record.GetMember(), cause)
}

func (a Attempt) hasEnded() bool { return a.Record.GetEndedNs() > 0 }

// attempt returns the attempt with a number as the caller wrote it, or the latest for "". The result has no record if
// the part was skipped or is waiting. With the error NotFound, it has only its id.
func (p Part) attempt(number string) (Attempt, error) {
	id := execution.AttemptID{Execution: execution.ID(p.Execution.GetId()), Slot: p.Slot}
	if p.Slot >= len(p.Execution.GetSlots()) {
		return Attempt{ID: id}, nil
	}
	slot := p.Execution.GetSlots()[p.Slot]
	latest := int(slot.GetN())
	id.N = latest
	if number != "" {
		n, err := strconv.Atoi(number)
		if err != nil || n < 0 || n > latest {
			return Attempt{}, check.Invalidf("attempt %q: expected a number from 0 to %d", number, latest)
		}
		id.N = n
	}
	if id.N == 0 {
		return Attempt{ID: id}, nil
	}
	a := attemptIn(p.Execution, id)
	if a.Record == nil {
		return a, check.Errorf(check.NotFound,
			"attempt %d is no longer kept: only attempts %d to %d are available",
			id.N, slot.GetAttempts()[0].GetN(), latest)
	}
	return a, nil
}

// attemptIn looks an attempt up in its execution, which has the records of only the latest ones.
func attemptIn(execution *orrerypb.ExecutionRecord, id execution.AttemptID) Attempt {
	for _, record := range execution.GetSlots()[id.Slot].GetAttempts() {
		if int(record.GetN()) == id.N {
			return Attempt{ID: id, Record: record, CreatedNs: restore.FirstCreatedNs(execution)}
		}
	}
	return Attempt{ID: id}
}
