package promise

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// The files law_*.go hold laws that know neither the product's rules nor those of the reference scheduler, so they also
// notice a mistake that the two share.

// idleFor is how long a member must have had no process to prove that it had room: several heartbeats and retries.
const idleFor = 15 * time.Second

// waitingRun is an execution that waits at the end of a history, although nobody has asked it to.
type waitingRun struct {
	id      uint64
	job     string
	wait    gate.Wait
	isPlain bool // any member with a free slot can run it
	keeps   bool // it uses resources, so idle members may be kept for it
	isAlone bool // all open executions of its job wait for each other
	listed  bool // attention has an entry for its job
}

// noStarvation checks the executions that still wait at the end. One that any member can run has not waited beside an
// idle member, and one that waits for its job's other executions has one to wait for. No listing excuses these two.
// Any other is listed once it has waited for [attention.LongWait].
func noStarvation(t *checker) {
	if t.Stopped {
		return
	}
	for _, x := range t.ledger().executions {
		if x.assigned && t.covers(x.job.name) {
			t.checks++ // it has started in the end
		}
	}
	lastNews := t.lastNews()
	isAnyKept := slices.ContainsFunc(t.waiting, func(r waitingRun) bool { return r.keeps })
	for _, r := range t.waiting {
		if !t.covers(r.job) {
			continue
		}
		t.checks++
		since := lastNews[r.id]
		waited := t.End - since
		switch idle := t.idleMember(); {
		case waited < idleFor:
		case r.wait == gate.ForMember && r.isPlain && !isAnyKept && idle != "":
			t.violation(t.End, "execution %d of %s has waited since %s, although %s is idle", r.id, r.job, moment(since), idle)
		case r.wait == gate.ForOverlap && r.isAlone:
			t.violation(t.End, "execution %d of %s has waited since %s for other executions, but none runs",
				r.id, r.job, moment(since))
		case t.End-max(since, t.Healed) > attention.LongWait+idleFor && !r.listed:
			t.violation(t.End, "execution %d of %s has waited since %s, and attention does not list its job",
				r.id, r.job, moment(since))
		}
	}
}

// lastNews returns when the log last said something about each execution, or the latest restore for older ones.
func (h *History) lastNews() map[uint64]time.Duration {
	at := map[uint64]time.Duration{}
	for _, c := range h.Commits {
		for _, e := range c.Events {
			if e.GetKind() != store.EventMissed { // the product's own report is no progress
				at[e.GetExecution()] = c.At
			}
		}
	}
	for _, r := range h.waiting {
		for _, b := range h.Breaks {
			at[r.id] = max(at[r.id], b.At)
		}
	}
	return at
}

// idleMember returns a healthy member that takes any job, and has had no process for idleFor at the end, or "".
func (h *History) idleMember() string {
	for _, m := range h.trusted() {
		isBusy := slices.ContainsFunc(h.Processes, func(p Process) bool {
			return p.Member == m.Name && p.until() > h.End-idleFor
		})
		if !isBusy && m.RunAs == "" && h.InCore(m.Name) && !slices.Contains(h.resting, m.Name) {
			return m.Name
		}
	}
	return ""
}

// noteWaiting records what waits in the state at the end, and the members that a pause has recently covered.
func (h *History) noteWaiting(replica *store.State) {
	h.waiting, h.resting = nil, nil
	open := openOf(replica)
	for _, x := range open {
		wait := gate.WaitOf(x)
		def, _ := replica.InForce(x.GetJobName())
		if def == nil || x.GetBackfill() != 0 || (wait != gate.ForMember && wait != gate.ForOverlap) {
			continue
		}
		job := &def.Job
		ask := &orrerypb.Request_Attention{Attention: &orrerypb.AttentionRequest{Job: job.Name, NowNs: h.stamp(h.End)}}
		isPinned := len(x.GetSlots())+len(x.GetSeenBy())+len(x.GetMembers()) > 0 || x.GetProgress() != nil
		isConfined := len(job.Tags) > 0 || job.Targets == placement.TargetsAll || job.Scope() != "" ||
			job.MemberOf != ""
		h.waiting = append(h.waiting, waitingRun{
			id:      x.GetId(),
			job:     job.Name,
			wait:    wait,
			isPlain: !isPinned && !isConfined && len(job.Uses) == 0 && x.GetJobVersion() == def.Record.GetVersion(),
			keeps:   len(job.Uses) > 0 || x.GetJobVersion() != def.Record.GetVersion(),
			isAlone: !slices.ContainsFunc(open, func(other *orrerypb.ExecutionRecord) bool {
				return other.GetUid() == x.GetUid() && gate.WaitOf(other) != gate.ForOverlap
			}),
			listed: len(replica.Answer(&orrerypb.Request{Body: ask}).GetConcerns()) > 0,
		})
	}
	for _, m := range h.Members {
		for at := h.End - idleFor; at <= h.End && len(h.waiting) > 0; at += time.Second {
			if h.inPause(replica, m.Name, h.Start.Add(at)) {
				h.resting = append(h.resting, m.Name)
				break
			}
		}
	}
}
