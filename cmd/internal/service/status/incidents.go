package status

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/explain"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/incident"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Receivers of incidents hear what the status says. This file lists a status for them, in full.

// Alerts sends incidents to receivers. It is [notify.Sender]. None of its methods waits for a receiver.
type Alerts interface {
	// Lead has the leader send the incidents of a survey. It calls survey only if there are or were receivers. With nil, it
	// stops sending, because this server no longer leads.
	Lead(ctx context.Context, survey func() incident.Survey) error

	// Follow has any server send the incidents that no leader can send.
	Follow(ctx context.Context, s incident.Survey) error

	// Changed has a value when a job may have got or lost an incident.
	Changed() <-chan struct{}
}

// noAlerts is the [Alerts] of a member that sends none.
type noAlerts struct{}

func (noAlerts) Lead(context.Context, func() incident.Survey) error { return nil }
func (noAlerts) Follow(context.Context, incident.Survey) error      { return nil }
func (noAlerts) Changed() <-chan struct{}                           { return nil }

var failingReceiver = declare(topic{name: "receiver"})

// addReceivers reports the receivers of incidents that do not take them, unless an earlier check has reported the cause.
func (r *Reporter) addReceivers(c *gateway.Client, s *api.Status) error {
	undelivered := r.member.Standing().Undelivered
	if undelivered == nil {
		return nil
	}
	all := slices.DeleteFunc(undelivered(), func(u gateway.Undelivered) bool { return u.Job != "" })
	slices.SortFunc(all, func(a, b gateway.Undelivered) int {
		return cmp.Or(cmp.Compare(a.Receiver, b.Receiver), a.Since.Compare(b.Since))
	})
	all = slices.CompactFunc(all, func(a, b gateway.Undelivered) bool { return a.Receiver == b.Receiver })
	catalog, err := c.Catalog()
	if err != nil {
		return err
	}
	for _, u := range all {
		if lacksReportedSecret(s, catalog.Scope(u.Scope), u.Receiver) {
			continue
		}
		about := subject{name: u.Receiver, scope: u.Scope, since: u.Since}
		if c.Sees(access.AllScopes) || (u.Scope != "" && c.SeesSecrets(u.Scope)) {
			failingReceiver.report(s, about, "receiver %s does not accept alerts: %s", u.Receiver, u.Err)
		}
	}
	return nil
}

// lacksReportedSecret reports whether a status says that a secret of a scope's receiver is missing or unreadable. The scope
// may be nil.
func lacksReportedSecret(s *api.Status, scope *access.Scope, name string) bool {
	if scope == nil {
		return false
	}
	var causes []string
	for i, line := range scope.Notify {
		if name != fmt.Sprintf("scope:%s:%d", scope.Name, i+1) {
			continue
		}
		for _, secret := range (access.Scope{Notify: []string{line}}).NotifySecrets() {
			causes = append(causes, unworkableScope.id(scope.Name+":"+secret), unreadableSecret.id(secret))
		}
	}
	return slices.ContainsFunc(s.Findings, func(f api.Finding) bool { return slices.Contains(causes, f.ID) })
}

