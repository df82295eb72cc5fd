package merge

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/recording"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/sim/script"
	"github.com/orrery-scheduler/orrery/store"
)

// History returns what the promises judge. missing says what of the log is not known.
func (r *Run) History() (h *promise.History, missing string) {
	if r.history == nil {
		r.history, r.missing = r.build()
	}
	return r.history, r.missing
}

func (r *Run) build() (h *promise.History, missing string) {
	h = &promise.History{
		Start: r.Start, Leaders: r.reigns(), Hashes: slices.Clone(r.hashes), Logged: r.logged,
		Opening: &promise.Opening{Meta: &orrerypb.StateMeta{}},
	}
	for _, l := range r.Lives {
		if l.Outcome != nil && l.Outcome.Panic != nil {
			p := l.Outcome.Panic
			h.Panics = append(h.Panics, promise.Panic{At: r.since(p.At), Member: l.Member, Actor: p.Actor, Reason: p.Panic})
		}
	}
	for _, l := range h.Leaders {
		h.End = max(h.End, l.To) // nothing is owed while nobody leads
	}
	state, begun, missing := r.opening()
	if state != nil {
		defer state.Close()
		r.commit(h, state, begun)
	}
	h.Members = r.Members()
	h.Processes = r.ran(h)
	h.Faults, h.Crashes = r.faults()
	return h, missing
}

// Begin returns the time of the first recorded step.
func (r *Run) Begin() time.Duration {
	first := r.end()
	for _, l := range r.Lives {
		if l.Outcome != nil && l.Outcome.Steps > 0 {
			first = min(first, l.from)
		}
	}
	return first
}

// Members returns the members, servers first.
func (r *Run) Members() (all []promise.Member) {
	for _, l := range r.Lives {
		r.member(l.Member).Server = l.Parts[0].Header.Server
	}
	for _, m := range r.members {
		all = append(all, m.Member)
	}
	slices.SortFunc(all, func(a, b promise.Member) int {
		if a.Server != b.Server {
			if a.Server {
				return -1
			}
			return 1
		}
		return cmp.Compare(a.Name, b.Name)
	})
	return all
}

// reigns returns the leaderships. One ends at the latest with the life of its agent.
func (r *Run) reigns() []promise.Leadership {
	all := slices.Clone(r.leaders)
	for _, l := range r.Lives {
		if l.leads > 0 {
			all[l.leads-1].To = l.to
		}
	}
	return all
}

// opening returns a recorded state from which the log is known without a gap to its newest entry,
// and the time of that state; nil if there is none.
func (r *Run) opening() (state *store.State, at time.Duration, missing string) {
	if len(r.entries) == 0 {
		return nil, 0, "no server's recording has an entry of the log"
	}
	first := r.newest
	for r.entries[first-1] != nil {
		first--
	}
	var parts []*recording.Part
	for _, l := range r.Lives {
		if l.Outcome == nil {
			continue
		}
		for _, p := range l.Parts {
			if p.Complete && p.Header.Server {
				parts = append(parts, p)
			}
		}
	}
	slices.SortStableFunc(parts, func(a, b *recording.Part) int { return a.Header.At.Compare(b.Header.At) })
	for _, p := range parts {
		state, members, err := p.Known()
		if err != nil {
			continue // the life that has it says why
		}
		if index := state.Index(); index+1 < first || index >= r.newest {
			state.Close()
			continue
		}
		for _, m := range members {
			r.met(m)
		}
		at := r.since(p.Header.At)
		if state.Index() > 0 {
			missing = fmt.Sprintf("the log before %s", clock(at))
		}
		return state, at, missing
	}
	return nil, 0, "no recorded state precedes the recorded entries of the log"
}

// stale is the age from which an entry was probably applied again, after a restart: a commit is
// faster. The leader's stamp counts then.
const stale = 250 * time.Millisecond

