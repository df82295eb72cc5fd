package httpapi

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/explain"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// addOrphans adds the executions that may still run on a machine whose name another one has taken.
func (a *API) addOrphans(c *call, s *api.Status) error {
	response, err := c.ask(&orrerypb.Request{Body: &orrerypb.Request_Count{Count: &orrerypb.CountRequest{NowNs: time.Now().UnixNano()}}})
	if orrery.CodeOf(err) == orrery.Invalid { // a server of an older release, which records none
		return nil
	}
	all := response.GetCount().GetOrphaned()
	for _, id := range all[:min(len(all), maxStatusItems)] {
		x, err := a.readExecution(c.r.Context(), id)
		i := slices.IndexFunc(x.GetSlots(), store.IsOrphaned)
		if err != nil || i < 0 {
			continue // it has ended since
		}
		view, _, _ := a.readJob(c.r.Context(), x.GetJobName()) // the job may be gone
		s.ProblemOf(api.KindJob, "execution %d of %s may still run on the machine that had the name %s before: %s",
			id, x.GetJobName(), x.GetSlots()[i].GetMember(), explain.EndOfOrphan(x, view))
	}
	if more := len(all) - maxStatusItems; more > 0 {
		s.ProblemOf(api.KindJob, "at least %d more executions may still run on machines that have lost their names", more)
	}
	return err
}
