package output

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/offload"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/restore"
	wire "github.com/orrery-scheduler/orrery/proto"
)

// How often the state is read again. A part may wait for hours, while an attempt's end reaches the
// state in milliseconds.
const (
	assignmentPollInterval = 200 * time.Millisecond
	endPollInterval        = 50 * time.Millisecond
)

// ErrEndless says that a remote worker has sent more than the output of any attempt. No retry helps.
var ErrEndless = check.Errorf(check.Conflict,
	"the output is cut off: its remote worker has sent more than %d MiB, "+
		"which is more than an agent keeps for one attempt",
	spool.MaxFile>>20)

// Events sends a followed output to the caller. An error of Output or End means that the caller is gone.
type Events interface {
	// Begin starts the response before a wait. It may be called repeatedly, or not at all.
	Begin()

	// Output sends a piece of output. next is the text of the [Position] after it, or "" if it has none.
	Output(next string, e api.OutputEvent) error

	// End sends the last event.
	End(api.EndEvent) error

	// RelayMember passes on another member's events for the request. If the error is Unavailable, none was sent.
	RelayMember(name string) error
}

// Follow sends the output of an attempt from a position until the attempt ends. If the part is waiting, it first waits
// for an attempt. If the output is incomplete, the last event says why.
//
// The archive and the state are only used once the attempt has ended. Before that, an unreachable member is an error
// with the code Unavailable, and the caller should try again. Other errors are as for [Reader.Read].
func (r *Reader) Follow(c *gateway.Client, p Part, q Query, from Position, to Events) error {
	if !p.isAssigned() {
		to.Begin()
		if err := p.awaitAssignment(c); err != nil {
			return err
		}
	}
	a, err := r.attempt(c, p, q.Attempt)
	if err != nil {
		return err
	}
	f := &follower{reader: r, client: c, to: to, stream: q.Stream, from: from, part: p, attempt: a, notes: a.notes}
	if copied := r.wholeCopy(c, p, a, 0); copied != nil {
		f.endFromCopy(copied)
		return nil
	}
	switch r.sourceOf(c.Context(), p, a) {
	case noAttempt:
		f.end(api.EndEvent{})
	case stateOnly:
		f.endFromState(ErrRemoved)
	case archiveOnly:
		f.endFromArchive(ErrRemoved)
	case remoteWorker:
		return f.followWorker()
	case otherMember:
		return f.followMember()
	case ownSpool:
		return f.followOwnSpool()
	}
	return nil
}

// isAssigned reports whether the part has an attempt, or will never have one. An execution that runs outside the
// cluster counts only once it is closed, since its output arrives with its end.
func (p Part) isAssigned() bool {
	if execution.State(p.Execution.GetState()) == execution.StateClosed {
		return true
	}
	slots := p.Execution.GetSlots()
	return p.Slot < len(slots) && len(slots[p.Slot].GetAttempts()) > 0 && !p.Execution.GetElsewhere()
}

// awaitAssignment reads the execution again until the part is assigned.
func (p *Part) awaitAssignment(c *gateway.Client) error {
	for !p.isAssigned() {
		if err := c.Sleep(assignmentPollInterval); err != nil {
			return err
		}
		execution, err := c.PeekExecution(p.Execution.GetId())
		if err != nil {
			return err
		}
		p.Execution = execution
	}
	return nil
}

// follower follows one attempt for one caller.
type follower struct {
	reader *Reader
	client *gateway.Client
	to     Events
	stream spool.Stream
	from   Position
	notes  []string // for the last event

	part    Part // as last read from the state, like attempt
	attempt Attempt
}

// readRecords is [spool.Spool.Follow] for the follower's attempt and stream.
type readRecords func(ctx context.Context, offset int64, each func(spool.Record) error) (spool.End, error)

func (f *follower) followOwnSpool() error {
	for a := f.attempt; f.reader.hasLeftover(a); {
		f.to.Begin()
		if err := f.client.Sleep(endPollInterval); err != nil {
			return err
		}
		execution, err := f.client.PeekExecution(uint64(a.ID.Execution))
		if check.CodeOf(err) == check.NotFound { // it has ended
			break
		} else if err != nil {
			return err
		}
		a = attemptIn(execution, a.ID)
	}
	files := f.reader.member.Spool()
	return f.follow(func(ctx context.Context, offset int64, each func(spool.Record) error) (spool.End, error) {
		if IsOfOther(files, f.attempt.ID, f.attempt.CreatedNs) { // the attempt has ended without replacing it
			return spool.End{Next: offset}, ErrRemoved
		}
		return files.Follow(ctx, f.attempt.ID, f.stream, offset, each)
	})
}

func (f *follower) followMember() error {
	err := f.to.RelayMember(f.attempt.Record.GetMember())
	if check.CodeOf(err) != check.Unavailable || !f.attempt.hasEnded() {
		return err
	}
	f.endFromArchive(f.reader.explainUnreachable(f.attempt, err))
	return nil
}

