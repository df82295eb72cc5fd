package httpapi

import (
	"github.com/orrery-scheduler/orrery/cmd/internal/api/sheet"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/runs"
)

// maxExports limits the lists that a member holds in memory to write them as CSV.
const maxExports = 2

type exportParams struct {
	Job     string `query:"job" doc:"only for this job"`
	State   string `query:"state" doc:"only executions in one of these comma-separated states, as in the list"`
	Skipped *bool  `query:"skipped" doc:"include skipped executions; the default"`
	Excel   bool   `query:"excel" doc:"the form for spreadsheets, in which text such as 0042 stays text"`
	createdParams
	executionFilters
}

// exportExecutions responds with all executions that match. The headers say what the history lacks.
func exportExecutions(c *call, q exportParams) error {
	end := c.api.exports.take(c.who)
	if end == nil {
		return c.overloaded("%d lists are being exported, the maximum%s: retry soon", maxExports, c.who.ofPool())
	}
	defer end()
	from, to, err := q.during(c, q.During)
	if err != nil {
		return err
	}
	filter := runs.Filter{Job: q.Job, From: from, To: to, Skipped: valueOr(q.Skipped, true), Waiting: true}
	all, since, err := runs.Export(c.client(), q.search(filter, q.State))
	if err != nil {
		return err
	}
	c.setMissing(gateway.Missing{CompleteSince: since})
	c.w.Header().Set("Content-Type", "text/csv; charset=utf-8")
	c.w.Header().Set("Content-Disposition", `attachment; filename="executions.csv"`)
	write := sheet.Write
	if q.Excel {
		write = sheet.WriteExcel
	}
	_ = write(slowWriter{c.w, c}, all) // it only fails if the client has disconnected
	return nil
}
