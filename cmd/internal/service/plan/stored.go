package plan

import (
	"cmp"
	"sync"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// storedJob gives access to the job that a write replaces. The job is read on first use, since most writes do not need
// it.
type storedJob struct {
	view       func() *orrerypb.JobView // returns the stored job, or nil if there is none or the read fails
	withFormer func() *orrerypb.JobView // returns the stored job with its former versions
	err        error                    // why a read has failed; a job that does not exist is no error

	// passesOnLegacy is set if the stored job has "legacy: true" and is being replaced as part of a list of jobs. A job
	// in a list inherits that key, whereas a request for a single job removes the key by omitting it.
	passesOnLegacy bool
}

// peekJob returns lazy access to the stored job of the given name, for a request that writes a single job.
func peekJob(c *gateway.Client, name string) *storedJob {
	s := &storedJob{}
	s.view = sync.OnceValue(func() *orrerypb.JobView { return s.found(c.PeekJob(name)) })
	s.withFormer = func() *orrerypb.JobView { return s.found(c.JobWithFormer(name)) }
	return s
}

// stored returns lazy access to e, the job that an entry of a submitted list replaces. e is nil for a new job. The list
// is decoded several times, so e caches what the first pass has read: no later pass can fail or see other versions.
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

// found passes on the job that a read has returned, and records the first unexpected read error in s.err.
func (s *storedJob) found(view *orrerypb.JobView, err error) *orrerypb.JobView {
	s.err = cmp.Or(s.err, readFailure(err))
	return view
}

// readFailure returns err if it leaves open whether a definition exists, as during an election. Otherwise it returns
// nil, and the caller may treat the definition as missing.
func readFailure(err error) error {
	switch check.CodeOf(err) {
	case check.NotFound, check.Invalid, check.Forbidden: // the write reports a bad name or missing rights
		return nil
	}
	return err
}

// versions yields the versions of the job, latest first. It reads the former versions only when they are asked for.
func (s *storedJob) versions(yield func(job.Job) bool) {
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
