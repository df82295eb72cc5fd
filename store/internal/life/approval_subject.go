package life

import (
	"crypto/sha256"
	"fmt"
	"io"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// itemsAsked is how many items an approval request lists by name: as many as fit on the screen of a phone.
const itemsAsked = 20

// newApprovalRequest returns the request to approve what an execution without slots would run now. The request's
// subject is a hash of everything that an approval covers: the rule, the scope, the items, the command and the input.
// The hash includes no job names, so renaming a job keeps approvals valid.
func newApprovalRequest(tx *txn.Tx, x *txn.Execution, rule *orrerypb.ApprovalRule) *orrerypb.Approval {
	items, subject := plannedNames(tx, x), sha256.New()
	fmt.Fprintf(subject, "%d %t %x %x\n", rule.Role, rule.SecondPerson, x.Scope, items)
	writeCommand(subject, x.Def.Record.Job)
	writeInput(subject, x)
	request := &orrerypb.Approval{Rule: rule, Subject: subject.Sum(nil), ItemCount: uint32(len(items))}
	for _, item := range items[:min(len(items), itemsAsked)] {
		request.Items = append(request.Items, fmt.Sprintf("%.*s", alerts.MaxNoticeItem, item))
	}
	return request
}

// plannedNames returns the items that an execution would run. For a job without each, it returns the members that the
// execution is bound to, if any.
func plannedNames(tx *txn.Tx, x *txn.Execution) (texts []string) {
	dropOutdatedItems(x)
	if x.Def.Job.Each.IsZero() {
		return x.Members
	}
	plan, _ := chains.PlanItems(tx, x) // an invalid list runs nothing
	for _, item := range plan.Items {
		texts = append(texts, item.Text)
	}
	return texts
}

// writeCommand adds to an approval's hash the fields of a job that say what runs, where, and at which pace. An edit of
// another field, such as the schedule, keeps the approval valid.
func writeCommand(w io.Writer, job *orrerypb.Job) {
	covered := &orrerypb.Job{
		Executor:         job.Executor,
		ExecutorConfig:   job.ExecutorConfig,
		Tags:             job.Tags,
		Targets:          job.Targets,
		Compat:           job.Compat,
		Parallel:         job.Parallel,
		ParallelPercent:  job.ParallelPercent,
		Canary:           job.Canary,
		StopAfter:        job.StopAfter,
		StopAfterPercent: job.StopAfterPercent,
		Each:             &orrerypb.Each{Name: job.Each.GetName(), Params: job.Each.GetParams()},
	}
	fmt.Fprintf(w, "%x\n", records.Encode(covered))
}

// RunsTheSame reports whether two versions of a job would ask for the same approvals: they have the same command, the
// same sources of values and items, and the same scope.
func RunsTheSame(a, b *orrerypb.Job) bool {
	describe := func(job *orrerypb.Job) string {
		var text strings.Builder
		writeCommand(&text, job)
		text.WriteString(records.Encode(&orrerypb.Job{
			Params: job.Params, Each: job.Each, Needs: job.Needs, MemberOf: job.MemberOf,
		}))
		return text.String() + facts.ScopeOfJob(job)
	}
	return describe(a) == describe(b)
}

// writeInput adds to an approval's hash the parameter values of an execution, and the parent executions whose output
// and members it may use.
func writeInput(w io.Writer, x *txn.Execution) {
	j := &x.Def.Job
	values, err := values.Of(j, x.ExecutionRecord)
	fmt.Fprintln(w, err == nil)
	for _, v := range values {
		fmt.Fprintf(w, "%x=%x:%x\n", v.Name, v.Text, v.Sealed)
	}
	for _, p := range x.Parents {
		fmt.Fprintln(w, p.Execution, p.Outcome, p.Job == j.MemberOf)
	}
	if job.Followed(j) == "" {
		return
	}
	// A job that follows its parent item by item has other values for each item, so hash where the values come from.
	for _, name := range j.Params.Names() {
		p := j.Params[name]
		fmt.Fprintf(w, "%x<%x\n", name, strings.TrimPrefix(p.From, j.Each.From+"."))
		if p.Default != nil {
			fmt.Fprintf(w, "%x\n", *p.Default)
		}
	}
}