// commit applies the log to a state that nothing disturbs.
func (r *Run) commit(h *promise.History, state *store.State, begun time.Duration) {
	h.Opening = &promise.Opening{At: begun, Meta: proto.Clone(state.Meta()).(*orrerypb.StateMeta)}
	for _, view := range jobs(state) {
		h.Opening.Jobs = append(h.Opening.Jobs, proto.Clone(view).(*orrerypb.JobView)) // Apply changes the records
	}
	first := state.Index() + 1
	for i := first; i <= r.newest; i++ {
		e := r.entries[i]
		if _, err := h.Commit(state, e.At, i, e.Term, e.content); err != nil {
			panic(fmt.Sprintf("merge: entry %d, which an actor has read: %v", i, err))
		}
	}
	r.stamp(h.Commits)
	for i := range h.Logged {
		if e := &h.Logged[i]; e.Index >= first {
			e.At = min(e.At, h.Commits[e.Index-first].At)
		}
	}
	h.Opening.At = min(h.Opening.At, h.Commits[0].At)
	h.Config = state.Config()
	h.Finish(state)
}

// stamp corrects the times of entries that were seen late: on a server that follows, or when they were
// applied again.
func (r *Run) stamp(commits []promise.Commit) {
	for i := len(commits) - 1; i >= 0; i-- {
		c := &commits[i]
		late := stale
		if !r.ledBy(r.entries[c.Index]) {
			late = 0
		}
		for _, command := range c.Entry.GetCommands() {
			if stamped := r.since(time.Unix(0, command.GetAtNs())); c.At-stamped > late {
				c.At = stamped
			}
		}
		if i+1 < len(commits) {
			c.At = min(c.At, commits[i+1].At)
		}
	}
}

// ledBy reports whether the leader was the first that was seen to apply an entry.
func (r *Run) ledBy(e *entry) bool {
	return slices.ContainsFunc(r.leaders, func(l promise.Leadership) bool { return l.Term == e.Term && l.Member == e.Member })
}

func jobs(state *store.State) []*orrerypb.JobView {
	return state.Answer(&orrerypb.Request{Body: &orrerypb.Request_ListJobs{ListJobs: &orrerypb.ListJobsRequest{}}}).GetJobs()
}

// clock formats a time of the run as `sim trace` does.
func clock(at time.Duration) string {
	return time.Time{}.Add(at).Format("15:04:05.000")
}

// assigned is an attempt as the log has it.
type assigned struct {
	event    *orrerypb.Event
	from, to time.Duration // of its assignment and of the first report of its end; to < 0: none
	result   *orrerypb.Result
}

// ran returns the processes of the executions that began in the known part of the log. What a
// member did while it was not recorded, it has reported to the log.
func (r *Run) ran(h *promise.History) (all []promise.Process) {
	log := readAttempts(h)
	newest := orrery.Fence(h.Opening.Meta.GetLastFence())
	for fence := range log {
		newest = max(newest, fence)
	}
	for _, p := range r.started {
		a := log[p.Fence]
		if uint64(p.Attempt.Execution) <= h.Opening.Meta.GetLastExecution() || len(h.Commits) == 0 {
			continue
		}
		if p.Fence > newest {
			continue // the servers' recordings lack their end, and the assignment with it
		}
		if p.Ended < 0 && a != nil && a.to >= 0 {
			p.end(r, wire.ToResult(a.result))
		}
		if p.Ended < 0 && r.unwatched(p) {
			p.Ended, p.PowerLost = max(p.Started, p.life.to), true // nobody knows
		}
		all = append(all, p.Process)
	}
	for fence, a := range log {
		if a.to >= 0 && a.result.GetStartedNs() != 0 && r.processes[processKey{a.event.GetMember(), fence}] == nil {
			all = append(all, r.reported(fence, a))
		}
	}
	r.setClocks(all, log)
	slices.SortStableFunc(all, func(a, b promise.Process) int {
		return cmp.Or(cmp.Compare(a.Started, b.Started), cmp.Compare(a.Fence, b.Fence))
	})
	return all
}

// unwatched reports whether a process may have ended without a trace: its agent ended, and no
// later one was recorded to the end.
func (r *Run) unwatched(p *process) bool {
	return p.life.to < r.end()-lastSecond
}

// lastSecond is what a recording may lack of its end.
const lastSecond = 2 * time.Second

// end returns the time of the last recorded step.
func (r *Run) end() (last time.Duration) {
	for _, l := range r.Lives {
		last = max(last, l.to)
	}
	return last
}

