package promise

import (
	"slices"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/job"
)

// alerts is a run with the receiver pager, whose last fault ends after 100 s. It ends 90 s later.
type alerts struct{ *model }

// withAlerts returns the setup of such a run. The status lists nothing, and m1 leads, until the story changes that.
func withAlerts(story func(a alerts)) func(*model) {
	return func(m *model) {
		m.Healed = 100 * time.Second
		m.End = 190 * time.Second
		m.Incidents.Receivers = []Receiver{{Name: "pager", Problem: "receiver:config:1"}}
		for at := m.Healed; at < m.End; at += time.Second {
			m.Incidents.Readings = append(m.Incidents.Readings, StatusReading{At: at})
		}
		story(alerts{m})
	}
}

func second(n int) time.Duration { return time.Duration(n) * time.Second }

// got adds a message that the pager has confirmed.
func (a alerts) got(at int, sender, event, id, key string) *IncidentMessage {
	a.Incidents.Messages = append(a.Incidents.Messages, IncidentMessage{
		At: second(at), Receiver: "pager", Sender: sender, Incident: id, Event: event, Key: key, Confirmed: true,
	})
	return &a.Incidents.Messages[len(a.Incidents.Messages)-1]
}

// status changes the readings from one second until before another.
func (a alerts) status(from, to int, change func(*StatusReading)) {
	for i := range a.Incidents.Readings {
		if r := &a.Incidents.Readings[i]; second(from) <= r.At && r.At < second(to) {
			change(r)
		}
	}
}

func (a alerts) listsJob(from, to int, job, kind string) {
	a.status(from, to, func(r *StatusReading) { r.Jobs = append(r.Jobs, JobReason{job, kind}) })
}

func (a alerts) listsProblem(from, to int, id string) {
	a.status(from, to, func(r *StatusReading) { r.Problems = append(r.Problems, id) })
}

// handOver ends the latest leadership, and begins that of a member.
func (a alerts) handOver(at int, to string) {
	former := &a.Leaders[len(a.Leaders)-1]
	former.To = second(at)
	a.Leaders = append(a.Leaders, Leadership{Member: to, Term: former.Term + 1, From: second(at), To: -1})
}

func (a alerts) fault(from, to int, verb, member string) {
	a.Faults = append(a.Faults, Fault{Verb: verb, Members: []string{member}, From: second(from), To: second(to)})
}

func (a alerts) define(name string, n job.Notify) {
	a.put(job.Job{Name: name, Schedule: "@every 1h", Executor: "shell", Notify: n})
}

