package lookup

import (
	"cmp"
	"context"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// ExplainExecution fetches the explanation of the execution that the arguments "ID" or "JOB ID" name. The explanation
// includes the name of the job. The error has the code NotFound if the execution belongs to another job than JOB.
func ExplainExecution(ctx context.Context, c *client.Client, names []string) (api.Why, error) {
	id := names[len(names)-1]
	if _, _, err := api.ParseExecutionID(id); err != nil {
		return api.Why{}, err
	}
	why, err := c.Why(ctx, id)
	if err == nil && len(names) == 2 && why.JobName != names[0] {
		return api.Why{}, check.Errorf(check.NotFound, "job %q has no execution %s: it belongs to %s",
			names[0], id, why.JobName)
	}
	return why, err
}

// CompareIDs orders executions and their parts by ID, numerically: 9 comes before 17, and 17.2 before 17.10.
func CompareIDs(x, y api.Execution) int {
	return cmp.Or(cmp.Compare(x.Group, y.Group), cmp.Compare(len(x.ID), len(y.ID)), cmp.Compare(x.ID, y.ID))
}
