package promise

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/job"
)

// From a minute after the last fault, a receiver's open incidents equal the status. Jobs still fail and recover then,
// so a receiver may lag behind a change of the status, by as much as docs/reference/notification-reference.md says.

const (
	// checkEvery is how often the leader checks the status.
	checkEvery = 10 * time.Second

	// deliverWithin covers the time that checks and requests take in a healthy cluster.
	deliverWithin = 2 * time.Second

	// The longest delays. A problem must last 20 s, and an incident must be gone for 15 s: both take two more checks.
	openJobWithin     = checkEvery + deliverWithin
	openProblemWithin = 3*checkEvery + deliverWithin
	resolveWithin     = 3*checkEvery + deliverWithin

	// maxUnread is the longest time between two readings in which the status counts as unchanged.
	maxUnread = 3 * time.Second
)

// compareWithStatus compares a receiver's open incidents with each reading from the bound on. For each incident, the
// first difference is the evidence.
func (t *checker) compareWithStatus(r Receiver, messages []IncidentMessage) {
	open := openIncidents{}
	reported := map[string]bool{}
	compared := false
	report := func(at time.Duration, id, format string, args ...any) {
		if !reported[id] {
			t.violation(at, "at %s, %v after the last fault, "+format,
				append([]any{moment(at), (at - t.Healed).Truncate(time.Second)}, args...)...)
		}
		reported[id] = true
	}
	view := statusView{History: t.History, receiver: r}
	for _, reading := range t.Incidents.Readings {
		view.read(reading)
		for ; len(messages) > 0 && messages[0].At <= reading.At; messages = messages[1:] {
			open.take(messages[0])
		}
		if reading.At < t.Healed+IncidentsBound || reading.At-view.knownSince < resolveWithin {
			continue
		}
		t.checks++
		compared = true
		for _, id := range slices.Sorted(maps.Keys(view.dueSince)) {
			if since := view.dueSince[id]; open[id] == nil && reading.At-since >= openWithin(id) {
				report(reading.At, id, "%s was not open at %s, although the status had listed it since %s",
					id, r.Name, moment(since))
			}
		}
		for _, id := range slices.Sorted(maps.Keys(open)) {
			if since := view.goneSince(id); reading.At-since >= resolveWithin && !t.isCutOffAlert(open[id]) {
				report(reading.At, id, "%s was still open at %s, although the status had not listed it since %s",
					id, r.Name, moment(since))
			}
		}
	}
	if !compared {
		t.violation(t.End, "the status could not be read for %v in a row, so %s was not compared with it",
			resolveWithin, r.Name)
	}
}

func openWithin(id string) time.Duration {
	if strings.HasPrefix(id, jobIncident) {
		return openJobWithin
	}
	return openProblemWithin
}

// isCutOffAlert reports whether a server that heal core has left broken, but running, has reported that it knows no
// leader. That may still be true.
func (h *History) isCutOffAlert(openers []IncidentMessage) bool {
	return slices.ContainsFunc(openers, func(m IncidentMessage) bool {
		isGone := slices.ContainsFunc(h.Faults, func(f Fault) bool {
			return f.To < 0 && (f.Restarts() || f.Verb == "pause") && slices.Contains(f.Members, m.Sender)
		})
		return m.Incident == noLeaderIncident && !h.InCore(m.Sender) && !isGone
	})
}

// statusView follows the readings of the status, as far as they are meant for one receiver.
type statusView struct {
	*History
	receiver Receiver

	now        time.Duration            // of the latest reading
	knownSince time.Duration            // there was no gap in the readings since
	cutAt      time.Duration            // the latest reading that lacked some jobs
	dueSince   map[string]time.Duration // by id: since when each reading has demanded the incident
	listedAt   map[string]time.Duration // by id: the latest reading that allowed the incident
}

func (v *statusView) read(r StatusReading) {
	if v.listedAt == nil || r.At-v.now > maxUnread {
		v.knownSince = r.At
		v.dueSince = nil
		v.listedAt = map[string]time.Duration{}
	}
	v.now = r.At
	if r.Cut {
		v.cutAt = r.At
	}
	dueSince := map[string]time.Duration{}
	list := func(id string, isDue bool) {
		v.listedAt[id] = r.At
		if since, wasDue := v.dueSince[id]; isDue && wasDue {
			dueSince[id] = since
		} else if isDue {
			dueSince[id] = r.At
		}
	}
	for _, problem := range r.Problems {
		if problem != v.receiver.Problem {
			list(problemIncident+problem, true)
		}
	}
	for _, reason := range r.Jobs {
		if n := v.notifyOf(reason.Job); n.On != job.NotifyNever && reason.Kind != attention.Approval {
			list(jobIncident+reason.Job, reportsAtOnce(n, reason.Kind))
		}
	}
	v.dueSince = dueSince
}

// goneSince returns since when the status has certainly not listed an incident. A job that fails and succeeds between
// two readings was listed too. A slow run is an incident without being listed, if its job asks for that.
func (v *statusView) goneSince(id string) time.Duration {
	since := max(v.knownSince, v.listedAt[id])
	name, isJob := strings.CutPrefix(id, jobIncident)
	if !isJob {
		return since
	}
	if v.notifyOf(name).When&job.NewsSlow != 0 {
		return v.now
	}
	for i := range v.Processes {
		if p := &v.Processes[i]; p.Job == name && p.Ended <= v.now && !p.Result.Succeeded {
			since = max(since, p.Ended)
		}
	}
	return max(since, v.cutAt)
}

// notifyOf returns the settings that a job has at the end of the run. Clients write nothing after the last fault.
func (h *History) notifyOf(name string) job.Notify {
	for _, j := range h.ledger().jobs {
		if v := j.current(); v != nil && j.name == name {
			return v.def.Notify
		}
	}
	return job.Notify{}
}

// reportsAtOnce reports whether a kind of attention must be an incident of a job, whose notify.on is not never.
// Scenarios delay no incident, and their notify.when has all events that a job can have, or is not set.
func reportsAtOnce(n job.Notify, kind attention.Kind) bool {
	ofFailure := []attention.Kind{
		attention.Failed, attention.Paused, attention.Stranded, attention.Notification, attention.Stuck,
	}
	return n.On != job.NotifyFailure || slices.Contains(ofFailure, kind)
}
