package actors

import (
	"cmp"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// The leader decides whether a pause holds a booking back. The Gateway does so for a new booking, and the
// Scheduler for bookings that have waited.

// maxSource is the maximum length of what a booking says about its source: a path.
const maxSource = 4096

// book returns the command that books a run. A booking without a key gets the request's id as its key.
func (e jobEdit) book(r *orrerypb.Request, env Env) (*orrerypb.Command_Book, error) {
	request := proto.CloneOf(r.GetBook())
	request.Key = cmp.Or(request.Key, r.GetRequestId())
	if err := job.CheckBookingKey(request.Key); err != nil {
		return nil, err
	}
	at := cmp.Or(wire.Time(request.AtNs), e.at)
	switch {
	case request.AtNs < 0 || at.Year() >= 2200:
		return nil, check.Invalidf("at %s: expected a time from 1970 to 2199", at.Format(time.RFC3339))
	case len(request.Source)+len(request.Member) > maxSource:
		return nil, check.Invalidf("source: %d bytes: expected at most %d",
			len(request.Source)+len(request.Member), maxSource)
	}
	command := &orrerypb.Book{Request: request, Base: e.Base()}
	if e.Definition == nil {
		return &orrerypb.Command_Book{Book: command}, nil // Apply reports what happened to the job
	}
	if r.GetAuthor().GetWay() == store.WayWorker {
		setFileValues(request, e.Job.Params)
	}
	if err := store.CheckValues(e.Definition, request.Values); err != nil && !request.Unchecked {
		return nil, err
	}
	command.Paused = holdingPauses(env, e.Catalog.JobPauses(e.at, e.at), &e.Job) != nil
	command.Date = int32(e.Job.DateAt(e.Config, at))
	return &orrerypb.Command_Book{Book: command}, nil
}

// holdingPauses returns the pauses in inForce that hold back the bookings of a job, or nil.
func holdingPauses(env Env, inForce pause.Pauses, j *job.Job) pause.Pauses {
	if inForce == nil || env.Knob(KnobBookInPause) {
		return nil
	}
	return inForce.OfJob(j.Name, j.Scope())
}

// booked returns the items that start the due bookings of jobs, and the moves that hold paused jobs.
func (s *Scheduler) booked(jobs []store.BookedJob) (items []DueItem, holds []*orrerypb.MovedDue) {
	if len(jobs) == 0 {
		return nil, nil
	}
	now := s.now()
	inForce := s.catalog.JobPauses(now, now)
	for _, job := range jobs {
		switch pauses := holdingPauses(s.env, inForce, &job.Job); {
		case pauses == nil:
			s.env.Emit(ProbeBookingWaited)
			items = append(items, DueItem{
				Item: &orrerypb.FireItem{
					Uid:      job.Record.GetUid(),
					Version:  job.Record.GetVersion(),
					Bookings: uint32(job.Due),
				},
			})
		case job.Head.IsZero() || job.Head.After(now):
			// A job whose due time has come is held for that instead, unless it may still fire.
			_, next := s.timeline(job.Definition, job.Head, job.State)
			holds = append(holds, heldBy(pauses, now, movedTo(s.catalog, job.Definition, job.Head, next, now)))
		}
	}
	return items, holds
}
