package promise

import "time"

// This file has what incidents-match judges: the messages that receivers took, and what the status listed.

// Incidents is the part of a history about receivers of incidents. It is empty unless the engine sends incidents.
type Incidents struct {
	Receivers []Receiver
	Messages  []IncidentMessage
	Readings  []StatusReading // about one a second, from Healed on; a request that failed has none
}

// Receiver is a receiver of incidents.
type Receiver struct {
	Name    string // in the scenario
	Problem string // the id of the problem that the status lists while the receiver fails
}

// IncidentMessage is a message that a receiver took.
type IncidentMessage struct {
	At        time.Duration
	Receiver  string
	Sender    string // the member
	Incident  string // such as job:backup or problem:member:m2
	Event     string // opened, changed, reminder, merged or resolved
	Key       string // its Idempotency-Key
	Confirmed bool   // the receiver answered with a success; otherwise the sender must assume that it was lost
}

// StatusReading is what `orrery status` listed at one time.
type StatusReading struct {
	At       time.Duration
	Problems []string    // the ids of the cluster's problems, such as member:m2
	Jobs     []JobReason // without those that are below a problem
	Cut      bool        // there were more entries of jobs than a status lists
}

// JobReason is one reason why a job needs attention.
type JobReason struct {
	Job  string
	Kind string // such as failed
}

// IncidentsBound is how long after the last fault the open incidents of receivers must equal the status.
const IncidentsBound = time.Minute

// The ids of incidents, as receivers get them.
const (
	jobIncident      = "job:"
	problemIncident  = "problem:"
	noLeaderIncident = problemIncident + "no-leader" // servers send it without a leader, each for itself
)

// closes reports whether the message ends its incident.
func (m *IncidentMessage) closes() bool { return m.Event == "resolved" || m.Event == "merged" }

// incidentsMatch checks that no receiver heard of anything twice, and that all know the status once the faults are over.
func incidentsMatch(t *checker) {
	if len(t.Incidents.Receivers) == 0 {
		t.notes = append(t.notes, "only the sandbox records incidents")
		return
	}
	for _, r := range t.Incidents.Receivers {
		var messages []IncidentMessage
		for _, m := range t.Incidents.Messages {
			if m.Receiver == r.Name {
				messages = append(messages, m)
			}
		}
		t.checkOnce(messages)
		if !t.Stopped {
			t.compareWithStatus(r, messages)
		}
	}
}

// openIncidents has the incidents that are open at one receiver, by id, each with the messages that have opened it.
type openIncidents map[string][]IncidentMessage

// take applies a message as a pager does: any but the end opens its incident.
func (open openIncidents) take(m IncidentMessage) {
	switch {
	case m.closes():
		delete(open, m.Incident)
	case m.Event == "opened", open[m.Incident] == nil:
		open[m.Incident] = append(open[m.Incident], m)
	}
}

func incidentsOpened(t *checker) string {
	opened := map[[2]string]bool{}
	for _, m := range t.Incidents.Messages {
		if m.Event == "opened" {
			opened[[2]string{m.Receiver, m.Key}] = true
		}
	}
	const rest = ", and receivers knew the status from 60 s after the last fault"
	return amount(len(opened), "incident was opened once"+rest, "incidents were each opened once"+rest)
}