// followWorker falls back only if the worker has sent nothing: otherwise the caller would get that output twice.
func (f *follower) followWorker() error {
	a := f.attempt
	var received int64 // as a spool would store it
	err := f.follow(func(ctx context.Context, offset int64, each func(spool.Record) error) (spool.End, error) {
		if err := f.reader.checkWorker(a); err != nil {
			return spool.End{Next: offset}, err
		}
		return f.reader.peers.FollowOnWorker(ctx, a, f.stream, offset, func(record spool.Record) error {
			received = record.From(received).Next
			if received > spool.MaxFile {
				return ErrEndless
			}
			return each(record)
		})
	})
	if received > spool.MaxFile {
		return ErrEndless
	}
	if err == nil || received > 0 || !a.hasEnded() {
		return err
	}
	f.endFromArchive(err)
	return nil
}

// follow sends the records of a spool until the state shows that the attempt has ended.
func (f *follower) follow(read readRecords) error {
	f.to.Begin()
	id := f.attempt.ID
	events := &recordEvents{to: f.to, skip: f.from.Skip}
	offset := f.from.Offset
	for {
		end, err := read(f.client.Context(), offset, events.send)
		missing := check.CodeOf(err) == check.NotFound
		if err != nil && !missing {
			return err
		}
		offset = end.Next
		execution, err := f.client.PeekExecution(uint64(id.Execution))
		if check.CodeOf(err) == check.NotFound {
			if !missing { // it has ended, and the job keeps no history
				return f.to.End(endEvent(end))
			}
			execution, err = f.client.Execution(id.Execution) // the archive may have it
		}
		if err != nil {
			return err
		}
		if f.attempt.hasEnded() && !restore.IsSameRun(execution, f.part.Execution) {
			execution = f.part.Execution
		}
		if a := attemptIn(execution, id); a.Record == nil || a.hasEnded() {
			f.part.Execution = execution
			f.attempt = a
			if missing {
				f.endFromArchive(ErrRemoved)
				return nil
			}
			events.flush(a)
			f.end(endEvent(end))
			return nil
		}
		// The attempt has not started yet, or its end has not reached the state.
		if f.client.Sleep(endPollInterval) != nil {
			return nil // the caller is gone
		}
	}
}

// endFromArchive sends the rest from the archive, or else from the state. why is the reason that the member cannot.
func (f *follower) endFromArchive(why error) {
	copied, err := f.reader.archived(f.client, f.part, f.attempt, why)
	if err != nil {
		f.endFromState(err)
		return
	}
	f.endFromCopy(copied)
}

// endFromCopy sends the rest from the archive's copy, and closes that.
func (f *follower) endFromCopy(copied *offload.Output) {
	defer copied.Close()
	var last api.EndEvent
	f.notes = append(f.notes, missingIn(f.client, f.attempt, copied))
	// After a gap, the offsets of the copy differ from those of the member's file, which the caller's position is in.
	if copied.Missing() == "" || f.from.Offset <= copied.Intact {
		events := &recordEvents{to: f.to, skip: f.from.Skip}
		end, err := copied.Read(f.attempt.ID, f.stream, f.from.Offset, events.send)
		last = endEvent(end)
		if err != nil {
			last.Missing = err.Error()
		}
		events.flush(f.attempt)
	}
	f.end(last)
}

// endFromState sends the output that the state has, unless the caller has already received records from a file. why is
// the reason that no other source provides it.
func (f *follower) endFromState(why error) {
	text, missing := stored(f.attempt, why)
	size := int64(len(text))
	if f.from.Offset == 0 && f.from.Skip < size {
		event := Event(spool.Stdout, wire.Time(f.attempt.Record.GetEndedNs()), text[f.from.Skip:])
		_ = f.to.Output(Position{Skip: size}.String(), event)
	}
	var last api.EndEvent
	if missing != nil {
		last.Truncated = size > 0
		last.Missing = missing.Error()
	}
	f.end(last)
}

// endEvent returns what the last event says of a file that was read to its end.
func endEvent(end spool.End) api.EndEvent {
	last := api.EndEvent{Truncated: end.Truncated}
	if end.Omitted > 0 {
		last.Missing = fmt.Sprintf(OmittedPhrase, end.Omitted)
	}
	return last
}

// end sends the last event, with the part as it is now.
func (f *follower) end(last api.EndEvent) {
	notes := slices.DeleteFunc(append(f.notes, last.Missing), func(note string) bool { return note == "" })
	last.Missing = strings.Join(notes, "; ")
	if all := api.Slots(f.part.Execution); f.part.Slot < len(all) {
		last.Execution = &all[f.part.Slot]
	} else if f.part.Slot == 0 && f.part.unrecorded == nil {
		last.Execution = &api.FromExecution(f.part.Execution)[0]
	}
	_ = f.to.End(last)
}
