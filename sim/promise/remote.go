package promise

import (
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/store"
)

// Remote is the token of a remote worker.
type Remote struct {
	Scope       string // "": any
	Tags        map[string]string
	ForgetAfter time.Duration // 0: never
}

// Disclosure is something about a job that a server has sent to a remote worker.
type Disclosure struct {
	At             time.Duration
	Server, Worker string
	Admission      uint64 // of the worker
	Kind           DisclosureKind
	Job            job.UID
	Fence          execution.Fence // of an attempt
	Inquiry        bool            // it is for another incarnation, so the worker only says whether it has started it
	Secrets        string          // the names of those whose values came with it: sorted, and separated by spaces
}

// DisclosureKind says what was sent, in the words of the evidence.
type DisclosureKind string

// The kinds of disclosures.
const (
	AnAttempt      DisclosureKind = "an attempt"
	AFileTrigger   DisclosureKind = "a file trigger"
	ABrokerTrigger DisclosureKind = "a broker trigger"
	ADefinition    DisclosureKind = "the definition"
)

// removalTakes is how long a removed worker may still be sent something.
const removalTakes = 5 * time.Second

// trusted returns the members that are no remote workers.
func (h *History) trusted() []Member {
	return slices.DeleteFunc(slices.Clone(h.Members), func(m Member) bool { return m.Remote != nil })
}

// Removals returns when remote workers were removed, by admission.
func (h *History) Removals() map[uint64]time.Duration {
	at := map[uint64]time.Duration{}
	for i := range h.Commits {
		for _, e := range h.Commits[i].Events {
			if e.GetKind() == store.EventWorkerRemoved {
				at[e.GetAdmission()] = h.Commits[i].At
			}
		}
	}
	return at
}

// names reports whether a job is meant for a member. For a remote worker, it must have the scope of the token, and it
// or its scope must ask for one of the token's tags.
func (c *catalog) names(v *version, m Member) bool {
	if m.Remote == nil {
		return true
	}
	for key, value := range m.Remote.Tags {
		asked, _, _ := strings.Cut(v.def.Tags[key], ":")
		if asked == value || c.scopes[v.def.Scope()].Members[key] == value {
			return m.Remote.Scope == "" || m.Remote.Scope == v.def.Scope()
		}
	}
	return false
}

// checkDisclosures checks that remote workers are sent only the attempts and file triggers of jobs that name them, and
// nothing once they are removed.
func (t *checker) checkDisclosures() {
	removed, secrets := t.Removals(), t.secretChanges()
	for _, d := range t.Disclosures {
		j := t.ledger().byUID[d.Job]
		if j == nil || !t.covers(j.name) {
			continue
		}
		t.checks++
		why := ""
		switch at, gone := removed[d.Admission]; {
		case gone && d.At > at+removalTakes:
			why = "was removed at " + Moment(at)
		case d.Kind != AnAttempt && d.Kind != AFileTrigger:
			why = "is a remote worker"
		case !t.hasNamed(j, t.member(d.Worker), d.At):
			why = "that job does not name"
		}
		if why != "" {
			t.violation(d.At, "at %s, %s sent %s of %s to %s, which %s",
				moment(d.At), d.Server, d.Kind, j.name, d.Worker, why)
			continue
		}
		t.checkSecrets(d, secrets)
	}
}

// hasNamed reports whether a job has named a member by some time. An execution keeps its version, so
// earlier ones count.
func (t *checker) hasNamed(j *jobFacts, m Member, by time.Duration) bool {
	return slices.ContainsFunc(j.versions, func(v *version) bool {
		return v.at <= by &&
			slices.ContainsFunc(t.ledger().catalogs, func(c *catalog) bool { return c.at <= by && c.names(v, m) })
	})
}
