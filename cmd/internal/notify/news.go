package notify

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/incident"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
)

// This file words the changes of incidents: for people, for PagerDuty and for webhooks.

// news is what one request tells a receiver of incidents.
type news struct {
	changes []incident.Change // several only for Alertmanager, or with one event for people
	at      time.Time
	link    string // the public address of the API; "": none
	self    string // the server that sends it
}

// describe words the incident of a change: as it is now, or why it has ended. Its why is never empty.
func (n news) describe(change incident.Change) message {
	one := change.Incident
	title := cmp.Or(one.Title, change.Former.GetTitle())
	m := message{title: oneLine(title, maxTitle), output: plain(one.Excerpt), link: n.linkTo(one.Page)}
	for _, e := range one.Below {
		m.addOther(e.Job, oneLine(e.Title+": "+causeOf(e), maxLine))
	}
	text := one.Text
	if one.Cause != "" {
		text = "Cause: " + one.Cause + "\n" + text
	}
	if len(one.Title) > maxTitle {
		text = one.Title + "\n" + text
	}
	var status string
	switch {
	case change.Event == incident.Merged:
		status = "orrery status now lists it under the problem that caused it"
	case change.Told == nil:
		status = "orrery status no longer lists it"
	default:
		status = "orrery status still lists it"
	}
	m.why = cmp.Or(plain(strings.TrimSpace(text)), change.Why, fmt.Sprintf("It began %s ago, and %s.", n.ageOf(change), status))
	return m
}

// linkTo returns the address of a page of the web interface, or "" if there is no public one. The page "" is the overview.
func (n news) linkTo(page string) string {
	if n.link == "" {
		return ""
	}
	return strings.TrimRight(n.link, "/") + "/ui/#" + cmp.Or(page, "/")
}

// ageOf says for how long the incident of a change has been open.
func (n news) ageOf(change incident.Change) string {
	return api.Ago(wire.Time(cmp.Or(change.Told, change.Former).GetSinceNs()), n.at)
}

// causeOf returns the last line of an entry's excerpt, or else the first line of its cause or text.
func causeOf(e incident.Entry) string {
	if excerpt := strings.TrimSpace(e.Excerpt); excerpt != "" {
		return excerpt[strings.LastIndexByte(excerpt, '\n')+1:]
	}
	first, _, _ := strings.Cut(cmp.Or(e.Cause, e.Text), "\n")
	return first
}

// messageOf words one change.
func (n news) messageOf(change incident.Change) message {
	m := n.describe(change)
	if jobs := len(change.Incident.Below); jobs > 0 {
		m.title += fmt.Sprintf(" (jobs affected: %d)", jobs)
	}
	m.good = change.Event == incident.Resolved
	switch {
	case change.Event == incident.Changed:
		m.title = "Update: " + m.title
		isOld := func(kind string) bool { return slices.Contains(change.Former.GetKinds(), kind) }
		if added := slices.DeleteFunc(slices.Clone(change.Incident.Kinds), isOld); len(added) > 0 {
			m.why = "orrery status now also lists it as: " + strings.Join(added, ", ") + ".\n" + m.why
		}
	case change.Event == incident.Reminder:
		m.title = fmt.Sprintf("Still open after %s: %s", n.ageOf(change), m.title)
	case change.Why != "":
		m.title = "Closed: " + m.title
	case change.Event == incident.Resolved:
		m.title = "Resolved: " + m.title
	}
	return m
}

// message words all changes, which have one event. Several become a summary that names each.
func (n news) message() message {
	if len(n.changes) == 1 {
		return n.messageOf(n.changes[0])
	}
	m := message{why: sharedWhy(n.changes), othersHead: "They are:", link: n.linkTo("")}
	isClosed := slices.ContainsFunc(n.changes, func(change incident.Change) bool { return change.Why != "" })
	for _, change := range n.changes {
		line := cmp.Or(change.Incident.Title, change.Former.GetTitle())
		if cause := causeOf(change.Incident.Entry); change.Incident.Job != "" && cause != "" {
			line += ": " + cause
		}
		if isClosed && m.why == "" {
			line += ". " + cmp.Or(change.Why, "It is resolved.")
		}
		m.addOther(shortNameOf(change), oneLine(line, maxLine))
	}
	how := map[incident.Event]string{
		incident.Opened: "are new", incident.Changed: "have changed", incident.Reminder: "are still open",
		incident.Resolved: "are resolved",
	}[n.changes[0].Event]
	if isClosed {
		how = "are closed"
	}
	m.title = oneLine(fmt.Sprintf("%d incidents %s: %s", len(n.changes), how, api.ListNames(m.names)), maxTitle)
	m.good = n.changes[0].Event == incident.Resolved
	return m
}

