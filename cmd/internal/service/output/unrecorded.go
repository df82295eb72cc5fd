package output

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/offload"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// This file finds the output of attempts for which no record says where they ran: those that a record has dropped for
// later ones, those that ran after the snapshot that was restored, and those of an execution without any record.

// probeTimeout bounds asking all members for an attempt, which leaves time to read the archive.
const probeTimeout = 10 * time.Second

// Archived returns the attempts of the executions from low to high that have output in the archive, by id. It warns if
// there may be more. The error is Forbidden unless the caller reads all scopes, and Invalid if there are too many.
func (r *Reader) Archived(c *gateway.Client, low, high execution.ID) ([]offload.Stored, error) {
	if err := c.ReadRights().Check(access.RoleRead, access.AllScopes); err != nil {
		return nil, err
	}
	if r.archive == nil {
		return nil, archive.ErrNoArchive
	}
	found, err := r.archive.Find(c.Context(), low, high)
	if found.Unread != nil {
		c.Warn("", "the archive may have more output: "+found.Unread.Error())
	}
	return found.Attempts, err
}

// findUnrecorded returns a part that the archive may know although no record does, or else the error notFound. Without
// a record the scope is unknown, so only those who read all scopes get it.
func findUnrecorded(c *gateway.Client, job, id string, notFound error) (Part, error) {
	executionID, slot, err := api.ParseExecutionID(id)
	if err != nil {
		return Part{}, notFound
	}
	record, err := c.Execution(executionID)
	switch {
	case err == nil && endedByRestore(record) && record.GetJobName() == job:
	case check.CodeOf(err) == check.NotFound && c.Sees(access.AllScopes):
		record = &orrerypb.ExecutionRecord{Id: uint64(executionID), State: uint32(execution.StateClosed)}
	default:
		return Part{}, notFound
	}
	return Part{Execution: record, Slot: slot, unrecorded: notFound}, nil
}

func endedByRestore(x *orrerypb.ExecutionRecord) bool {
	return execution.Reason(x.GetReason()) == execution.ReasonRestored
}

// attempt is [Part.attempt], but also finds an attempt that the record lacks.
func (r *Reader) attempt(c *gateway.Client, p Part, number string) (Attempt, error) {
	a, err := p.attempt(number)
	switch {
	case p.lostID:
		return a, err
	case check.CodeOf(err) == check.NotFound:
		return r.findEarlier(c, p, a.ID, err)
	case p.unrecorded != nil:
		err = p.unrecorded
	case !endedByRestore(p.Execution), number != "" && a.Record != nil:
		return a, err
	}
	n, malformed := strconv.Atoi(number)
	if number != "" && (malformed != nil || n < 1) {
		return a, err
	}
	later, away := r.findArchived(c, p, n)
	switch {
	case away != nil && a.Record == nil:
		return Attempt{}, away
	case away != nil:
		a.notes = []string{"it may have had later attempts: " + away.Error()}
	case later.ID.N > a.ID.N:
		missing := fmt.Sprintf("the record of attempt %v is missing: this is the output that %s sent to the archive",
			later.ID, later.Record.GetMember())
		later.notes = slices.Insert(later.notes, 0, missing)
		return later, nil
	}
	return a, err
}

// findEarlier finds an attempt that its record has dropped, or else returns the error notKept.
func (r *Reader) findEarlier(c *gateway.Client, p Part, id execution.AttemptID, notKept error) (Attempt, error) {
	ctx, cancel := context.WithTimeout(c.Context(), probeTimeout)
	defer cancel()
	for _, on := range r.candidates(c, p) {
		a := p.attemptOn(on, id)
		x := api.Execution{
			ID: fmt.Sprint(id.Execution, ".", id.Slot), JobName: p.Execution.GetJobName(),
			NodeName: on.Member, Attempt: id.N,
		}
		if _, err := r.spooledTail(c.WithContext(ctx), &x, a, 1); err == nil {
			return a, nil
		}
	}
	if c.Caller().Forwarded { // the member that asks goes on
		return Attempt{}, notKept
	}
	a, err := r.findArchived(c, p, id.N)
	if err == nil && a.Record == nil {
		return Attempt{}, notKept
	}
	return a, err
}

// candidates returns the members to ask for an attempt of a part: this one, those that are known to have run the
// execution, and the other ordinary ones. A remote worker could claim any attempt.
func (r *Reader) candidates(c *gateway.Client, p Part) []offload.Origin {
	likely := []offload.Origin{{Member: r.self}}
	if c.Caller().Forwarded {
		return likely
	}
	var others []offload.Origin
	for _, m := range r.member.Members() {
		on := offload.Origin{Member: m.Name}
		if m.Remote != nil {
			on.Admission = m.Remote.Admission
		}
		switch {
		case m.Name == r.self || m.Status != api.MemberAlive:
		case p.ranOn(on):
			likely = append(likely, on)
		case m.Remote == nil:
			others = append(others, on)
		}
	}
	return append(likely, others...)
}

// ranOn reports whether the record of the part's execution has any attempt on a member.
func (p Part) ranOn(on offload.Origin) bool {
	for _, slot := range p.Execution.GetSlots() {
		for _, a := range slot.GetAttempts() {
			if originOf(a) == on {
				return true
			}
		}
	}
	return false
}

// findArchived returns attempt n of a part, or for 0 its latest, as the archive knows it. It has no record if the
// archive does not. The error is Unavailable.
func (r *Reader) findArchived(c *gateway.Client, p Part, n int) (a Attempt, _ error) {
	if r.archive == nil {
		return a, nil
	}
	wanted := execution.AttemptID{Execution: execution.ID(p.Execution.GetId()), Slot: p.Slot, N: n}
	stored, err := r.archive.Locate(c.Context(), wanted)
	switch {
	case errors.Is(err, archive.ErrNoArchive), check.CodeOf(err) == check.NotFound:
		return a, nil
	case err != nil:
		return a, check.Errorf(check.Unavailable,
			"no record says where execution %d ran, and the archive cannot be searched: %v", wanted.Execution, err)
	}
	a = p.attemptOn(stored.Origin, stored.ID)
	a.inArchive = true
	if stored.Admission != 0 && !p.ranOn(stored.Origin) {
		a.notes = []string{"no record confirms that it ran on the remote worker " + stored.Member}
	}
	return a, nil
}

// attemptOn returns an ended attempt with a record that says only where it ran.
func (p Part) attemptOn(on offload.Origin, id execution.AttemptID) Attempt {
	return Attempt{ID: id, CreatedNs: restore.FirstCreatedNs(p.Execution), Record: &orrerypb.AttemptRecord{
		N: uint32(id.N), Member: on.Member, Admission: on.Admission, EndedNs: max(1, p.Execution.GetCreatedNs()),
	}}
}
