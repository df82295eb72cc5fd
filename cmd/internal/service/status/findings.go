package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/check"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// The checks of a status add findings: the problems that are in no job's attention. [Reporter.settle] gives each its
// start and its acknowledgement, and makes sentences of those that have none.

// topic is a sort of findings. The id of one is its topic's name and, if there can be several, a colon and its subject.
// Ids are stored, and are part of the API.
type topic struct {
	name  string
	kind  string // "": api.KindCluster
	worst bool   // its findings come first
	more  string // after the number of those beyond maxItems; "": each has its sentence
}

// topics has all by name. The declarations below fill it.
var topics = map[string]topic{}

func declare(t topic) topic {
	topics[t.name] = t
	return t
}

var (
	noLeader     = declare(topic{name: "no-leader"})
	silentLeader = declare(topic{name: "leader", worst: true})
	noQuorum     = declare(topic{name: "quorum", worst: true})
	quorumAtRisk = declare(topic{name: "quorum-at-risk", worst: true})
	overdue      = declare(topic{name: "overdue"})
	outage       = declare(topic{name: "outage"})
	bugs         = declare(topic{name: "bugs"})
	unknownState = declare(topic{name: "state-unknown"})
	splitStates  = declare(topic{name: "states-split", worst: true})
	diverged     = declare(topic{name: "diverged", worst: true})
	rebuilt      = declare(topic{name: "rebuilt"})
	drill        = declare(topic{name: "drill", worst: true})

	silentMember   = declare(topic{name: "member"})
	absentWorker   = declare(topic{name: "worker", kind: api.KindWorker})
	copiedKey      = declare(topic{name: "copied-key", kind: api.KindWorker, more: "more workers have a copied key"})
	foreignServer  = declare(topic{name: "foreign"})
	oldServer      = declare(topic{name: "too-old"})
	outdatedMember = declare(topic{name: "outdated", more: "more members run an earlier release"})
	memberTrouble  = declare(topic{name: "trouble"})
	leavingMember  = declare(topic{name: "leaving"})
	drainedMember  = declare(topic{name: "drained"})
	nonVoter       = declare(topic{name: "non-voter"})
	laggingServer  = declare(topic{name: "behind"})
	brokenLink     = declare(topic{name: "links"})
	shortOfMemory  = declare(topic{name: "memory"})
	wrongClock     = declare(topic{name: "clock"})
	wrongClocks    = declare(topic{name: "clocks"})

	failingArchive   = declare(topic{name: "archive"})
	undecidedArchive = declare(topic{name: "archive-off"})
	unreadArchive    = declare(topic{name: "archive-unread"})
	rolledBack       = declare(topic{name: "rollback"})
	unsentSnapshot   = declare(topic{name: "snapshot"})
	unsentOutput     = declare(topic{name: "output", more: "more members have output that waits to be archived"})
	fullTable        = declare(topic{name: "full"})
	fullShare        = declare(topic{name: "share", more: "more scopes have used up their share of a cluster limit"})

	pausedSchedule   = declare(topic{name: "schedule-paused", kind: api.KindPause})
	pausedWrites     = declare(topic{name: "writes-paused", kind: api.KindPause})
	endlessPause     = declare(topic{name: "pause", kind: api.KindPause, more: "more pauses have no end"})
	unreadablePause  = declare(topic{name: "unreadable-pause", kind: api.KindPause})
	endingCalendar   = declare(topic{name: "calendar", kind: api.KindCalendar, more: "more calendars run out of dates"})
	smallResource    = declare(topic{name: "resource", kind: api.KindResource, more: "more resources are too small"})
	unreadableSecret = declare(topic{name: "secret", more: "more secrets cannot be read"})
	unworkableScope  = declare(topic{
		name: "scope", kind: api.KindScope, more: "more scopes have no member or lack a secret",
	})

	upgradedJob = declare(topic{
		name: strings.TrimSuffix(attention.UpgradeProblem, ":"), kind: api.KindJob, more: "more jobs were changed by the upgrade",
	})
	orphanedRun = declare(topic{name: "orphan", kind: api.KindJob})
	bothSides   = declare(topic{name: "both-sides", kind: api.KindJob, more: "more jobs may be running twice, " +
		"in the cluster and elsewhere"})
	earlyJob      = declare(topic{name: "early", kind: api.KindJob})
	uncountedJobs = declare(topic{name: "uncounted", kind: api.KindJob})
)

// maxFindings is how many findings of a topic a status lists, and how many acknowledged ones.
const maxFindings = 100

// subject is what a finding is about. The zero value is the whole cluster.
type subject struct {
	name  string
	scope string    // whose role run may acknowledge it; "": the whole cluster's
	since time.Time // when the problem began; zero: unknown
}

// id returns that of the topic's finding about a subject, which may be "".
func (t topic) id(subject string) string { return strings.TrimSuffix(t.name+":"+subject, ":") }

// report adds a finding to a status.
func (t topic) report(s *api.Status, about subject, format string, args ...any) {
	f := api.Finding{
		ID:    t.id(about.name),
		Kind:  cmp.Or(t.kind, api.KindCluster),
		Text:  fmt.Sprintf(format, args...),
		Since: about.since,
	}
	if about.scope != access.AllScopes {
		f.Scope = about.scope
	}
	if t.worst {
		s.Findings = slices.Insert(s.Findings, 0, f)
	} else {
		s.Findings = append(s.Findings, f)
	}
}

// topicOf returns the topic of a finding, and the name of its subject.
func topicOf(f api.Finding) (topic, string) {
	name, about, _ := strings.Cut(f.ID, ":")
	return topics[name], about
}

