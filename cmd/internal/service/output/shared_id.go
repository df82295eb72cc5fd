package output

import (
	"context"
	"errors"
	"slices"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/offload"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/restore"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Spools and the archive name an output by its attempt. After a take-over or a rollback, a run of another team may have
// the same id, and no record. So an output also has the first stamp of its execution. Where an earlier release has left
// that out, the times of the output decide whose it is.

// IsOfOther reports whether a spool has marked the output of an attempt as that of another execution than the one with
// a first stamp, which may be 0.
func IsOfOther(files Spool, id execution.AttemptID, createdNs int64) bool {
	return createdNs != 0 && spool.StampsDiffer(files.CreatedNs(id), createdNs)
}

// checkID returns the part with what is known of other executions with its id.
func (p Part) checkID(c *gateway.Client) (_ Part, err error) {
	p.mayShareID, err = c.MayShareID(wire.Time(p.Execution.GetCreatedNs()))
	if err != nil && p.Execution.GetClosedNs() == 0 { // its member can answer without the state
		p.mayShareID = true
		return p, nil
	}
	if p.mayShareID {
		p.lostID, err = c.HasLostID(p.Execution)
	}
	return p, err
}

func (p Part) periodOf(a Attempt) offload.Period {
	return offload.PeriodOf(p.Execution, a.Record, p.mayShareID)
}

// errEnough ends the reading of a spool.
var errEnough = errors.New("no more output is needed")

// spoolHasOther reports whether this member or a remote worker has other output in the place of an ended attempt's.
// Other members check their own spools.
func (r *Reader) spoolHasOther(ctx context.Context, p Part, a Attempt) (other bool) {
	isOwn := a.Record.GetAdmission() == 0 && a.Record.GetMember() == r.self
	switch {
	case !a.hasEnded():
		return false
	case isOwn && IsOfOther(r.member.Spool(), a.ID, a.CreatedNs):
		return true
	case !p.mayShareID:
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, shortTimeout)
	defer cancel()
	check := func(first spool.Record) error {
		other = !p.periodOf(a).Has(first.At)
		return errEnough
	}
	// Errors recur when the output is read.
	switch {
	case a.Record.GetAdmission() != 0 && r.checkWorker(a) == nil:
		_, _ = r.peers.FollowOnWorker(ctx, a, spool.Any, 0, check)
	case isOwn:
		_, _ = r.member.Spool().Follow(ctx, a.ID, spool.Any, 0, check)
	}
	return other
}

// hasLeftover reports whether this member has the output of an earlier run in the place of an open attempt's. The
// attempt's start deletes that.
func (r *Reader) hasLeftover(a Attempt) bool {
	if a.Record.GetAssignedNs() == 0 || a.hasEnded() {
		return false
	}
	if IsOfOther(r.member.Spool(), a.ID, a.CreatedNs) {
		return true
	}
	text, err := r.member.Spool().Text(a.ID, spool.Any)
	if err != nil {
		return false
	}
	defer text.Close()
	return text.EndedBefore(wire.Time(a.Record.GetAssignedNs()))
}

// mayBeOfOther reports whether another execution, of any scope, had an attempt with the id and the member of a while a
// copy was written. It is true if the state cannot be asked.
func (p Part) mayBeOfOther(c *gateway.Client, a Attempt, copied *offload.Output) bool {
	if !p.mayShareID || copied.NamesExecution() {
		return false
	}
	member := c.AsMember()
	others, err := member.OthersWithID(p.Execution)
	if p.lostID { // the other may have no row yet
		if kept, err := member.PeekExecution(p.Execution.GetId()); err == nil && !restore.IsSameRun(kept, p.Execution) {
			others = append(others, kept)
		}
	}
	return err != nil || slices.ContainsFunc(others, func(x *orrerypb.ExecutionRecord) bool {
		if p.Slot >= len(x.GetSlots()) {
			return false
		}
		other := attemptIn(x, a.ID).Record
		return originOf(other) == originOf(a.Record) && copied.Touches(offload.PeriodOf(x, other, true))
	})
}

// ownsFile reports whether the output with the id of x on this member is surely that of x.
func (r *Reader) ownsFile(c *gateway.Client, x *api.Execution) bool {
	stamp := r.member.Spool().CreatedNs(latestAttempt(x))
	if stamp == 0 {
		return ownsID(c, x)
	}
	if stamp == wire.Nanos(x.CreatedAt) {
		return true
	}
	kept, err := c.PeekExecution(uint64(x.Group)) // a step of the cluster's time may have moved CreatedAt
	return err == nil && wire.Time(kept.GetCreatedNs()).Equal(x.CreatedAt) && restore.FirstCreatedNs(kept) == stamp
}

// ownsID reports whether the members surely know no other execution by the id of x. It does not read the archive.
func ownsID(c *gateway.Client, x *api.Execution) bool {
	if mayShare, err := c.MayShareID(x.CreatedAt); !mayShare {
		return err == nil
	}
	id := uint64(x.Group)
	kept, _, _ := c.FirstExecutions(&orrerypb.ListExecutionsRequest{Before: id + 1, Looks: 1, Limit: 1})
	return len(kept) > 0 && kept[0].GetId() == id && wire.Time(kept[0].GetCreatedNs()).Equal(x.CreatedAt)
}
