package output

import (
	"context"
	"errors"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/offload"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// ErrRemoved says that the output of an ended attempt has been deleted from its spool.
var ErrRemoved = check.Errorf(check.NotFound, "the full output is no longer kept")

// source is where to look for an output first.
type source uint8

const (
	noAttempt   source = iota // the part was skipped or is waiting
	stateOnly                 // it ran outside the cluster, so no spool has it
	archiveOnly               // no record says where it ran, or its id is now that of another
	remoteWorker
	ownSpool
	otherMember
)

func (r *Reader) sourceOf(ctx context.Context, p Part, a Attempt) source {
	switch {
	case a.Record == nil:
		return noAttempt
	case a.inArchive, p.lostID:
		return archiveOnly
	case p.Execution.GetElsewhere():
		return stateOnly
	case r.spoolHasOther(ctx, p, a):
		return archiveOnly
	case a.Record.GetAdmission() != 0:
		return remoteWorker
	case a.Record.GetMember() == r.self:
		return ownSpool
	}
	return otherMember
}

// checkWorker returns an error unless the remote worker that ran an attempt is still a member. Another worker with the
// same name must not be asked: it has another admission.
func (r *Reader) checkWorker(a Attempt) error {
	name := a.Record.GetMember()
	for _, m := range r.member.Members() {
		if m.Name == name && m.Remote != nil && m.Remote.Admission == a.Record.GetAdmission() {
			return nil
		}
	}
	if a.Record.GetEndedNs() == 0 { // this member may not know the worker yet
		return a.Unavailable(errors.New("it is not a member"))
	}
	return formerMemberError(name)
}

// explainUnreachable returns err, the failure to reach the member of an attempt. If that member has left or its name
// now belongs to a remote worker, it returns NotFound instead, since no retry would help.
func (r *Reader) explainUnreachable(a Attempt, err error) error {
	name := a.Record.GetMember()
	for _, m := range r.member.Members() {
		if m.Name == name && m.Status != api.MemberLeft && m.Remote == nil {
			return err
		}
	}
	return formerMemberError(name)
}

func formerMemberError(name string) error {
	return check.Errorf(check.NotFound, "the output was on %s, which is no longer a member", name)
}

// unsentOn says that the remote worker of an attempt has given up unsent output, or returns "".
func unsentOn(c *gateway.Client, a Attempt) string {
	if a.Record.GetAdmission() == 0 {
		return ""
	}
	settings, _ := c.Settings() // without them, the caller learns only that output is missing
	for _, u := range settings.Archive.GetUnsent() {
		if u.Admission == a.Record.GetAdmission() {
			return u.Member + " shut down for good before it had sent all its output"
		}
	}
	return ""
}

// missingIn says what the copy of an attempt's output lacks, or returns "".
func missingIn(c *gateway.Client, a Attempt, copied *offload.Output) string {
	missing := copied.Missing()
	if missing == "" {
		return ""
	}
	if unsent := unsentOn(c, a); unsent != "" {
		return unsent + ", and " + missing
	}
	return missing
}

func originOf(a *orrerypb.AttemptRecord) offload.Origin {
	return offload.Origin{Member: a.GetMember(), Admission: a.GetAdmission()}
}

// shortTimeout is how long a caller waits for the streams and times of an output whose text the state has.
const shortTimeout = 3 * time.Second

// archived opens the archive's copy of an output. why is the reason that the attempt's member cannot provide it.
//
// If the archive has no copy, the error is why, extended by what the archive reported.
func (r *Reader) archived(c *gateway.Client, p Part, a Attempt, why error) (*offload.Output, error) {
	if r.archive == nil || a.Record == nil {
		return nil, why
	}
	if unsent := unsentOn(c, a); unsent != "" {
		why = check.Errorf(check.NotFound, "%s", unsent)
	}
	ctx, period := c.Context(), p.periodOf(a)
	var copied *offload.Output
	var err error
	switch tail, missing := stored(a, why); {
	case missing != nil || offload.MayLackOutput(execution.Reason(a.Record.GetResult().GetReason())):
		copied, err = r.archive.Open(ctx, originOf(a.Record), a.ID, period, tail)
	case len(tail) == 0:
		return nil, why
	default:
		ctx, cancel := context.WithTimeout(ctx, shortTimeout)
		defer cancel()
		copied, err = r.archive.OpenShort(ctx, originOf(a.Record), a.ID, period)
	}
	switch {
	case err == nil && copied.Contradicts(a.Record.GetResult()):
		copied.Close()
		return nil, check.Errorf(check.CodeOf(why),
			"%v, and the output in the archive belongs to another execution with the same id", why)
	case err == nil && p.mayBeOfOther(c, a, copied):
		copied.Close()
		return nil, check.Errorf(check.CodeOf(why),
			"%v, and the output in the archive may belong to another execution with the same id", why)
	case err == nil:
		return copied, nil
	case errors.Is(err, archive.ErrNoArchive):
		return nil, why
	case check.CodeOf(err) == check.NotFound:
		return nil, check.Errorf(check.CodeOf(why), "%v, and %v", why, err)
	}
	return nil, check.Errorf(check.Unavailable, "%v, and the archive cannot be read: %v", why, err)
}

const (
	// shortTail is the end of an output that is left to a remote worker, as the archive's copy is read whole. It takes a
	// second at 64 kbit/s.
	shortTail = 8 << 10

	// archivePause is how long remote workers are asked first after the archive has failed, so that one that hangs does
	// not hold up every read.
	archivePause = time.Minute
)

// wholeCopy opens the archive's copy of a long output of a remote worker, if that is complete. Otherwise it returns nil.
// tail is as in [Query].
func (r *Reader) wholeCopy(c *gateway.Client, p Part, a Attempt, tail int) *offload.Output {
	isLong := a.Record.GetResult().GetTruncated() && (tail == 0 || tail > shortTail)
	paused := time.Since(time.Unix(0, r.archiveFailed.Load())).Abs() < archivePause
	if r.archive == nil || !isLong || paused || a.Record.GetAdmission() == 0 || r.checkWorker(a) != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(c.Context(), shortTimeout)
	defer cancel()
	if err := r.archive.HasEnd(ctx, originOf(a.Record), a.ID, p.periodOf(a)); err != nil {
		if check.CodeOf(err) != check.NotFound && !errors.Is(err, archive.ErrNoArchive) && c.Context().Err() == nil {
			r.archiveFailed.Store(time.Now().UnixNano())
		}
		return nil
	}
	copied, err := r.archived(c, p, a, ErrRemoved)
	if err == nil && copied.Missing() != "" {
		copied.Close()
		return nil
	}
	return copied
}

// stored returns the output that the state has. why is the reason that no other source provides it. missing is nil if
// the text is the whole output, and otherwise why.
func stored(a Attempt, why error) (text []byte, missing error) {
	result := a.Record.GetResult()
	switch {
	case a.Record == nil:
		return nil, why
	case result != nil && !result.GetTruncated():
		return result.GetOutput(), nil
	case result == nil && a.Record.GetEndedNs() == 0 && check.CodeOf(why) == check.NotFound:
		return nil, nil // no output yet
	}
	return result.GetOutput(), why
}
