package status

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// One cause is one entry. The concerns that a member's absence or an outage of the cluster has caused go below the
// finding for that cause. A member's finding keeps its id when the member returns, so a reboot is one problem from the
// failure until the jobs are repaired.

// maxTraced is how many concerns of a survey have their job or execution read to find their cause. The others keep
// their own entries. An ordinary failure needs no read, and does not count.
const maxTraced = 2 * maxChecked

// lossReasons are the reasons for which a member's absence or restart ends an attempt.
var lossReasons = []execution.Reason{execution.ReasonSilent, execution.ReasonRestarted, execution.ReasonShutdown, execution.ReasonCutOff}

// cause is a member, or the outage, that concerns can be below.
type cause struct {
	topic   topic
	subject subject // its since is the start of the oldest concern
	text    string  // for its finding, unless another check has reported one
	away    bool    // the member is absent, expectedly or not
	alone   bool    // it is a problem even without concerns
	hidden  bool    // the caller may not see the member
	jobs    map[string]bool
}

func (c *cause) id() string { return c.topic.id(c.subject.name) }

// reaches reports whether the users who may acknowledge a cause may also acknowledge a concern.
func (c *cause) reaches(k *concern) bool { return c.subject.scope == "" || c.subject.scope == k.Scope }

// causeOfMember returns the cause for a member in any status. An unlisted member has only a name.
func causeOfMember(m api.Member, isRemote bool) *cause {
	c := &cause{topic: silentMember, subject: subject{name: m.Name}, away: m.Status == api.MemberFailed}
	role := "member "
	if isRemote {
		c.topic = absentWorker
		role = "remote worker "
	}
	if m.Remote != nil && m.Remote.Scope != access.AllScopes {
		c.subject.scope = m.Remote.Scope
	}
	switch {
	case m.Remote != nil && m.Remote.Expected:
		c.text = role + m.Name + " is away as expected, but jobs need it"
	case c.away:
		c.alone = true
		c.text = role + m.Name + " does not answer"
	case m.Status == api.MemberAlive && m.Draining:
		c.text = role + m.Name + " is drained, and has left work undone"
	case m.Status == api.MemberAlive:
		c.text = role + m.Name + " is back, but its absence has left work undone"
	default:
		c.text = role + m.Name + " is no longer in the cluster, and has left work undone"
	}
	return c
}

// tracer finds the causes of the concerns of a survey.
type tracer struct {
	*survey
	byName   map[string]api.Member
	away     []placement.Candidate // by name, like returned
	returned []placement.Candidate // alive members whose absence is still recorded
	left     int                   // of maxTraced
}

// traceCauses puts each concern below its cause, if it has one. [survey.keepCauses] then decides which causes get an
// entry.
func (s *survey) traceCauses() {
	t := tracer{survey: s, byName: map[string]api.Member{}, left: maxTraced}
	for _, m := range s.members {
		t.byName[m.Name] = m
	}
	t.away = slices.Concat(s.cluster.Failed, s.cluster.Disconnected)
	slices.SortFunc(t.away, func(a, b placement.Candidate) int { return strings.Compare(a.Member, b.Member) })
	for _, m := range s.cluster.Members {
		if t.absenceOf(m.Member) != nil {
			t.returned = append(t.returned, m)
		}
	}
	s.causes = map[string]*cause{}
	for _, k := range s.concerns {
		c := t.trace(k)
		if c != nil && !c.hidden && c.reaches(k) {
			k.under = c.id()
			s.causes[k.under] = cmp.Or(s.causes[k.under], c)
		}
	}
}

// trace returns the cause of a concern, or nil.
func (t *tracer) trace(k *concern) *cause {
	reason := execution.Reason(k.GetUndone().GetReason())
	mayBeLost := reason == "" || slices.Contains(lossReasons, reason)
	switch {
	case k.absent != "":
		return t.member(k.absent, false)
	case k.Bookings > 1: // they may have failed for different reasons
		return nil
	case k.Kind == attention.Missed && reason == execution.ReasonMisfire:
		return causeOfOutage()
	case t.left == 0:
		return nil
	case k.Kind == attention.Failed && mayBeLost:
		x := t.execution(k.Execution)
		if k.Bookings == 0 && k.SinceNs < x.GetCreatedNs() { // the job was failing before
			return nil
		}
		return t.loser(x)
	case k.Kind == attention.Stranded && mayBeLost:
		return t.loser(t.execution(k.Broken))
	case k.Kind == attention.Missed:
		return t.traceMiss(k)
	case len(t.away) == 0:
		return nil
	case k.Kind == attention.Stuck && k.Stuck.GetAwaited() == "":
		return t.holder(t.execution(k.Execution))
	case k.Kind == attention.Unplaced, k.unwatched:
		return t.firstSuited(t.away, k, t.execution(k.Execution))
	}
	return nil
}

