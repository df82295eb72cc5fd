package httpapi

import (
	"context"
	"errors"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/offload"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// ArchivedOutput is [offload.Reader.Open].
type ArchivedOutput func(ctx context.Context, on offload.Origin, a orrery.AttemptID, tail []byte) (*offload.Output, error)

// archivedOutput opens the archive's copy of an output that its member cannot provide, for a reason. The caller has
// read the attempt's record, and so may read its output. If there is no copy, or the record has all output, the error
// is why with what the archive adds to it.
func (a *API) archivedOutput(ctx context.Context, id orrery.AttemptID, attempt *orrerypb.AttemptRecord, why error) (*offload.Output, error) {
	result := attempt.GetResult()
	tail, missing := storedOutput(attempt, why)
	if a.opts.ArchivedOutput == nil || attempt == nil || missing == nil && !offload.MayLackOutput(orrery.Reason(result.GetReason())) {
		return nil, why
	}
	copied, err := a.opts.ArchivedOutput(ctx, offload.Origin{Member: attempt.GetMember(), Admission: attempt.GetAdmission()}, id, tail)
	switch {
	case err == nil:
		return copied, nil
	case errors.Is(err, archive.ErrNoArchive):
		return nil, why
	case orrery.CodeOf(err) == orrery.NotFound:
		return nil, orrery.Errorf(orrery.CodeOf(why), "%v, and %v", why, err)
	}
	return nil, orrery.Errorf(orrery.Unavailable, "%v, and the archive cannot be read: %v", why, err)
}

// serveArchived responds with an output that its member cannot provide: from the archive, or else from the state.
func serveArchived(c *call, q outputParams, id orrery.AttemptID, attempt *orrerypb.AttemptRecord, why error) error {
	copied, why := c.api.archivedOutput(c.r.Context(), id, attempt, why)
	if copied == nil {
		return serveStored(c, q, attempt, why)
	}
	defer copied.Close()
	if missing := copied.Missing(); missing != "" {
		c.warn("the output is incomplete: " + missing)
	}
	return serveFile(c, q, copied, id)
}

// endFromArchive ends a stream whose member cannot provide the output: from the archive, or else from the state.
func (s *eventStream) endFromArchive(record *orrerypb.ExecutionRecord, id orrery.AttemptID, stream spool.Stream, from position, why error) {
	copied, why := s.c.api.archivedOutput(s.c.r.Context(), id, recordOf(record, id), why)
	if copied == nil {
		s.endFromRecord(record, id, from, why)
		return
	}
	defer copied.Close()
	last := api.EndEvent{Missing: copied.Missing()}
	if from.offset <= copied.Intact || last.Missing == "" { // after a gap, the client's position may mean another place
		out := &outputEvents{events: s, skip: from.skip}
		end, err := copied.Read(id, stream, from.offset, out.send)
		if last.Truncated = end.Truncated; err != nil {
			last.Missing = err.Error()
		}
		out.flush(recordOf(record, id))
	}
	s.end(record, id.Slot, last)
}

// archivedTail returns the last n bytes of an output, if the archive has all of it.
func (a *API) archivedTail(ctx context.Context, id orrery.AttemptID, attempt *orrerypb.AttemptRecord, n int) ([]byte, error) {
	copied, err := a.archivedOutput(ctx, id, attempt, errRemoved)
	if err != nil {
		return nil, err
	}
	defer copied.Close()
	if copied.Missing() != "" {
		return nil, errRemoved
	}
	return copied.Tail(id, spool.Any, n)
}