// sharedWhy returns the [incident.Change.Why] of some changes if all have the same, or else "".
func sharedWhy(changes []incident.Change) string {
	if slices.ContainsFunc(changes, func(change incident.Change) bool { return change.Why != changes[0].Why }) {
		return ""
	}
	return changes[0].Why
}

// shortNameOf returns the job of a change, or the id of its problem.
func shortNameOf(change incident.Change) string {
	return cmp.Or(change.Incident.Job, strings.TrimPrefix(change.Incident.ID, incident.ProblemPrefix))
}

// key returns the same text for every delivery of some news, by any leader. cluster is its id, or "".
func (n news) key(cluster string) string {
	change := n.changes[0]
	told := cmp.Or(change.Told, change.Former)
	opened := cmp.Or(told.GetOpenedNs(), told.GetSinceNs())
	key := fmt.Sprintf("%08x-%d-%d-%s", hash(change.Incident.ID), opened, change.Former.GetChanges()+1, change.Event)
	return strings.TrimPrefix(cluster+"-"+key, "-")
}

// dedupKey returns PagerDuty's key for an incident. Clusters that share an account may have jobs of the same name. A job's
// key is just its name, as it always was; no name has a colon.
func (s Service) dedupKey(id string) string {
	key := cmp.Or(incident.JobOf(id), id)
	if s.cluster != "" {
		key = s.cluster + "/" + key
	}
	return cut("orrery/"+key, pagerDutyKey)
}

// pagerDuty triggers or resolves one incident. An acknowledged one is resolved there: if it were only acknowledged, the end
// of the acknowledgement could page nobody.
func pagerDuty(s Service, n news) job.Webhook {
	change := n.changes[0]
	event := map[string]any{"routing_key": s.key, "dedup_key": s.dedupKey(change.Incident.ID), "event_action": "resolve"}
	if change.Told == nil || change.Told.Acknowledged {
		return payload(event)
	}
	one := change.Incident
	m := n.describe(change)
	summary := m.title
	if cause := causeOf(one.Entry); one.Job != "" && cause != "" {
		summary += ": " + cause
	}
	details := map[string]any{"why": m.why, "output": m.output, "execution": one.Execution}
	if len(m.others) > 0 {
		details["jobs"] = m.others[:min(len(m.others), maxJobsBelow)]
	}
	event["event_action"] = "trigger"
	event["client"] = "Orrery"
	if m.link != "" {
		event["client_url"] = m.link
	}
	event["payload"] = map[string]any{
		"summary":        oneLine(summary, pagerDutyTitle),
		"source":         cmp.Or(one.Member, n.self),
		"severity":       one.Severity,
		"component":      shortNameOf(change),
		"group":          s.cluster,
		"timestamp":      one.Since.UTC().Format(time.RFC3339),
		"custom_details": details,
	}
	return payload(event)
}

// maxJobsBelow is how many jobs of a problem go to a pager or a webhook. PagerDuty takes 512 KB.
const maxJobsBelow = 1000

// incidentJSON is the body that a webhook gets for a change.
type incidentJSON struct {
	Kind     string    `json:"kind"` // always "incident"
	Event    string    `json:"event"`
	ID       string    `json:"id"`
	Cluster  string    `json:"cluster,omitempty"`
	Title    string    `json:"title"`
	Severity string    `json:"severity"`
	Since    time.Time `json:"since"`
	Text     string    `json:"text,omitempty"`
	Output   string    `json:"output,omitempty"`
	Job      string    `json:"job,omitempty"`
	Scope    string    `json:"scope,omitempty"`
	Kinds    []string  `json:"kinds,omitempty"`
	Jobs     []string  `json:"jobs,omitempty"`
	Link     string    `json:"link,omitempty"`
}

func incidentWebhook(s Service, n news) job.Webhook {
	change := n.changes[0]
	told, m := cmp.Or(change.Told, change.Former), n.describe(change)
	return s.withBearer(payload(incidentJSON{
		Kind: "incident", Event: string(change.Event), ID: told.Incident, Cluster: s.cluster,
		Title: m.title, Severity: told.Severity, Since: wire.Time(told.SinceNs).UTC(),
		Text: m.why, Output: m.output, Job: change.Incident.Job, Scope: change.Incident.Scope, Kinds: told.Kinds,
		Jobs: slices.Clip(m.names[:min(len(m.names), maxJobsBelow)]), Link: m.link,
	}))
}
