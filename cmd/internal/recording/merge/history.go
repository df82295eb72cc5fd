package merge

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/cmd/internal/recording"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/promise"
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