func causeOfOutage() *cause {
	return &cause{topic: outage, text: "due times were missed while the cluster had no leader, was down or was paused"}
}

// traceMiss returns the cause of a missed run, or nil. A run that found no member may also have found all members
// full, so a member counts only if it was away at the time.
func (t *tracer) traceMiss(k *concern) *cause {
	x := t.execution(k.Execution)
	reason := execution.Reason(x.GetReason())
	wasTooLateToFire := reason == execution.ReasonStartDeadline && x.GetSkippedToNs() != 0
	lackedMember := reason == execution.ReasonUnplaced || (reason == execution.ReasonStartDeadline && x.GetHeld() == "")
	switch {
	case k.leftMembersOut() && len(x.GetLacking()) == 1:
		return t.member(items.Lacking(x)[0], false)
	case reason == execution.ReasonMisfire, wasTooLateToFire:
		return causeOfOutage()
	case !lackedMember && !k.noMember:
		return nil
	}
	at := wire.Time(k.AtNs)
	wasPresent := func(m placement.Candidate) bool {
		absence := t.absenceOf(m.Member)
		from := cmp.Or(wire.Time(absence.GetSinceNs()), t.now)
		to := cmp.Or(wire.Time(absence.GetBackNs()), t.now)
		return at.Before(from.Add(-monitorTimeout)) || at.After(to.Add(monitorTimeout)) // the precision of both times
	}
	return t.firstSuited(slices.DeleteFunc(slices.Concat(t.away, t.returned), wasPresent), k, x)
}

// execution spends one of the survey's reads, and returns an execution, or nil if there is none to read.
func (t *tracer) execution(id uint64) *orrerypb.ExecutionRecord {
	t.left--
	if id == 0 {
		return nil
	}
	x, _ := t.c.PeekExecution(id) // without it, the concern keeps its own entry
	return x
}

// firstSuited returns the first of some members that could run the job of a concern, or nil. x may be nil.
func (t *tracer) firstSuited(members []placement.Candidate, k *concern, x *orrerypb.ExecutionRecord) *cause {
	if len(members) == 0 {
		return nil
	}
	view, err := t.c.PeekJob(k.Job)
	if err != nil {
		return nil // it was deleted since
	}
	return t.member(t.cluster.FirstSuited(members, gateway.DefinitionOf(view), x), false)
}

// loser returns the member on which all unsuccessful attempts that ended an execution were lost, or nil. x may be nil.
func (t *tracer) loser(x *orrerypb.ExecutionRecord) *cause {
	var lost *orrerypb.AttemptRecord
	for _, slot := range x.GetSlots() {
		if len(slot.Attempts) == 0 || execution.Outcome(slot.Outcome) == execution.OutcomeSucceeded {
			continue
		}
		last := slot.Attempts[len(slot.Attempts)-1]
		lost = cmp.Or(lost, last)
		if last.Member != lost.Member || !isLostByMember(last) {
			return nil
		}
	}
	return t.member(lost.GetMember(), lost.GetAdmission() != 0)
}

// isLostByMember reports whether the absence or restart of its member has ended an attempt. An evicted pod or a removed
// container has the reason of a restart too, but its result names another cause.
func isLostByMember(a *orrerypb.AttemptRecord) bool {
	reason := execution.Reason(a.Reason)
	hasOtherCause := reason == execution.ReasonRestarted && api.FailureLine(a) != ""
	return slices.Contains(lossReasons, reason) && !hasOtherCause
}