func TestNoIncidentIsOpenedTwice(t *testing.T) {
	// opened is a run in which m1 opens the incident of backup after 10 s, and the status lists it to the end.
	opened := func(story func(a alerts, first *IncidentMessage)) func(*model) {
		return withAlerts(func(a alerts) {
			a.listsJob(100, 190, "backup", "failed")
			story(a, a.got(10, "m1", "opened", "job:backup", "b1"))
		})
	}
	const repeated = `pager got "opened job:backup" twice`
	runCases(t, "incidents-match", map[string]testCase{
		"once": {setup: opened(func(alerts, *IncidentMessage) {}), checks: 31},
		"again after its end": {setup: opened(func(a alerts, _ *IncidentMessage) {
			a.got(20, "m1", "resolved", "job:backup", "b2")
			a.got(30, "m1", "opened", "job:backup", "c1")
		})},
		"again after its end, with the former key": {
			setup: opened(func(a alerts, _ *IncidentMessage) {
				a.got(20, "m1", "resolved", "job:backup", "b2")
				a.got(30, "m1", "opened", "job:backup", "b1")
			}),
			violation: "job:backup was opened again at pager at 00:00:30, after its end",
		},
		"again after a new leader has ended the message under way": {
			setup: opened(func(a alerts, _ *IncidentMessage) {
				a.handOver(11, "m2")
				a.got(20, "m2", "resolved", "job:backup", "b2")
				a.got(30, "m2", "opened", "job:backup", "b1")
			}),
			violation: "job:backup was opened again",
		},
		"a server retries its alert after another has ended its own": {setup: withAlerts(func(a alerts) {
			a.got(30, "m2", "opened", noLeaderIncident, "n1").Confirmed = false
			a.got(31, "m3", "resolved", noLeaderIncident, "o2")
			a.got(38, "m2", "opened", noLeaderIncident, "n1")
			a.got(60, "m2", "resolved", noLeaderIncident, "n2")
		})},
		"again with another key, even while it was under way": {
			setup: opened(func(a alerts, first *IncidentMessage) {
				first.Confirmed = false
				a.got(11, "m1", "opened", "job:backup", "c1")
			}),
			violation: "job:backup was opened twice at pager: by m1 at 00:00:10, and by m1 at 00:00:11",
		},
		"a retry after no answer": {setup: opened(func(a alerts, first *IncidentMessage) {
			first.Confirmed = false
			a.got(18, "m1", "opened", "job:backup", "b1")
		})},
		"a retry after an answer": {
			setup:     opened(func(a alerts, _ *IncidentMessage) { a.got(18, "m1", "opened", "job:backup", "b1") }),
			violation: repeated,
		},
		"a retry after an answer that a frozen leader has missed": {setup: opened(func(a alerts, _ *IncidentMessage) {
			a.fault(10, 20, "pause", "m1")
			a.got(21, "m1", "opened", "job:backup", "b1")
		})},
		"a retry while another member is frozen": {
			setup: opened(func(a alerts, _ *IncidentMessage) {
				a.fault(10, 20, "pause", "m2")
				a.got(21, "m1", "opened", "job:backup", "b1")
			}),
			violation: repeated,
		},
		"a new leader repeats the message under way": {setup: opened(func(a alerts, _ *IncidentMessage) {
			a.handOver(11, "m2")
			a.got(20, "m2", "opened", "job:backup", "b1")
		})},
		"a new leader repeats a message that a fault kept from being stored": {
			setup: opened(func(a alerts, _ *IncidentMessage) {
				a.fault(5, 30, "disk-hang", "m1")
				a.handOver(15, "m2")
				a.got(20, "m2", "opened", "job:backup", "b1")
			}),
		},
		"a new leader repeats a message from long before": {
			setup: opened(func(a alerts, _ *IncidentMessage) {
				a.fault(15, 30, "crash", "m1")
				a.handOver(15, "m2")
				a.got(20, "m2", "opened", "job:backup", "b1")
			}),
			violation: repeated + ": from m1 at 00:00:10, and from m2 at 00:00:20",
		},
		"a new leader repeats the last message but one": {
			setup: opened(func(a alerts, _ *IncidentMessage) {
				a.got(10, "m1", "changed", "job:backup", "b2")
				a.handOver(11, "m2")
				a.got(20, "m2", "opened", "job:backup", "b1")
			}),
			violation: repeated,
		},
		"a new leader repeats it twice": {
			setup: opened(func(a alerts, _ *IncidentMessage) {
				a.handOver(11, "m2")
				a.got(20, "m2", "opened", "job:backup", "b1")
				a.got(30, "m2", "opened", "job:backup", "b1")
			}),
			violation: repeated + ": from m2",
		},
		"the request of a former leader arrives late": {setup: opened(func(a alerts, first *IncidentMessage) {
			a.handOver(5, "m2")
			first.Sender = "m2"
			a.got(20, "m1", "opened", "job:backup", "b1")
		})},
		"an end with the key of the opening": {
			setup: opened(func(a alerts, first *IncidentMessage) {
				first.Confirmed = false
				a.got(40, "m1", "resolved", "job:backup", "b1")
				a.got(50, "m1", "opened", "job:backup", "c1")
			}),
			violation: `got "resolved job:backup" at 00:00:40 with the Idempotency-Key of "opened job:backup"`,
		},
		"two servers report that they know no leader": {setup: withAlerts(func(a alerts) {
			a.got(30, "m2", "opened", noLeaderIncident, "n1")
			a.got(31, "m3", "opened", noLeaderIncident, "o1")
			a.got(60, "m2", "resolved", noLeaderIncident, "n2")
		})},
		"one server reports that twice": {
			setup: withAlerts(func(a alerts) {
				a.got(30, "m2", "opened", noLeaderIncident, "n1")
				a.got(40, "m2", "opened", noLeaderIncident, "o1")
				a.got(60, "m2", "resolved", noLeaderIncident, "o2")
			}),
			violation: "problem:no-leader was opened twice",
		},
	})
}

