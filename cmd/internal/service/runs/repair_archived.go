package runs

import (
	"cmp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/internal/work"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// readArchived adds to the repair r the archive's record of its execution, and returns that record. The result is nil
// if the archive has none that r could use, which the leader then reports as a missing execution.
func readArchived(c *gateway.Client, r *orrerypb.Repair) (*orrerypb.ExecutionRecord, error) {
	if r.Redo || len(r.Items) > 0 {
		return nil, nil
	}
	x, err := c.Execution(execution.ID(r.Execution))
	if check.CodeOf(err) == check.NotFound {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	x = proto.CloneOf(x)
	if needsRepair(x) {
		if err := addSequel(c, x); err != nil {
			return nil, err
		}
	}
	r.Archived = x
	return x, nil
}

// addSequel notes in x which later execution in the archive has repaired x or done its work. The record of x shows only
// what happened while the history still had x. The error is Unavailable if later executions cannot be read.
func addSequel(c *gateway.Client, x *orrerypb.ExecutionRecord) error {
	repairs := func(later *orrerypb.ExecutionRecord) bool {
		return later.Repairs == x.Id && execution.Reason(later.Reason) != execution.ReasonResumed
	}
	doesWork := func(later *orrerypb.ExecutionRecord) bool {
		return execution.Outcome(later.Outcome) == execution.OutcomeSucceeded && !later.PartOfList &&
			work.KeyOf(later).Covers(work.KeyOf(x))
	}
	q := archive.Query{MinID: x.Id + 1, From: wire.Time(x.CreatedNs), Limit: sequelsPerPage}
	q.Match = func(row *orrerypb.ArchiveRow) bool {
		later := row.GetExecution()
		return later.GetUid() == x.Uid && (repairs(later) || doesWork(later))
	}
	for {
		page, err := c.SearchArchive(q)
		if err != nil {
			return err
		}
		if page.Away != nil || len(page.Unreadable) > 0 {
			return check.Errorf(check.Unavailable, "execution %d is only in the archive, "+
				"which cannot be read completely to check whether its work has been done since: %s",
				x.Id, strings.Join(page.Warnings(), "; "))
		}
		for _, row := range page.Rows {
			if later := row.GetExecution(); repairs(later) {
				x.RepairedBy = later.Id
			} else {
				x.DoneBy = later.Id
			}
		}
		if page.More == 0 || x.RepairedBy != 0 {
			return nil
		}
		q.Before = page.More
	}
}

// sequelsPerPage bounds the memory of [addSequel].
const sequelsPerPage = 1000

// askOfParents refuses the retry r of a chained execution from the archive until a person has confirmed it. Whether a
// command reads the output of its parents cannot be known. It does not ask if a confirmation would not help.
func askOfParents(c *gateway.Client, r *orrerypb.Repair) error {
	if len(r.Archived.GetParents()) == 0 || r.Confirmed || !needsRepair(r.Archived) {
		return nil
	}
	x := r.Archived
	if x.DoneBy != 0 || restore.LacksValues(&orrerypb.ExecutionRecord{Given: x.Inherited}) {
		return nil // the state refuses, and says why
	}
	view, _ := latestJobOf(c, x) // the state reports a missing job
	job := gateway.DefinitionOf(view)
	isNeeded := func(p *orrerypb.Parent) bool { return p.Several || gateway.TakesUnarchived(job, p.Job) }
	if slices.ContainsFunc(x.Parents, isNeeded) {
		return check.Errorf(check.Conflict, "execution %d is only in the archive, which lacks the output, items or "+
			"secret results that it takes from the jobs before it; use orrery job run %s", x.Id, cmp.Or(job.Name, x.JobName))
	}
	return &gateway.Refusal{Override: api.OverrideConfirmed, Cause: check.Errorf(check.Conflict,
		"execution %d is only in the archive, so $ORRERY_PARENT_OUTPUT would be empty in its retry", r.Execution)}
}
