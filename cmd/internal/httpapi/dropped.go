package httpapi

import (
	"net/http"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// droppedWrites returns the confirmed writes that an upgrade has dropped. Only callers who see all scopes get any.
func (c *call) droppedWrites() ([]api.DroppedWrite, error) {
	response, err := c.ask(&orrerypb.Request{Body: &orrerypb.Request_Status{Status: &orrerypb.StatusRequest{Dropped: true}}})
	all := []api.DroppedWrite{}
	for _, w := range response.GetDropped() {
		all = append(all, api.FromDroppedWrite(w))
	}
	return all, err
}

func (a *API) listDropped(c *call) error {
	all, err := c.droppedWrites()
	if err != nil {
		return err
	}
	c.setIndex(freshnessOf(c.r.Context()).minIndex.Load())
	return c.list(len(all), all)
}

// dismissDropped has nothing left to do: the state ends the report with the operation's audit row.
func (a *API) dismissDropped(c *call) error { return c.json(http.StatusOK, "dismissed") }

// addDropped reports the jobs whose writes an upgrade has dropped.
func (a *API) addDropped(c *call, s *api.Status) error {
	all, err := c.droppedWrites()
	for _, d := range all[:min(len(all), maxStatusItems)] {
		repair := "to restore it, run orrery job dropped " + d.Job + " | orrery job apply -f -"
		if d.Deleted {
			repair = "run orrery job delete " + d.Job
		} else if d.Definition == nil {
			repair = "write it again"
		}
		s.Problem("job %s %s, because an upgrade to release f67f7f8 dropped a write: %s", d.Job, d.Effect(), repair)
	}
	if len(all) > 0 {
		s.Problem("jobs with dropped writes: %d; see orrery job dropped, or keep them as they are with orrery job dropped --dismiss", len(all))
	}
	return err
}
