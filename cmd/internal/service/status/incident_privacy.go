package status

import (
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/incident"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// The leader words incidents with the right to read all scopes, and a team may receive them. So the entry of a scope's job
// must lose what it says about the jobs of other scopes.

// concealForeignJobs replaces the cause and the text of an entry if they name a job outside its scope, and the text also if
// the cure is up to such a job. x is the execution of the concern, or nil.
func (s *survey) concealForeignJobs(e *incident.Entry, k *concern, x *orrerypb.ExecutionRecord) {
	if k.Scope == "" {
		return
	}
	isForeign := func(name string) bool {
		if name == k.Job {
			return false
		}
		view, _ := s.c.PeekJob(name) // without it, the job counts as foreign
		return view.GetState().GetScope() != k.Scope
	}
	related := relatedJobs(k, e.Definition, x)
	if slices.ContainsFunc(namedIn(e.Cause, related), isForeign) {
		e.Cause = "it involves a job of another scope"
	}
	if isForeign(k.Culprit) || slices.ContainsFunc(namedIn(e.Text, related), isForeign) {
		e.Text = "See orrery why " + k.Job
	}
}

// relatedJobs returns the jobs that the words for a concern can name. x may be nil.
func relatedJobs(k *concern, j job.Job, x *orrerypb.ExecutionRecord) []string {
	names := slices.Concat([]string{k.Culprit, k.Stuck.GetAwaited(), j.MemberOf}, k.Behind, x.GetWaitsFor())
	for _, need := range slices.Concat(j.Needs, j.WaitFor) {
		names = append(names, need.Job)
	}
	for _, parent := range x.GetParents() {
		names = append(names, parent.Job)
	}
	return names
}

// namedIn returns those of some names that are words of a text.
func namedIn(text string, names []string) []string {
	words := strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(" \n,;:()'\"", r) })
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return !slices.Contains(words, name) && !slices.Contains(words, name+".")
	})
}