// settle completes the findings of a status, and adds their sentences. Without the state, none is acknowledged.
func (r *Reporter) settle(c *gateway.Client, s *api.Status) {
	var m memory
	if len(s.Findings) > 0 && !s.JobsUnknown {
		m, _ = recall(c)
	}
	now := time.Now()
	for i := range s.Findings {
		f := &s.Findings[i]
		f.Since = cmp.Or(f.Since, m.startOf(f.ID))
		if a := m.acknowledgement(f.ID, f.Scope, now); a != nil {
			f.Acknowledged = fromAcknowledgement(a)
			f.Since = cmp.Or(f.Since, wire.Time(m.known[f.ID].GetSinceNs()))
		}
		f.Since = r.starts.see(f.ID, f.Since, now)
		if !c.Sees(f.Scope) {
			conceal(f)
		}
	}
	word(s)
}

// concealedAuthor stands for the author of an acknowledgement in a scope that the caller may not read.
const concealedAuthor = "its owners"

// conceal removes from a finding what belongs to a scope that the caller may not read.
func conceal(f *api.Finding) {
	f.Scope = ""
	if f.Acknowledged != nil {
		f.Acknowledged.By = concealedAuthor
		f.Acknowledged.Note = ""
	}
}

func fromAcknowledgement(a *orrerypb.Acknowledgement) *api.Acknowledgement {
	return &api.Acknowledgement{
		By:      a.GetWho(),
		Note:    a.GetNote(),
		At:      wire.Time(a.GetAtNs()),
		Until:   wire.Time(a.GetUntilNs()),
		Lasting: a.GetLasting(),
	}
}

// word puts sentences about the findings that nobody has acknowledged around those about attention, counts both, and
// shortens the list of findings. A finding with jobs is never merged or left out, and their sentences follow its own.
func word(s *api.Status) {
	s.AllProblems = s.AllAttention
	open := map[topic][]string{} // the names of the subjects
	for _, f := range s.Findings {
		if f.Acknowledged != nil {
			continue
		}
		s.AllProblems++
		s.AllEntries++
		if f.Jobs == 0 {
			t, name := topicOf(f)
			open[t] = append(open[t], name)
		}
	}
	var before, after api.Status
	var listed []api.Finding
	said, known := map[topic]int{}, map[topic]int{}
	for _, f := range s.Findings {
		if f.Jobs > 0 {
			listed = append(listed, f)
			sayCause(&before, f)
			continue
		}
		t, _ := topicOf(f)
		to, count := &before, said
		if f.Kind == api.KindJob || f.Kind == api.KindScope {
			to = &after
		}
		if f.Acknowledged != nil {
			count = known
		} else if text := t.sentence(f, said[t], open[t]); text != "" {
			to.ProblemOf(f.Kind, "%s", text)
		}
		count[t]++
		if count[t] <= maxFindings {
			listed = append(listed, f)
		}
	}
	s.Findings = listed
	s.Problems = append(slices.Insert(s.Problems, 0, before.Problems...), after.Problems...)
	s.ProblemKinds = append(slices.Insert(s.ProblemKinds, 0, before.ProblemKinds...), after.ProblemKinds...)
	s.OtherProblems = slices.Concat(before.OtherProblems, after.OtherProblems)
	if before.ProblemsUnder != nil {
		s.ProblemsUnder = append(before.ProblemsUnder, make([]string, len(s.Problems)-len(before.ProblemsUnder))...)
	}
}

// sayCause adds the sentences of a finding and of the jobs below it, unless the finding is acknowledged.
func sayCause(s *api.Status, f api.Finding) {
	if f.Acknowledged != nil {
		return
	}
	s.ProblemOf(f.Kind, "%s", f.Text)
	s.ProblemsUnder = append(s.ProblemsUnder, make([]string, len(s.Problems)-len(s.ProblemsUnder))...)
	for _, sentence := range f.Below {
		s.AttentionProblem(api.KindJob, "%s", sentence)
		s.ProblemsUnder = append(s.ProblemsUnder, f.ID)
	}
}

// sentence returns what to say for the i-th finding about some subjects, or "" if an earlier sentence covers it.
func (t topic) sentence(f api.Finding, i int, subjects []string) string {
	merged := t == absentWorker && len(subjects) > 1
	switch {
	case merged && i == 0:
		return describeAbsent(subjects)
	case merged, t.more != "" && i > maxItems:
		return ""
	case t.more != "" && i == maxItems:
		return fmt.Sprintf("%d %s", len(subjects)-maxItems, t.more)
	}
	return f.Text
}

// AcknowledgeProblem acknowledges a finding of the caller's status, and returns it. The error is NotFound if the status
// has none with that id.
func (r *Reporter) AcknowledgeProblem(c *gateway.Client, id string, request api.Acknowledge) (api.Finding, error) {
	all := r.Status(c).Findings
	f, invalid := api.Finding{ID: id}, error(nil)
	if i := slices.IndexFunc(all, func(f api.Finding) bool { return f.ID == id }); i >= 0 {
		f = all[i]
	} else {
		invalid = check.Errorf(check.NotFound, "no problem %q: orrery problem list shows the current problems", id)
	}
	if request.Lasting {
		request.For = cmp.Or(request.For, api.Duration(attention.AcknowledgedFor))
	}
	err := c.Unless(invalid).AcknowledgeProblem(&orrerypb.AcknowledgeProblem{
		Id:      id,
		Scope:   f.Scope,
		SinceNs: wire.Nanos(f.Since),
		Note:    request.Note,
		ForNs:   int64(request.For),
	})
	if err != nil {
		return f, err
	}
	known, err := c.KnownProblems()
	if a := known[id].GetAcknowledgement(); a.GetUntilNs() != 0 && c.Sees(a.Scope) { // a sighting has an empty one
		f.Acknowledged = fromAcknowledgement(a)
	}
	return f, err
}
