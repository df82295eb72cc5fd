package incident

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/attention"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const (
	// OpenAfter is how long a problem of the cluster lasts before it is an incident. It is longer than an election, or the
	// restart of an agent.
	OpenAfter = 20 * time.Second

	// ResolveAfter is how long an incident must be gone before it is resolved. By then a new leader has found the problems
	// that only leaders know, such as a receiver that does not answer.
	ResolveAfter = 15 * time.Second

	// RemindEvery is how often an incident is mentioned again, unless it is acknowledged.
	RemindEvery = 24 * time.Hour
)

// Event says how an incident differs from what a receiver was told. Webhooks get these words.
type Event string

// The events, most urgent first. Each incident begins with Opened, and ends with Resolved or Merged.
const (
	Opened       Event = "opened"
	Changed      Event = "changed"  // its job has another kind of problem, or its problem has hit more jobs
	Resolved     Event = "resolved" // it is no longer in the status
	Merged       Event = "merged"   // its job is now below a problem, whose incident covers it
	Acknowledged Event = "acknowledged"
	Reminder     Event = "reminder" // a day has passed, or its acknowledgement has ended
	Eased        Event = "eased"    // it has fewer kinds or jobs, which is no news for people
)

var urgency = []Event{Opened, Changed, Resolved, Merged, Acknowledged, Reminder, Eased}

// Change is one difference.
type Change struct {
	Event    Event
	Incident Incident       // as it is now; only its ID and Job once it has ended
	Former   *orrerypb.Told // nil: it is opened, and was never announced
	Told     *orrerypb.Told // what to store once the receiver has the change; nil: the incident has ended

	// Why is a sentence for an incident that is resolved although nothing was repaired, such as "The job was deleted."
	Why string
}

// ID returns the id of the incident.
func (c Change) ID() string { return cmp.Or(c.Told, c.Former).GetIncident() }

// End returns the change that resolves what a receiver was told.
func End(former *orrerypb.Told) Change {
	id := former.Incident
	return Change{Event: Resolved, Incident: Incident{Entry: Entry{ID: id, Job: JobOf(id)}}, Former: former}
}

// Announce returns what to store before some changes are sent: that their new incidents may be open, and their ended ones
// closed. The sender may crash before it has the answer. A new incident would then never be resolved if the problem ends
// before the next sender looks, and an ended one never be opened again if it returns.
func Announce(changes []Change) (all []Change) {
	for _, change := range changes {
		switch {
		case change.Former == nil:
			change.Told = proto.CloneOf(change.Told)
			change.Told.Changes = 0
		case change.Told == nil && change.Former.Ending == "":
			change.Told = proto.CloneOf(change.Former)
			change.Told.Ending = string(change.Event)
		default:
			continue
		}
		all = append(all, change)
	}
	return all
}

// Open returns a reminder of each incident that a receiver was told, that is still there, and that is not acknowledged.
// Nothing needs to be stored for these.
func Open(incidents []Incident, told []*orrerypb.Told) (all []Change) {
	known := byIncident(told)
	for _, now := range incidents {
		if one := known[now.ID]; one != nil && !one.Acknowledged {
			all = append(all, Change{Event: Reminder, Incident: now, Former: one, Told: one})
		}
	}
	return all
}

func byIncident(told []*orrerypb.Told) map[string]*orrerypb.Told {
	known := map[string]*orrerypb.Told{}
	for _, one := range told {
		known[one.Incident] = one
	}
	return known
}

// Tracker compares the incidents of one receiver with what that was told. It only remembers since when incidents have been
// gone, so a new leader begins with the zero value.
type Tracker struct {
	goneSince map[string]time.Time
}