// incidentsOf lists the findings of a settled status, and the concerns of its survey.
func incidentsOf(s api.Status, v survey, fateOf func(string, time.Time) string) incident.Survey {
	all := incident.Survey{At: time.Now(), Schedules: !s.JobsUnknown, Servers: describeServers(v.members), FateOf: fateOf}
	listed := map[topic]int{}
	for _, f := range s.Findings {
		all.Entries = append(all.Entries, entryOfFinding(f))
		t, _ := topicOf(f)
		all.Schedules = all.Schedules && t != overdue && t != noQuorum
		listed[t]++
		if listed[t] == maxFindings {
			all.Unsure = append(all.Unsure, incident.OfProblem(t.name+":"))
		}
	}
	if s.JobsUnknown {
		all.Unsure = []string{""}
		return all
	}
	slow, err := v.c.SlowRuns(v.now)
	concerns := slices.Clone(v.concerns)
	for _, one := range slow {
		concerns = append(concerns, &concern{Concern: one})
	}
	isComplete := err == nil && !v.cut
	views := map[string]*orrerypb.JobView{}
	behind := foreignLeads(concerns)
	for i, k := range concerns {
		if (k.folded && behind[k] == "") || k.Kind == attention.Approval { // a question has its own message, and is no alarm
			continue
		}
		if views[k.Job] == nil {
			views[k.Job], err = v.c.PeekJob(k.Job)
		}
		if views[k.Job] == nil {
			isComplete = isComplete && check.CodeOf(err) == check.NotFound
			continue
		}
		if isCuredSince(k, views[k.Job].GetState()) {
			continue
		}
		e := v.entryOf(k, views[k.Job], i < maxDescribed)
		e.Behind = behind[k]
		all.Entries = append(all.Entries, e)
	}
	if !isComplete {
		all.Unsure = append(all.Unsure, incident.JobPrefix)
	}
	return all
}

// isCuredSince reports whether the job of a failure or miss, which was read after that concern, has no undone work left.
// Otherwise its new success would make the concern look like one that no further run cures.
func isCuredSince(k *concern, job *orrerypb.JobState) bool {
	isOfRun := k.Undone != nil && (k.Kind == attention.Failed || k.Kind == attention.Missed)
	return isOfRun && job.GetUndone() == 0 && job.GetLastSuccessNs() > k.AtNs
}

// foreignLeads returns [incident.Entry.Behind] for the concerns that are folded into one of another scope. Their own team
// does not see that one.
func foreignLeads(concerns []*concern) map[*concern]string {
	behind := map[*concern]string{}
	for _, lead := range concerns {
		for _, k := range lead.stranded {
			if k.Scope != lead.Scope {
				behind[k] = incident.OfJob(lead.Job)
			}
		}
	}
	return behind
}

