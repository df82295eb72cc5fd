package offload

import (
	"cmp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Without a result, only the leader's stamps date an attempt. Its member's clock may differ from them by this much.
const (
	usualSkew = time.Second // where another run may have the id
	rareSkew  = time.Minute // elsewhere: the output of a lost attempt has no other copy
)

var errOtherRun = check.Errorf(check.NotFound, "the archive has that of another run with this id")

// Period tells the output of an attempt from that of others with its id. The zero value admits any output.
type Period struct {
	createdNs    int64 // the first stamp of its execution; 0: not known
	fromNs, toNs int64 // when it can have written output, by its member's clock; 0: no bound
}

// PeriodOf returns the period of an attempt of an execution. It has an end only if another state is known that may
// have issued the id: a rollback that nobody notices leaves only earlier output, and a clock may be set ahead.
func PeriodOf(x *orrerypb.ExecutionRecord, a *orrerypb.AttemptRecord, mayShareID bool) (p Period) {
	skew := int64(rareSkew)
	if mayShareID {
		skew = int64(usualSkew)
	}
	p.createdNs = restore.FirstCreatedNs(x)
	assigned, ended := a.GetAssignedNs(), a.GetEndedNs()
	if assigned == 0 { // its record is gone
		assigned, ended = min(x.GetCreatedNs(), restore.FirstCreatedNs(x)), x.GetClosedNs()
	}
	p.fromNs = cmp.Or(a.GetResult().GetStartedNs(), max(0, assigned-skew))
	switch finished := a.GetResult().GetFinishedNs(); {
	case !mayShareID, ended == 0:
	case finished != 0:
		p.toNs = max(finished+int64(timeSlack), ended)
	case execution.Reason(x.GetReason()) != execution.ReasonRestored: // or else the former cluster may have run on
		p.toNs = ended + skew
	}
	return p
}

// Has reports whether a time is in the period.
func (p Period) Has(at time.Time) bool {
	return (p.fromNs == 0 || at.UnixNano() >= p.fromNs) && !p.endsBefore(at)
}

func (p Period) endsBefore(at time.Time) bool { return p.toNs != 0 && at.UnixNano() > p.toNs }

// admits reports whether an object names no other execution, begins in the period, and has no text after it.
func (p Period) admits(c content) bool {
	if spool.StampsDiffer(c.createdNs, p.createdNs) {
		return false
	}
	records := c.records
	first := slices.IndexFunc(records, func(r spool.Record) bool { return len(r.Data) > 0 && r.At.UnixNano() > 0 })
	isLate := func(r spool.Record) bool { return len(r.Data) > 0 && !r.Ends() && p.endsBefore(r.At) }
	return first < 0 || (p.Has(records[first].At) && !slices.ContainsFunc(records, isLate))
}

// Touches reports whether the copy has text, and the time from its first to its last overlaps a period.
func (o *Output) Touches(p Period) bool {
	return !o.traits.from.IsZero() && o.traits.to.UnixNano() >= p.fromNs && !p.endsBefore(o.traits.from)
}