func readAttempts(h *promise.History) map[orrery.Fence]*assigned {
	log := map[orrery.Fence]*assigned{}
	for i := range h.Commits {
		c := &h.Commits[i]
		for _, e := range c.Events {
			if e.GetKind() == store.EventAttemptAssigned && e.GetExecution() > h.Opening.Meta.GetLastExecution() {
				log[orrery.Fence(e.GetAttempt().GetFence())] = &assigned{event: e, from: c.At, to: -1}
			}
		}
		for _, command := range c.Entry.GetCommands() {
			for _, item := range command.GetFinish().GetItems() {
				if a := log[orrery.Fence(item.GetAttempt().GetFence())]; a != nil && a.to < 0 {
					a.to, a.result = c.At, item.GetResult()
				}
			}
		}
	}
	return log
}

// reported returns a process that only the log knows.
func (r *Run) reported(fence orrery.Fence, a *assigned) promise.Process {
	id, _ := wire.ToAttempt(a.event.GetAttempt())
	p := process{Process: promise.Process{
		Member: a.event.GetMember(), Incarnation: a.event.GetIncarnation(), Attempt: id, Fence: fence,
		Job: a.event.GetJob(), UID: orrery.UID(a.event.GetUid()), Exclusive: r.orders[uint64(fence)].GetExclusive(),
	}}
	p.end(r, wire.ToResult(a.result))
	return p.Process
}

// apart is by how much clocks that are set by a time server may differ.
const apart = 100 * time.Millisecond

// setClocks moves the processes of each member to the time of the log. An attempt starts after its
// assignment and ends before its report, which bounds the difference of the clocks from both
// sides. What remains below the usual difference is put right, so that only more counts.
func (r *Run) setClocks(all []promise.Process, log map[orrery.Fence]*assigned) {
	type bounds struct{ low, high time.Duration }
	ahead := map[string]*bounds{}
	for i := range all {
		p := &all[i]
		a := log[p.Fence]
		if a == nil || a.event.GetMember() != p.Member {
			continue
		}
		b := ahead[p.Member]
		if b == nil {
			b = &bounds{-1 << 62, 1 << 62}
			ahead[p.Member] = b
		}
		b.low = max(b.low, a.from-p.Started)
		if a.to >= 0 && p.Ended >= 0 {
			b.high = min(b.high, a.to-p.Ended)
		}
	}
	for i := range all {
		p := &all[i]
		b, a := ahead[p.Member], log[p.Fence]
		if b == nil || a == nil {
			continue
		}
		shift := min(max(0, b.low), max(b.high, 0))
		if b.high < 0 {
			shift = max(b.high, min(0, b.low))
		}
		p.Started += shift
		if p.Ended >= 0 {
			p.Ended += shift
		}
		if early := a.from - p.Started; early > 0 && early < apart {
			p.Started = a.from
		}
		if a.to >= 0 && p.Ended > a.to && p.Ended-a.to < apart {
			p.Ended = a.to
		}
		if p.Ended >= 0 {
			p.Ended = max(p.Ended, p.Started)
		}
	}
}

// unseen lists the promises that recordings do not show, with the reason.
var unseen = map[string]string{
	"acked-is-durable":  "what clients were told is not recorded",
	"jobs-linearizable": "what clients were told is not recorded",
	"nothing-forged":    "frames are not recorded",
	"clocks-do-no-harm": "how wrong the clocks were is not recorded",
	"timely":            "what slowed the machines and the network down is not recorded",
	"calm":              "when the last fault ended is not recorded",
	"bounded":           "the lengths of queues are not recorded",
	"notified":          "whether receivers got their notifications is not recorded",
}

// Judge judges the run. Verdicts that a recording cannot give have a note instead.
func (r *Run) Judge() *sim.Result {
	h, missing := r.History()
	result := &sim.Result{History: h, Virtual: r.end(), Steps: uint64(r.Steps), Messages: uint64(r.Steps), Faults: len(h.Faults), Probes: map[string]uint64{}}
	unknown := maps.Clone(unseen)
	if why := r.retagged(); why != "" {
		unknown["targets-respected"] = why
	}
	result.Verdicts, result.Kept = script.Judge(&scenario.Scenario{}, nil, h, unknown)
	for i := range result.Verdicts {
		if v := &result.Verdicts[i]; missing != "" && unknown[v.Promise] == "" {
			v.Notes = append(v.Notes, missing)
		}
	}
	return result
}

// retagged says why it is not known which members an execution had to choose from.
func (r *Run) retagged() string {
	for _, m := range r.Members() {
		if r.member(m.Name).retagged {
			return "the tags of " + m.Name + " changed while it was recorded"
		}
	}
	return ""
}