// describeServers returns [incident.Survey.Servers].
func describeServers(members []api.Member) string {
	var all []string
	for _, m := range members {
		if m.Server {
			all = append(all, fmt.Sprint(m.Name, ":", m.Status))
		}
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

// deliberate has the topics that a person has usually caused on purpose, or that do no harm yet.
var deliberate = []topic{
	pausedSchedule, pausedWrites, endlessPause, endingCalendar, drainedMember, leavingMember, nonVoter, undecidedArchive,
}

func entryOfFinding(f api.Finding) incident.Entry {
	e := incident.Entry{
		ID: incident.OfProblem(f.ID), Scope: f.Scope, Severity: incident.Error, Since: f.Since,
		Title: f.Text, Acknowledged: f.Acknowledged != nil,
	}
	if end := min(indexOrEnd(f.Text, ": "), indexOrEnd(f.Text, "; ")); end < len(f.Text) {
		e.Title = f.Text[:end]
		e.Text = strings.TrimLeft(f.Text[end:], ":; ")
	}
	switch t, _ := topicOf(f); {
	case t.worst, t == overdue:
		e.Severity = incident.Critical
	case slices.Contains(deliberate, t):
		e.Severity = incident.Warning
	}
	return e
}

func indexOrEnd(text, separator string) int {
	before, _, _ := strings.Cut(text, separator)
	return len(before)
}

// problemOf says what is wrong with the job of a concern, in words that follow the job's name.
func (s *survey) problemOf(k *concern) string {
	switch {
	case k.Kind != attention.Unplaced || !wire.Time(k.AtNs).Equal(s.now):
		return wordings[k.Kind].problem
	case k.Execution == 0:
		return "cannot run at its next due time"
	}
	return "waits for a member"
}

// entryOf words a concern of a job. With details, it reads the execution.
func (s *survey) entryOf(k *concern, view *orrerypb.JobView, details bool) incident.Entry {
	job := gateway.DefinitionOf(view).WithDefaults(job.ClusterConfig{})
	e := incident.Entry{
		ID: incident.OfJob(k.Job), Scope: k.Scope, Job: k.Job, Kind: k.Kind, Severity: incident.Error,
		Since: wire.Time(k.SinceNs), Title: k.Job + " " + s.problemOf(k), Page: "/jobs/" + url.PathEscape(k.Job),
		Acknowledged: k.acknowledged != nil,
		Execution:    k.Execution, Definition: job, Failures: int(k.Streak.GetFailures()),
		LastSuccess: wire.Time(cmp.Or(view.GetState().GetLastSuccessNs(), view.GetRecord().GetCreatedNs())),
	}
	if k.under != "" {
		e.Under = incident.OfProblem(k.under)
	}
	if k.Execution != 0 {
		e.Page = fmt.Sprint("/executions/", k.Execution)
	}
	if k.Kind == attention.Slow {
		e.Severity = incident.Warning
		e.Title = k.Job + " is slow"
		e.Text = fmt.Sprintf("Execution %d takes longer than it should, and is still running.", k.Execution)
		e.Acknowledged = k.Acknowledgement.GetUntilNs() > s.now.UnixNano()
		return e
	}
	e.Cause, e.Text = s.textOf(k, details)
	var x *orrerypb.ExecutionRecord
	if details && k.Execution != 0 {
		x, _ = s.c.PeekExecution(k.Execution) // without it, the message says less
		e.Excerpt = explain.LastLines(x, job)
		e.Member = onlyFailedMember(x)
	}
	s.concealForeignJobs(&e, k, x)
	if e.Member != "" && k.Kind == attention.Failed {
		e.Title += " on " + e.Member
	}
	return e
}

// textOf returns the cause of a concern, and the text with its cure.
func (s *survey) textOf(k *concern, details bool) (cause, text string) {
	a := s.describe(k, details)
	var stranded, lines []string
	for _, other := range k.stranded {
		if k.Scope == "" || other.Scope == k.Scope {
			stranded = append(stranded, other.Job)
		}
	}
	if stranded != nil {
		lines = append(lines, "Also stranded: "+api.ListNames(stranded))
	}
	if cure := a.Cure.String(); cure != "" {
		lines = append(lines, "Cure: "+cure)
	}
	return a.Cause, strings.Join(lines, "\n")
}

// onlyFailedMember returns the member on which an execution has failed or was lost, or "" unless there is exactly one.
func onlyFailedMember(x *orrerypb.ExecutionRecord) (member string) {
	for _, slot := range x.GetSlots() {
		if outcome := execution.Outcome(
			slot.Outcome,
		); outcome != execution.OutcomeFailed &&
			outcome != execution.OutcomeLost {
			continue
		}
		if member != "" && member != slot.Member {
			return ""
		}
		member = slot.Member
	}
	return member
}

// leaderless returns what this server must report itself: that it knows no leader. Of the servers that it still reaches,
// only the first by name does. A cluster that has not formed yet has lost nothing.
func (r *Reporter) leaderless() incident.Survey {
	s, standing := incident.Survey{At: time.Now()}, r.member.Standing()
	if standing.Leader != "" || standing.Cluster == "" {
		return s
	}
	s.Unsure = []string{""} // whoever reports it, it is not over
	comesFirst := func(m api.Member) bool {
		return m.Server && !m.Foreign && m.Status == api.MemberAlive && m.Name < r.self
	}
	if slices.ContainsFunc(r.member.Members(), comesFirst) {
		return s
	}
	s.Entries = []incident.Entry{{
		ID: incident.NoLeader, Severity: incident.Critical, Since: standing.Since,
		Title: r.self + " finds no leader, so jobs may have stopped",
		Text: fmt.Sprintf("%s knows no leader: %s.\nIf only the network to %[1]s has failed, the other servers may still run jobs.",
			r.self, standing.Waits),
	}}
	return s
}
