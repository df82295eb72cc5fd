package life

import (
	"crypto/sha256"
	"fmt"
	"io"
	"strings"

	jobs "github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// itemsAsked is how many items a question names: what fits the screen of a phone.
const itemsAsked = 20

// questionOf returns the question for what an execution without slots would run now: its rule, its items, and as its
// subject a hash of all that an approval covers. That has no names of jobs, so that a rename changes nothing.
func questionOf(tx *txn.Tx, x *txn.Execution, rule *orrerypb.ApprovalRule) *orrerypb.Approval {
	items, subject := itemsToApprove(tx, x), sha256.New()
	fmt.Fprintf(subject, "%d %t %x %x\n", rule.Role, rule.SecondPerson, x.Scope, items)
	writeCommand(subject, x.Def.Record.Job)
	writeInput(subject, x)
	question := &orrerypb.Approval{Rule: rule, Subject: subject.Sum(nil), ItemCount: uint32(len(items))}
	for _, item := range items[:min(len(items), itemsAsked)] {
		question.Items = append(question.Items, fmt.Sprintf("%.*s", alerts.MaxNoticeItem, item))
	}
	return question
}

// itemsToApprove returns the items that an execution would run, or its members if they are given.
func itemsToApprove(tx *txn.Tx, x *txn.Execution) (texts []string) {
	followEach(x)
	if x.Def.Job.Each.IsZero() {
		return x.Members
	}
	plan, _ := chains.PlanItems(tx, x) // with a wrong list it runs nothing
	for _, item := range plan.Items {
		texts = append(texts, item.Text)
	}
	return texts
}

// writeCommand writes what a job runs, where, and at which pace.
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

// writeInput writes the values of an execution, and the parents whose output and members it may use.
func writeInput(w io.Writer, x *txn.Execution) {
	job := &x.Def.Job
	values, err := values.Of(job, x.ExecutionRecord)
	fmt.Fprintln(w, err == nil)
	for _, v := range values {
		fmt.Fprintf(w, "%x=%x:%x\n", v.Name, v.Text, v.Sealed)
	}
	for _, p := range x.Parents {
		fmt.Fprintln(w, p.Execution, p.Outcome, p.Job == job.MemberOf)
	}
	if jobs.Followed(job) == "" {
		return
	}
	for _, name := range job.Params.Names() { // each item has its own value
		p := job.Params[name]
		fmt.Fprintf(w, "%x<%x\n", name, strings.TrimPrefix(p.From, job.Each.From+"."))
		if p.Default != nil {
			fmt.Fprintf(w, "%x\n", *p.Default)
		}
	}
}
