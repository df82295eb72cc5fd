package httpapi

import (
	"net/http"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/explain"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// why explains an execution.
func (a *API) why(c *call) error {
	id, _, err := api.ParseExecutionID(c.r.PathValue("id"))
	if err != nil {
		return err
	}
	record, err := c.execution(id)
	if err != nil {
		return err
	}
	return c.explain(func(cluster explain.Cluster) (api.Why, error) { return cluster.Execution(record) })
}

type whyParams struct {
	Due string `query:"due" doc:"such as 2027-01-31T02:30:00Z or, in the job's time zone, 2027-01-31 02:30 or 02:30 (its latest occurrence). Default: the latest due time"`
}

// whyDue explains a due time, even if it has no execution.
func (a *API) whyDue(c *call, q whyParams) error {
	return c.explain(func(cluster explain.Cluster) (api.Why, error) {
		return cluster.Due(c.r.PathValue("job"), q.Due)
	})
}

// explain responds with the answer to a question about the cluster.
func (c *call) explain(question func(explain.Cluster) (api.Why, error)) error {
	status, err := c.api.status(c.r.Context())
	if err != nil {
		return err
	}
	why, err := question(explain.Cluster{
		State: stateReader{c}, Now: time.Now(), Config: wire.ToConfig(status.GetConfig()), Paused: status.GetPaused(), Members: c.api.candidates(),
	})
	if err != nil {
		return err
	}
	return c.json(http.StatusOK, why)
}

// stateReader implements [explain.State].
type stateReader struct{ c *call }

func (s stateReader) Job(name string) (*orrerypb.JobView, error) {
	view, _, err := s.c.jobWithFormer(name)
	return view, err
}

func (s stateReader) Executions(req *orrerypb.ListExecutionsRequest, limit int) ([]*orrerypb.ExecutionRecord, error) {
	records, _, err := s.c.executions(req, pageRange{end: limit})
	return records, err
}

func (s stateReader) Audit(req *orrerypb.ListAuditRequest) ([]*orrerypb.AuditRecord, error) {
	response, err := s.c.ask(&orrerypb.Request{Body: &orrerypb.Request_ListAudit{ListAudit: req}})
	return response.GetAudit(), err
}
