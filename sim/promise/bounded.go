package promise

import (
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// bound is the limit for something, with the reason.
type bound struct {
	limit func(load) int
	why   string
}

// load is the load of a run, on which the bounds depend.
type load struct {
	items          int // of executions that were open at once
	members        int
	jobs           int // maximum
	open           int // open executions, maximum
	history        int // closed executions, as many as the jobs keep
	undone         int // pieces of work, the sum of each job's maximum
	requests       int // answers that must still be remembered
	notifications  int // notifications that may still be in the outbox
	held           int // longest clog of the network, or pause or slowness of a member, in seconds
	recentRequests int // tries of the requests that were open in the last minute
}

// bounds are the limits, by the name in Peak. A leak, an endless loop or a growing queue
// soon exceeds them; a busy healthy cluster stays below half.
var bounds = map[string]bound{
	"mailbox": {
		func(l load) int {
			return 1000 + 50*l.members + 4*l.open + 4*l.recentRequests + l.held*(l.members+l.open+4)
		},
		"the heartbeats and repeated results of each member during a pause, what a clog held back, and four messages for each open execution and each request of the last minute",
	},
	"held frames": {
		func(l load) int { return (1 + l.held) * (500 + 50*l.members) },
		"everything that members send to each other in each second of the longest clog",
	},
	"timers": {
		func(l load) int { return 1500 + 200*l.members + 20*l.open + 20*l.recentRequests },
		"each frame in transit is a timer, and each execution and each request of the last minute has some; stopped timers stay until their time",
	},
	"state rows": {
		func(l load) int {
			return 100 + 8*l.jobs + 24*l.open + 2*l.items + 5*l.history + 7*l.undone + 2*l.requests + 4*l.notifications
		},
		"a handful of rows for each job, open execution and its items, closed execution, piece of undone work, answer and notification",
	},
	"log entries": {
		func(load) int { return 4 * snapshotEvery },
		"a snapshot is taken every 512 entries, and more entries may arrive meanwhile",
	},
	"disk records": {
		func(l load) int { return 4*snapshotEvery + 4*l.open + 500 },
		"the log, the pieces of snapshots, and one or two records for each unacknowledged attempt",
	},
	"files": {
		func(l load) int { return 200 + 4*l.open },
		"the log's segments, two snapshots, and the records and output of attempts",
	},
	"memory in MiB": {
		func(l load) int { return 256 + l.jobs/4 + l.history/64 },
		"an idle agent already uses a few dozen",
	},
	"requests kept": {
		func(l load) int { return l.requests },
		"answers are removed when they are old or too many",
	},
	"gossip members": {
		func(l load) int { return l.members },
		"no other machine can join",
	},
}

const (
	// snapshotEvery is the number of entries between snapshots in the model of raft.
	snapshotEvery = 512

	// minRecordBytes is the minimum size of an execution in the history, in bytes.
	minRecordBytes = 64

	// janitorDelay is how long expired data may remain while there is a leader: the janitor runs every
	// minute, and ten seconds after a change.
	janitorDelay = 3 * time.Minute
)

// bounded compares each peak with its bound, and the history with its limits.
func bounded(t *checker) {
	if len(t.Breaks) == 0 {
		t.checkRetention()
	} else {
		t.notes = append(t.notes, "without the limits of the history, which a restore takes back")
	}
	loads := newLoads(t.History)
	for _, p := range t.Peaks {
		if t.Healed > 0 && p.At > t.Healed && p.Member != "" && !t.InCore(p.Member) {
			continue // paused permanently, so its queues grow
		}
		t.checks++
		b, known := bounds[p.What]
		if !known {
			t.violation(p.At, "there were %d %q at %s, which have no known bound (bounds exist for %q)",
				p.N, p.What, moment(p.At), slices.Sorted(maps.Keys(bounds)))
			continue
		}
		if most := b.limit(loads.at(p.At)); p.N > most {
			t.violation(p.At, "%s of %s reached %d at %s; at most %d are expected: %s",
				p.What, ownerText(p.Member), p.N, moment(p.At), most, b.why)
		}
	}
}

func ownerText(member string) string {
	if member == "" {
		return "the world"
	}
	return member
}

// loads computes the load of a run at any time.
type loads struct {
	load
	h      *History
	asked  []time.Duration // when answers began to be kept
	closed []time.Duration // when executions entered the history
}

func newLoads(h *History) *loads {
	led := h.ledger()
	l := &loads{
		h: h,
		load: load{
			members: len(h.Members),
			jobs:    led.mostJobs,
			open:    led.mostOpen,
			items:   led.mostItems(),
			held:    h.longestClog(),
		},
	}
	closed, notable := map[*jobFacts]int{}, map[*jobFacts]int{}
	for _, x := range led.executions {
		if x.closed.happened() {
			closed[x.job]++
			if x.outcome != execution.OutcomeSucceeded || x.cause == execution.CauseRepair ||
				x.cause == execution.CauseCatchUp {
				// A catch-up may have been reported as missed.
				notable[x.job]++
			}
			l.closed = append(l.closed, x.closed.at)
		}
	}
	for _, gap := range led.gaps { // misses are kept by age
		closed[gap.job]++
		notable[gap.job]++
	}
	slices.Sort(l.closed)
	for _, j := range led.jobs {
		kept := 0
		for _, v := range j.versions {
			kept = max(kept, v.def.WithDefaults(v.config).History)
			if v.def.History == 0 || v.def.History >= defaultHistory {
				kept = max(kept, max(v.def.History, defaultHistory)+notable[j])
			}
		}
		l.undone += j.backlog.most
		l.history += min(kept, closed[j])
	}
	for i := range h.Commits {
		if c := &h.Commits[i]; admitted(c) {
			for _, command := range c.Entry.GetCommands() {
				if command.GetRequestId() != "" {
					l.asked = append(l.asked, c.At)
				}
			}
		}
	}
	return l
}

// at returns the load at the time of a peak.
func (l *loads) at(at time.Duration) load {
	cfg := l.h.Config.WithDefaults()
	now := l.load
	// Data is only removed while there is a leader, and with a delay. It ages by the cluster's time.
	late := at - janitorDelay - l.h.leaderless(at) - l.h.setBack(at)
	now.recentRequests = l.h.tries(at-time.Minute, at)
	now.notifications = between(l.closed, late, at)
	now.history = min(l.history, int(cfg.HistoryMaxBytes/minRecordBytes)+now.notifications)
	now.requests = min(between(l.asked, late-cfg.RequestsMaxAge, at), cfg.RequestsKept+between(l.asked, late, at))
	return now
}

// tries counts the tries of the requests that were open in a period. A frozen member gets them all at once.
func (h *History) tries(from, to time.Duration) (n int) {
	for i := range h.Requests {
		if r := &h.Requests[i]; r.Sent <= to && (r.Answered < 0 || r.Answered >= from) {
			n += max(1, r.Tries)
		}
	}
	return n
}

// between counts the moments in a period. They must be sorted.
func between(moments []time.Duration, from, to time.Duration) int {
	begin, _ := slices.BinarySearch(moments, from)
	end, _ := slices.BinarySearch(moments, to+1)
	return end - begin
}

// leaderless returns how long, up to a given time, no server believed it was leading.
func (h *History) leaderless(until time.Duration) (sum time.Duration) {
	led := time.Duration(0) // some server led until then
	for _, l := range h.Leaders {
		if l.From >= until {
			break
		}
		sum += max(0, l.From-led)
		if l.To < 0 {
			return sum
		}
		led = max(led, l.To)
	}
	return sum + max(0, until-led)
}

// setBack returns by how much the cluster's time went back, up to a given time.
func (h *History) setBack(until time.Duration) (sum time.Duration) {
	commits := h.ledger().commits
	for i := 1; i < len(commits) && commits[i].at <= until; i++ {
		sum += time.Duration(max(0, commits[i-1].stamp-commits[i].stamp))
	}
	return sum
}

// longestClog returns the longest time for which frames were held back, or a member did not read them all,
// in whole seconds.
func (h *History) longestClog() int {
	longest := time.Duration(0)
	for i := range h.Faults {
		if f := &h.Faults[i]; f.Verb == "clog" || f.Verb == "pause" || f.Verb == "slow" {
			until := f.To
			if until < 0 {
				until = h.End
			}
			longest = max(longest, until-f.From)
		}
	}
	return int((longest + time.Second - 1) / time.Second)
}

// retained returns the executions that the replica has at the end. It returns none if the history cannot exceed its
// limits, as in most runs.
func (h *History) retained(replica *store.State) (ids []execution.ID) {
	cfg := h.Config.WithDefaults()
	if h.End < cfg.HistoryMaxAge && replica.Meta().GetHistoryBytes() <= cfg.HistoryMaxBytes {
		return nil
	}
	all := replica.Answer(&orrerypb.Request{
		Body: &orrerypb.Request_ListExecutions{ListExecutions: &orrerypb.ListExecutionsRequest{Ascending: true}},
	})
	for _, x := range all.GetExecutions() {
		ids = append(ids, execution.ID(x.GetId()))
	}
	return ids
}

// checkRetention checks that the history at the end obeys history_max_age and history_max_bytes. It ignores executions
// that closed too recently for the janitor.
func (t *checker) checkRetention() {
	if len(t.Retained) == 0 || t.Stopped {
		return
	}
	t.checks++
	cfg, swept := t.Config.WithDefaults(), t.End-janitorDelay-t.leaderless(t.End)
	young := func(x *executionFacts) bool { // perhaps only by a clock that was ahead
		return max(x.closed.at, t.wall(x.closed.stamp)) >= swept-cfg.HistoryMaxAge
	}
	bytes := int64(0)
	for _, id := range t.Retained {
		x := t.ledger().byID[id]
		if x == nil || !x.closed.happened() {
			continue
		}
		record := x.withSkipsAfter()
		if record[len(record)-1].closed.at >= swept {
			continue
		}
		if !slices.ContainsFunc(record, young) {
			t.violation(t.End,
				"execution %d of %s ended at %s and was still in the history at %s; history_max_age is %v",
				x.id, x.job.name, moment(x.closed.at), moment(t.End), cfg.HistoryMaxAge)
			return
		}
		bytes += minRecordBytes
	}
	if bytes > cfg.HistoryMaxBytes {
		t.violation(
			t.End, "the history had at least %d bytes of executions that ended before %s; history_max_bytes is %d",
			bytes, moment(swept), cfg.HistoryMaxBytes,
		)
	}
}

// withSkipsAfter returns x and the executions that may share its record: skips in a row do, if they have one reason.
func (x *executionFacts) withSkipsAfter() []*executionFacts {
	rest, n := x.job.executions[slices.Index(x.job.executions, x):], 1
	for n < len(rest) && x.outcome == execution.OutcomeSkipped &&
		rest[n].outcome == x.outcome && rest[n].reason == x.reason {
		n++
	}
	return rest[:n]
}
