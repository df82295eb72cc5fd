package rehearse

import (
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// ParseBackfill parses "NAME,NAME FROM..TO [parallel N] [latest-first]". The error is Invalid.
func ParseBackfill(text string) (*orrerypb.StartBackfillRequest, error) {
	rest, latestFirst := strings.CutSuffix(text, " latest-first")
	rest, count, counted := strings.Cut(rest, " parallel ")
	names, dates, _ := strings.Cut(rest, " ")
	first, last, _ := strings.Cut(dates, "..")
	from, _ := schedule.ParseDate(first)
	to, _ := schedule.ParseDate(last)
	parallel, err := strconv.ParseUint(count, 10, 16)
	if from == 0 || to == 0 || (counted && err != nil) {
		return nil, check.Invalidf("%q: expected jobs and dates, such as 'import,report 2027-03-01..2027-03-14', then optionally 'parallel 4' and 'latest-first'", text)
	}
	return &orrerypb.StartBackfillRequest{
		Names:       strings.Split(names, ","),
		FromDate:    int32(from),
		ToDate:      int32(to),
		Parallel:    uint32(parallel),
		LatestFirst: latestFirst,
	}, nil
}

// planBackfills arranges for the backfills to start at From.
func (w *world) planBackfills() error {
	for _, request := range w.day.Backfills {
		var jobs []*store.Definition
		for _, name := range request.GetNames() {
			job, _ := w.state.InForce(name)
			if job == nil {
				return check.Invalidf("backfill: there is no job %q", name)
			}
			jobs = append(jobs, job)
		}
		start, err := store.PlanBackfill(jobs, request, w.day.From)
		if err != nil {
			return err
		}
		w.applyAtStamp(&orrerypb.Command{
			AtNs: wire.Nanos(w.day.From),
			Body: &orrerypb.Command_StartBackfill{StartBackfill: start},
		})
	}
	return nil
}
