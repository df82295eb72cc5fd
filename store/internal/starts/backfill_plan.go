package starts

import (
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/repairs"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// PlanBackfill turns a request for a backfill into a command that lists each job's due times, dates and values. The
// leader calls it before proposing the command. jobs has the definition for each of request.Names, in order, with nil
// for a job that does not exist. The error has code NotFound or Invalid.
func PlanBackfill(
	jobs []*defs.Definition, request *orrerypb.StartBackfillRequest, now time.Time,
) (*orrerypb.StartBackfill, error) {
	if err := repairs.ValidateForBackfill(request.Repairs); err != nil {
		return nil, err
	}
	command, total := &orrerypb.StartBackfill{Request: request}, 0
	for i, def := range jobs {
		name := request.Names[i]
		switch {
		case def == nil:
			return nil, answers.NoJob(name)
		case def.Schedule == nil:
			return nil, def.Unreadable
		case slices.Index(request.Names, name) < i:
			return nil, check.Invalidf("backfill: job %q is listed twice", name)
		case request.Parallel > 1 && defs.OverlapOf(def) != job.OverlapAllow:
			return nil, check.Invalidf("backfill of %q: parallel %d needs overlap: allow", name, request.Parallel)
		}
		dues, err := backfillDues(def, request, now)
		if err != nil {
			return nil, check.Invalidf("backfill of %q: %v", name, err)
		}
		leftOut := leftOutOf(request, i).GetDueNs()
		dues = slices.DeleteFunc(dues, func(due time.Time) bool { return slices.Contains(leftOut, wire.Nanos(due)) })
		total += len(dues)
		if total > maxBackfillDues {
			return nil, check.Invalidf(
				"backfill: the jobs have more than %d due times together; expected fewer jobs or dates",
				maxBackfillDues,
			)
		}
		if request.LatestFirst {
			slices.Reverse(dues)
		}
		part := &orrerypb.Backfill{Job: name, Values: valuesFor(def, jobs, request.Values)}
		if err := values.Check(def, part.Values); err != nil {
			return nil, err
		}
		for _, due := range dues {
			part.DueNs = append(part.DueNs, wire.Nanos(due))
			part.Dates = append(part.Dates, int32(def.Schedule.DateOf(due)))
		}
		command.Jobs = append(command.Jobs, part)
	}
	return command, nil
}

// backfillDues returns the due times of a job in the request's range of dates, in ascending order. If the request also
// lists single dates, only their due times are returned. A request with repairs and without single dates has no due
// times.
func backfillDues(def *defs.Definition, request *orrerypb.StartBackfillRequest, now time.Time) ([]time.Time, error) {
	hasRepairs := len(request.Repairs) > 0
	if hasRepairs && len(request.Dates) == 0 {
		return nil, nil
	}
	s, from := def.Schedule, schedule.Date(request.FromDate)
	// For dates before the job was created, an @every schedule is extended backwards at the same interval.
	if from < s.DateOf(wire.Time(def.Record.CreatedNs)) {
		s = s.Reaching((from - 1).Start(s.Zone()))
	}
	dues, err := s.Backfill(from, schedule.Date(request.ToDate), now)
	if err != nil || len(request.Dates) == 0 {
		return dues, err
	}
	isPartial := map[schedule.Date]bool{}
	for _, due := range dues {
		isPartial[s.DateOf(due)] = isPartial[s.DateOf(due)] || slices.Contains(request.OnlyDueNs, wire.Nanos(due))
	}
	dues = slices.DeleteFunc(dues, func(due time.Time) bool {
		isLeftOut := isPartial[s.DateOf(due)] && !slices.Contains(request.OnlyDueNs, wire.Nanos(due))
		return isLeftOut || !slices.Contains(request.Dates, int32(s.DateOf(due)))
	})
	if len(dues) == 0 && !hasRepairs {
		return nil, check.Invalidf("none of the %d dates has a due time", len(request.Dates))
	}
	return dues, nil
}

// leftOutOf returns the due times that a request leaves out for its i-th job, or nil.
func leftOutOf(request *orrerypb.StartBackfillRequest, i int) *orrerypb.Backfill {
	if i >= len(request.GetLeftOut()) {
		return nil
	}
	return request.LeftOut[i]
}

// valuesFor returns the part of a backfill's given values that goes to the job def. It leaves out the parameters that
// only other jobs of the backfill declare. A name that no job declares stays, so that validation reports it.
func valuesFor(def *defs.Definition, jobs []*defs.Definition, all *orrerypb.Values) *orrerypb.Values {
	given := job.Given{Values: maps.Clone(all.GetPlain()), Sealed: maps.Clone(all.GetSealed())}
	for _, other := range jobs {
		if other == nil {
			continue
		}
		for name := range other.Job.Params {
			if _, own := def.Job.Params[name]; !own {
				delete(given.Values, name)
				delete(given.Sealed, name)
			}
		}
	}
	return wire.FromGiven(given)
}