func TestOpenIncidentsEqualTheStatus(t *testing.T) {
	const missing, stale = "job:backup was not open at pager", "job:backup was still open at pager"
	failed := func(from, to int, story func(a alerts)) func(*model) {
		return withAlerts(func(a alerts) {
			a.listsJob(from, to, "backup", "failed")
			story(a)
		})
	}
	openedAt := func(at int) func(alerts) {
		return func(a alerts) { a.got(at, "m1", "opened", "job:backup", "b1") }
	}
	endedAt := func(at int, event string) func(alerts) {
		return func(a alerts) {
			openedAt(10)(a)
			a.got(at, "m1", event, "job:backup", "b2")
		}
	}
	memberOpenedAt := func(at int) func(*model) {
		return withAlerts(func(a alerts) {
			a.listsProblem(140, 190, "member:m4")
			a.got(at, "m1", "opened", "problem:member:m4", "p1")
		})
	}
	leftBroken := func(verb string) func(*model) {
		return withAlerts(func(a alerts) {
			a.Core = []string{"m1", "m2"}
			a.fault(5, -1, verb, "m3")
			a.got(30, "m3", "opened", noLeaderIncident, "n1")
		})
	}
	notifying := func(on job.NotifyOn, story func(a alerts)) func(*model) {
		return withAlerts(func(a alerts) {
			a.define("backup", job.Notify{On: on})
			story(a)
		})
	}
	runCases(t, "incidents-match", map[string]testCase{
		"opened within the minute": {setup: failed(100, 190, openedAt(160))},
		"opened after the minute": {
			setup:     failed(100, 190, openedAt(161)),
			violation: "at 00:02:40, 1m0s after the last fault, " + missing + ", although the status had listed it since 00:01:40",
		},
		"opened only at another receiver": {
			setup: failed(100, 190, func(a alerts) {
				a.Incidents.Receivers = append(a.Incidents.Receivers, Receiver{Name: "chat"})
				openedAt(10)(a)
			}),
			violation: "job:backup was not open at chat",
		},
		"resolved although it is listed": {setup: failed(100, 190, endedAt(180, "resolved")), violation: missing},
		"resolved within the minute":     {setup: withAlerts(endedAt(160, "resolved"))},
		"merged within the minute":       {setup: withAlerts(endedAt(160, "merged"))},
		"resolved after the minute":      {setup: withAlerts(endedAt(161, "resolved")), violation: stale},
		"changed after its end": {
			setup: withAlerts(func(a alerts) {
				endedAt(20, "resolved")(a)
				a.got(30, "m1", "changed", "job:backup", "b3")
			}),
			violation: stale,
		},

		"a later failure is opened at the next check": {setup: failed(170, 190, openedAt(182))},
		"a later failure is opened after it":          {setup: failed(170, 190, openedAt(183)), violation: missing},
		"a later recovery is resolved in time":        {setup: failed(100, 150, endedAt(181, "resolved"))},
		"a later recovery is resolved late":           {setup: failed(100, 150, endedAt(182, "resolved")), violation: stale},
		"a later problem is opened in time":           {setup: memberOpenedAt(172)},
		"a later problem is opened late":              {setup: memberOpenedAt(173), violation: "member:m4 was not open"},
		"a failure between two readings": {setup: withAlerts(func(a alerts) {
			a.Processes = append(a.Processes, Process{Job: "backup", Ended: second(170)})
			openedAt(171)(a)
		})},

		"its own failure": {setup: withAlerts(func(a alerts) { a.listsProblem(100, 190, "receiver:config:1") })},
		"the failure of another receiver": {
			setup:     withAlerts(func(a alerts) { a.listsProblem(100, 190, "receiver:config:2") }),
			violation: "problem:receiver:config:2 was not open",
		},
		"a wait for an approval": {setup: withAlerts(func(a alerts) { a.listsJob(100, 190, "backup", "approval") })},
		"never, and silent": {
			setup: notifying(job.NotifyNever, func(a alerts) { a.listsJob(100, 190, "backup", "failed") }),
		},
		"never, but opened": {
			setup: notifying(job.NotifyNever, func(a alerts) {
				a.listsJob(100, 190, "backup", "failed")
				openedAt(10)(a)
			}),
			violation: stale,
		},
		"only failures, and a missed run": {
			setup: notifying(job.NotifyFailure, func(a alerts) { a.listsJob(100, 190, "backup", "missed") }),
		},
		"only failures, and a failure": {
			setup:     notifying(job.NotifyFailure, func(a alerts) { a.listsJob(100, 190, "backup", "failed") }),
			violation: missing,
		},
		"a job that reports slow runs": {setup: withAlerts(func(a alerts) {
			a.define("backup", job.Notify{When: job.NewsAll})
			openedAt(10)(a)
		})},
		"a job that a full status may have left out": {setup: withAlerts(func(a alerts) {
			a.status(100, 190, func(r *StatusReading) { r.Cut = true })
			openedAt(10)(a)
		})},

		"a server that stays cut off knows no leader": {setup: leftBroken("partition")},
		"the server that knew no leader never returns": {
			setup: leftBroken("power-loss"), violation: "problem:no-leader was still open",
		},
		"the status cannot be read": {
			setup: withAlerts(func(a alerts) {
				isLost := func(r StatusReading) bool { return r.At%second(20) > second(10) }
				a.Incidents.Readings = slices.DeleteFunc(a.Incidents.Readings, isLost)
			}),
			violation: "pager was not compared",
		},
		"a run that was stopped":      {setup: failed(100, 190, func(a alerts) { a.Stopped = true }), checks: -1},
		"an engine without incidents": {setup: func(*model) {}, checks: -1},
	})
}