// Changes returns what a receiver must be sent so that it knows the incidents of a survey. The most urgent come first, and
// of those the newest: a new failure does not wait behind a thousand older ones.
func (t *Tracker) Changes(s Survey, incidents []Incident, told []*orrerypb.Told) (all []Change) {
	known := byIncident(told)
	below := map[string]bool{} // the jobs that are below a problem of which the receiver hears
	for _, now := range incidents {
		former := known[now.ID]
		if former.GetEnding() != "" { // it is opened again once the receiver has that end
			continue
		}
		delete(known, now.ID)
		event := eventFor(now, former, s.At)
		if event != "" {
			all = append(all, Change{Event: event, Incident: now, Former: former, Told: toldOf(now, former, event, s.At)})
		}
		for _, e := range now.Below {
			below[e.ID] = below[e.ID] || former != nil || event != ""
		}
	}
	listed := map[string][]attention.Kind{} // by id; a problem has the kind ""
	if len(known) > 0 {
		for _, e := range s.Entries {
			listed[e.ID] = append(listed[e.ID], e.Kind)
		}
	}
	goneSince := map[string]time.Time{}
	for _, former := range told {
		id := former.Incident
		if former.Ending != "" {
			ended := End(former)
			ended.Event = Event(former.Ending)
			all = append(all, ended)
			continue
		}
		isCovered, isBelow := below[id]
		if known[id] == nil || (isBelow && !isCovered) || s.isUnsureOf(id) {
			continue
		}
		goneSince[id] = cmp.Or(t.goneSince[id], s.At)
		ended := End(former)
		if isBelow {
			ended.Event = Merged
		} else if isStillListed(former, listed[id]) {
			ended.Why = "orrery status still lists it, but this receiver is no longer notified of it."
		}
		if s.At.Sub(goneSince[id]) >= ResolveAfter {
			all = append(all, ended)
		}
	}
	t.goneSince = goneSince
	slices.SortStableFunc(all, func(a, b Change) int {
		return cmp.Or(
			cmp.Compare(slices.Index(urgency, a.Event), slices.Index(urgency, b.Event)),
			b.Incident.Since.Compare(a.Incident.Since),
		)
	})
	return all
}

// isStillListed reports whether the status still lists an incident that a receiver was told. kinds are those that it has now.
func isStillListed(told *orrerypb.Told, kinds []attention.Kind) bool {
	return slices.ContainsFunc(kinds, func(kind attention.Kind) bool { return kind == "" || slices.Contains(told.Kinds, kind) })
}

// Explain gives the changes that resolve the incident of a job its fate as their Why, if it has one.
func (s Survey) Explain(changes []Change) {
	for i, change := range changes {
		if s.FateOf != nil && change.Event == Resolved && change.Incident.Job != "" {
			changes[i].Why = cmp.Or(s.FateOf(change.Incident.Job, wire.Time(change.Former.SinceNs)), change.Why)
		}
	}
}

func (s Survey) isUnsureOf(id string) bool {
	return slices.ContainsFunc(s.Unsure, func(prefix string) bool { return strings.HasPrefix(id, prefix) })
}

// eventFor returns how a present incident differs from what was told, or "". former may be nil.
func eventFor(now Incident, former *orrerypb.Told, at time.Time) Event {
	isNew := func(kind string) bool { return !slices.Contains(former.Kinds, kind) }
	switch {
	case former == nil && (now.Acknowledged || (now.Job == "" && at.Sub(now.Since) < OpenAfter)):
		return ""
	case former.GetChanges() == 0 && !now.Acknowledged:
		return Opened
	case now.Acknowledged && former.Acknowledged:
		return ""
	case now.Acknowledged:
		return Acknowledged
	case slices.ContainsFunc(now.Kinds, isNew), len(now.Below) > int(former.Jobs):
		return Changed
	case former.Acknowledged, at.Sub(wire.Time(former.ToldNs)) >= RemindEvery:
		return Reminder
	case len(now.Kinds) < len(former.Kinds), len(now.Below) < int(former.Jobs):
		return Eased
	}
	return ""
}

// toldOf returns what a receiver knows of an incident after an event.
func toldOf(now Incident, former *orrerypb.Told, event Event, at time.Time) *orrerypb.Told {
	told := &orrerypb.Told{
		Incident:     now.ID,
		Scope:        now.Scope,
		Title:        now.Title,
		Severity:     cmp.Or(former.GetSeverity(), string(now.Severity)),
		Kinds:        now.Kinds,
		Jobs:         uint32(len(now.Below)),
		Acknowledged: now.Acknowledged,
		SinceNs:      cmp.Or(former.GetSinceNs(), wire.Nanos(now.Since)),
		OpenedNs:     cmp.Or(former.GetOpenedNs(), at.UnixNano()),
		ToldNs:       at.UnixNano(),
		Changes:      former.GetChanges() + 1,
	}
	if event == Eased || event == Acknowledged { // its end must name what people have read
		told.Title = former.Title
		told.ToldNs = former.ToldNs
	}
	return told
}
