package starts

import (
	"cmp"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/auth"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// runManually creates the execution that a user has asked for, and admits it under the job's overlap policy. A disabled
// job can be run in this way too, except as [refuseDisabled] says.
func runManually(tx *txn.Tx, command *orrerypb.Manual) *orrerypb.Answer {
	j := tx.JobNamed(command.Job)
	if j == nil {
		return apply.Refuse(check.NotFound, "no job %q", command.Job)
	}
	if command.Unknown {
		return apply.Outdated("job %q was created while its run was computed", j.Name)
	}
	if refused := cmp.Or(txn.RefuseElsewhere(j), refuseDisabled(j)); refused != nil {
		return refused
	}
	plan, err := planChosen(tx, &j.Def.Job, command.Items)
	if err != nil {
		return apply.Refuse(check.Invalid, "job %q: %v", j.Name, err)
	}
	x := tx.NewExecution(j, execution.CauseManual)
	if len(plan.Items) > 0 {
		limitToChosen(x, plan)
	}
	x.RequestId = tx.Request
	x.Date = command.Date
	x.Given = command.Values
	x.Author = starter(tx)
	x.OwnDate = command.OwnDate
	owed.Mark(tx, j, x)
	life.Admit(tx, j, x, nil)
	return txn.CreatedExecution(j, x)
}

// refuseDisabled refuses the manual run of a disabled job that has "compat: dkron" and no parent jobs, as Dkron does.
// It returns nil for every other job.
func refuseDisabled(j *txn.Job) *orrerypb.Answer {
	if defs.IsDkronCompatible(j.Def) && j.Disabled && len(j.Def.Job.Needs) == 0 {
		return apply.Refuse(check.NotFound, "job %q is disabled; with compat: dkron it must be enabled to run", j.Name)
	}
	return nil
}

// starter returns the author to record in an execution that the current command starts, or nil if the author is
// anonymous. The result has only the author's identity, because a backfill repeats it in every execution. The audit log
// has the details.
func starter(tx *txn.Tx) *orrerypb.Author {
	if tx.Author.GetWho() == "" || tx.Author.Way == auth.WayAnonymous {
		return nil
	}
	return chains.IdentityOf(tx.Author)
}

// planChosen returns the plan for a manual run that is limited to the named items or members. Without names, the plan
// is empty.
//
// If the job's definition has a fixed list, each name must be in the list, and keeps its index: choosing c from [a, b,
// c] runs item 2 of a list of three. For any other job, the names themselves form the list.
func planChosen(tx *txn.Tx, j *job.Job, names []string) (chains.ItemPlan, error) {
	if len(names) == 0 {
		return chains.ItemPlan{}, nil
	}
	onAll := j.Placement(tx.State.Config()).Targets == placement.TargetsAll
	if !j.FansOut() && !onAll {
		return chains.ItemPlan{}, check.Invalidf(
			"it has no items, as it has none of each, parallel and stop_after, and does not run on all members")
	}
	each := j.Each
	if each.IsZero() || each.From != "" {
		each.From = ""
		each.List = withoutRepeats(names)
	}
	texts, err := each.Items(nil, nil)
	if err != nil {
		return chains.ItemPlan{}, err
	}
	var all []*orrerypb.ItemRow
	for i, text := range texts {
		all = append(all, &orrerypb.ItemRow{Index: uint32(i), Text: text})
	}
	rows, err := items.FindAll(all, names)
	plan := chains.ItemPlan{Total: len(texts), ByIndex: !job.KeyedByText(texts)}
	for _, row := range rows {
		plan.Items = append(plan.Items, &orrerypb.Item{Index: row.Index, Text: row.Text})
	}
	return plan, err
}

// limitToChosen limits the new execution x to the items in plan, which comes from [planChosen]. If the job lacks the
// key each, the items are the names of members.
func limitToChosen(x *txn.Execution, plan chains.ItemPlan) {
	x.Chosen = true
	x.PartOfList = true
	x.Rerun = plan.Items
	x.Total = uint32(plan.Total)
	if !x.Def.Job.Each.IsZero() {
		x.ByIndex = plan.ByIndex
		return
	}
	for _, item := range x.Rerun {
		x.Members = append(x.Members, item.Text)
		item.Text = ""
	}
}

// withoutRepeats returns names without duplicates, in the order of their first occurrence.
func withoutRepeats(names []string) (distinct []string) {
	seen := map[string]bool{}
	for _, name := range names {
		if !seen[name] {
			distinct = append(distinct, name)
		}
		seen[name] = true
	}
	return distinct
}
