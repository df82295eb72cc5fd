package starts

import (
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/repairs"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// PlanBackfill returns the command for a request. jobs are the jobs that the request names, in
// order, with nil for a job that does not exist. The error is NotFound or Invalid.
func PlanBackfill(
	jobs []*defs.Definition, request *orrerypb.StartBackfillRequest, now time.Time,
) (*orrerypb.StartBackfill, error) {
	if err := repairs.CheckBackfillRepairs(request.Repairs); err != nil {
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
			return nil, orrery.Invalidf("backfill: job %q is listed twice", name)
		case request.Parallel > 1 && defs.OverlapOf(def, true) != orrery.OverlapAllow:
			return nil, orrery.Invalidf("backfill of %q: parallel %d needs overlap: allow", name, request.Parallel)
		}
		dues, err := backfillDues(def, request, now)
		if err != nil {
			return nil, orrery.Invalidf("backfill of %q: %v", name, err)
		}
		if total += len(dues); total > repairs.BackfillMax {
			return nil, orrery.Invalidf(
				"backfill: the jobs have more than %d due times together; expected fewer jobs or dates",
				repairs.BackfillMax,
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
			part.DueNs, part.Dates = append(part.DueNs, wire.Nanos(due)), append(part.Dates,
				int32(def.Schedule.DateOf(due)))
		}
		command.Jobs = append(command.Jobs, part)
	}
	return command, nil
}

// backfillDues returns the due times of a job that a request asks for, in order. Before the day of the job's creation,
// an @every continues backwards.
func backfillDues(def *defs.Definition, request *orrerypb.StartBackfillRequest, now time.Time) ([]time.Time, error) {
	repairs := len(request.Repairs) > 0
	if repairs && len(request.Dates) == 0 {
		return nil, nil
	}
	s, from := def.Schedule, orrery.Date(request.FromDate)
	if from < s.DateOf(wire.Time(def.Record.CreatedNs)) {
		s = s.Reaching((from - 1).Start(s.Zone()))
	}
	dues, err := s.Backfill(from, orrery.Date(request.ToDate), now)
	if err != nil || len(request.Dates) == 0 {
		return dues, err
	}
	dues = slices.DeleteFunc(dues, func(due time.Time) bool {
		return !slices.Contains(request.Dates, int32(s.DateOf(due)))
	})
	if len(dues) == 0 && !repairs {
		return nil, orrery.Invalidf("none of the %d dates has a due time", len(request.Dates))
	}
	return dues, nil
}

// valuesFor returns a backfill's values for one job: it leaves out parameters that only the other jobs declare.
func valuesFor(def *defs.Definition, jobs []*defs.Definition, values *orrerypb.Values) *orrerypb.Values {
	given := orrery.Given{Values: maps.Clone(values.GetPlain()), Sealed: maps.Clone(values.GetSealed())}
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