// holder returns the absent member that has all running attempts of an execution, or nil. x may be nil.
func (t *tracer) holder(x *orrerypb.ExecutionRecord) *cause {
	name := ""
	for _, slot := range x.GetSlots() {
		if execution.State(slot.State) != execution.StateRunning {
			continue
		}
		name = cmp.Or(name, slot.Member)
		if slot.Member != name || t.byName[name].Status != api.MemberFailed {
			return nil
		}
	}
	return t.member(name, false)
}

// member returns the cause for a member, or nil for the name "". wasRemote counts only if the member is not listed.
func (t *tracer) member(name string, wasRemote bool) *cause {
	if name == "" {
		return nil
	}
	m, listed := t.byName[name]
	m.Name = name
	c := causeOfMember(m, m.Remote != nil || (wasRemote && !listed))
	c.hidden = !t.c.SeesMember(m)
	return c
}

// absenceOf returns the recorded absence of a listed member, or nil.
func (t *tracer) absenceOf(name string) *orrerypb.Sighting {
	if t.byName[name].Remote != nil {
		return t.memory.sighting(absentWorker.id(name))
	}
	return t.memory.sighting(silentMember.id(name))
}

// keepCauses drops the causes that get no entry, and lets the acknowledgements of the others cover their concerns. A
// cause that is over needs two concerns that would each be an entry. A survey of one job or of some scopes cannot count
// them, so it also keeps the causes that the leader has recorded.
func (s *survey) keepCauses(isWhole bool) {
	entries := map[string]int{}
	for _, k := range s.concerns {
		if k.under != "" && !k.folded && k.acknowledged == nil {
			entries[k.under]++
		}
	}
	maps.DeleteFunc(s.causes, func(id string, c *cause) bool {
		return !c.alone && entries[id] < 2 && (isWhole || s.memory.sighting(id) == nil)
	})
	for _, k := range s.concerns {
		c := s.causes[k.under]
		if c == nil {
			k.under = ""
			continue
		}
		k.acknowledged = cmp.Or(k.acknowledged, s.acknowledgementOf(c))
		if c.jobs == nil {
			c.jobs = map[string]bool{}
		}
		c.jobs[k.Job] = true
		if since := wire.Time(k.SinceNs); c.subject.since.IsZero() || since.Before(c.subject.since) {
			c.subject.since = since
		}
	}
}

// acknowledgementOf returns the acknowledgement of a cause as the caller may see it, or nil.
func (s *survey) acknowledgementOf(c *cause) *orrerypb.Acknowledgement {
	a := s.memory.acknowledgement(c.id(), c.subject.scope, s.now)
	if a == nil || s.c.Sees(c.subject.scope) {
		return a
	}
	return &orrerypb.Acknowledgement{Who: concealedAuthor, AtNs: a.AtNs, UntilNs: a.UntilNs, Lasting: a.Lasting}
}

// addCauses makes sure that each cause has a finding, and gives that the number and the sentences of its jobs.
func (s *survey) addCauses(to *api.Status) {
	for _, id := range slices.Sorted(maps.Keys(s.causes)) {
		c := s.causes[id]
		i := slices.IndexFunc(to.Findings, func(f api.Finding) bool { return f.ID == id })
		if i >= 0 {
			c.away = true // a probe notices an absence before gossip does
		} else {
			i = len(to.Findings)
			about := c.subject
			about.since = cmp.Or(s.memory.startOf(id), about.since)
			c.topic.report(to, about, "%s", c.text)
		}
		to.Findings[i].Jobs = len(c.jobs)
		to.Findings[i].Below = s.sentencesBelow(id, to.Attention)
	}
}

// sentencesBelow returns a sentence for each listed entry below a cause, and one with the number of the other jobs.
func (s *survey) sentencesBelow(id string, listed []api.Attention) (sentences []string) {
	unsaid := map[string]bool{}
	for _, k := range s.concerns {
		if k.under == id && k.acknowledged == nil && !k.folded {
			unsaid[k.Job] = true
		}
	}
	for _, a := range listed {
		if a.Under == id {
			delete(unsaid, a.Job)
			sentences = append(sentences, s.sentence(a))
		}
	}
	if len(unsaid) > 0 {
		sentences = append(sentences, fmt.Sprintf("and %d more: see orrery job attention", len(unsaid)))
	}
	return sentences
}
