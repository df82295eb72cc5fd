package plan

import (
	"cmp"
	"sync"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// storedJob is the job that a write replaces. Most writes do not depend on it, so it is read on first use.
type storedJob struct {
	view       func() *orrerypb.JobView // nil for a new job, and after an error
	withFormer func() *orrerypb.JobView // the same with its former versions
	err        error                    // why a read has failed; a job that does not exist is no error

	// passesOnLegacy is set if the stored job has the key legacy, and is replaced from a list. A list that omits the key
	// keeps it, while the write of a single job removes it.
	passesOnLegacy bool
}

// peekJob returns the job that the write of a single job replaces.
func peekJob(c *gateway.Client, name string) *storedJob {
	s := &storedJob{}
	s.view = sync.OnceValue(func() *orrerypb.JobView { return s.found(c.PeekJob(name)) })
	s.withFormer = func() *orrerypb.JobView { return s.found(c.JobWithFormer(name)) }
	return s
}

// stored returns the job that an entry of a list replaces. e is nil for a new job. A list is decoded several times, and
// e keeps what the first pass has read, so that no later pass can fail or come to another result.
func (e *existingJob) stored(c *gateway.Client) *storedJob {
	s := &storedJob{view: sync.OnceValue(e.view), passesOnLegacy: e != nil && e.legacy}
	s.withFormer = func() *orrerypb.JobView {
		if e.withFormer == nil {
			e.withFormer = s.found(c.JobWithFormer(e.name))
		}
		return e.withFormer
	}
	return s
}

// found returns the result of a read, and remembers a failure.
func (s *storedJob) found(view *orrerypb.JobView, err error) *orrerypb.JobView {
	switch orrery.CodeOf(err) {
	case orrery.NotFound, orrery.Invalid, orrery.Forbidden: // the write reports a bad name or missing rights
	default:
		s.err = cmp.Or(s.err, err)
	}
	return view
}

// versions yields the versions of the job, latest first. It reads the former versions only when they are asked for.
func (s *storedJob) versions(yield func(orrery.Job) bool) {
	view := s.view()
	if view == nil || !yield(gateway.DefinitionOf(view)) || view.GetState().GetVersion() == 1 {
		return
	}
	for _, record := range s.withFormer().GetFormer() {
		if !yield(wire.ToJob(record.GetJob())) {
			return
		}
	}
}
