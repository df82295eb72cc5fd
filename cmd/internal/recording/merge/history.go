package merge

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/convert"
	"github.com/orrery-scheduler/orrery/cmd/internal/recording"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/sim/script"
	"github.com/orrery-scheduler/orrery/store"
)

// History returns the history that the promises check. missing describes the part of the log that is not known.
func (r *Run) History() (h *promise.History, missing string) {
	if r.history == nil {
		r.history, r.missing = r.build()
	}
	return r.history, r.missing
}

func (r *Run) build() (h *promise.History, missing string) {
	h = &promise.History{
		Start: r.Start, Leaders: r.leaderships(), Hashes: slices.Clone(r.hashes), Logged: r.logged,
		Opening: &promise.Opening{Meta: &orrerypb.StateMeta{}},
	}
	for _, l := range r.Lives {
		if l.Outcome != nil && l.Outcome.Panic != nil {
			p := l.Outcome.Panic
			h.Panics = append(h.Panics, promise.Panic{
				At:     r.since(p.At),
				Member: l.Member,
				Actor:  p.Actor,
				Reason: p.Panic,
			})
		}
	}
	for _, l := range h.Leaders {
		h.End = max(h.End, l.To) // nothing is expected to run without a leader
	}
	missing = r.addLog(h)
	h.Members = r.Members()
	h.Processes = r.allProcesses(h)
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

// leaderships returns the leaderships. Each ends with its agent's life at the latest.
func (r *Run) leaderships() []promise.Leadership {
	all := slices.Clone(r.leaders)
	for _, l := range r.Lives {
		if l.leads > 0 {
			all[l.leads-1].To = l.to
		}
	}
	return all
}

// addLog adds the latest unbroken part of the log that follows a recorded state, and describes the rest.
func (r *Run) addLog(h *promise.History) (missing string) {
	if len(r.entries) == 0 {
		return "no server's recording contains a log entry"
	}
	for _, last := range slices.Backward(slices.Sorted(maps.Keys(r.entries))) {
		if r.entries[last+1] != nil {
			continue
		}
		state, from := r.opening(last)
		if state == nil {
			continue
		}
		start := r.since(from.Header.At)
		var parts []string
		if state.Index() > 0 {
			parts = append(parts, "the log before "+clock(start))
		}
		if last < r.newest {
			h.End = r.entries[last].At
			h.Stopped = true
			parts = append(parts, "the checks stop at a restore or a gap in the log, at "+clock(h.End))
		}
		r.commit(h, state, from, last)
		state.Close()
		return strings.Join(parts, "; ")
	}
	return "no recorded state precedes the recorded log entries"
}

// opening returns a recorded state, and its part, from which the log is complete up to an index. The state is nil if
// there is none.
func (r *Run) opening(last uint64) (*store.State, *recording.Part) {
	first := last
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
	if len(parts) > 1 && parts[0].Header.Part == 1 && r.beginsBeforeStart(first) {
		parts = append(parts[1:], parts[0]) // the history has no times for what that server applied again
	}
	for _, p := range parts {
		state, members, err := p.Known()
		if err != nil {
			continue // replaying that life reports the error
		}
		if index := state.Index(); index+1 < first || index >= last {
			state.Close()
			continue
		}
		for _, m := range members {
			r.addInitial(m)
		}
		return state, p
	}
	return nil, nil
}

// beginsBeforeStart reports whether the first stamp in the log from an index on is before r.Start.
func (r *Run) beginsBeforeStart(index uint64) bool {
	for ; r.entries[index] != nil; index++ {
		e, _ := wire.DecodeEntry(r.entries[index].content) // an actor has decoded it
		for _, command := range e.GetCommands() {
			if command.GetAtNs() != 0 {
				return wire.Time(command.GetAtNs()).Before(r.Start)
			}
		}
	}
	return false
}

// commitFormer adds the entries of a release that only the converter can follow, with what they did in that release.
func (r *Run) commitFormer(h *promise.History, from *recording.Part, first, last uint64) {
	var entries []convert.Entry
	for i := first; i <= last; i++ {
		entries = append(entries, convert.Entry{Index: i, Term: r.entries[i].Term, Content: r.entries[i].content})
	}
	effects, err := from.TraceFormer(entries)
	if err != nil {
		panic(fmt.Sprintf("merge: entries that were played back already: %v", err))
	}
	for i, e := range entries {
		c := promise.Commit{
			At: r.entries[e.Index].At, Index: e.Index, Term: e.Term, EntryHash: promise.EntryHash(e.Content),
			Answers: effects[i].Answers, Events: effects[i].Events,
		}
		if len(e.Content) > 0 {
			c.Entry, _ = wire.DecodeEntry(e.Content) // the converter has decoded it
		}
		h.Commits = append(h.Commits, c)
	}
}

// commit applies the recorded log to state, up to an index.
func (r *Run) commit(h *promise.History, state *store.State, from *recording.Part, last uint64) {
	h.Opening = promise.OpeningOf(state, r.since(from.Header.At))
	first := state.Index() + 1
	r.isFormer = from.Header.IsFormer()
	if r.isFormer {
		r.commitFormer(h, from, first, last)
	}
	for i := first + uint64(len(h.Commits)); i <= last; i++ {
		e := r.entries[i]
		if _, err := h.Commit(state, e.At, i, e.Term, e.content); err != nil {
			panic(fmt.Sprintf("merge: entry %d, which an actor has already decoded: %v", i, err))
		}
	}
	r.stamp(h, state.Config().MaxClockSkew)
	for i := range h.Logged {
		if e := &h.Logged[i]; first <= e.Index && e.Index <= last {
			e.At = min(e.At, h.Commits[e.Index-first].At)
		}
	}
	h.Opening.At = min(h.Opening.At, h.Commits[0].At)
	h.Config = state.Config()
	h.Finish(state)
}

// stamp corrects the times of entries that were seen late: on a follower, or when they were reapplied. Those
// that were seen in time keep theirs, as the cluster's time may lag behind right clocks by up to skew.
func (r *Run) stamp(h *promise.History, skew time.Duration) {
	commits := h.Commits
	var stepped time.Duration // the cluster's time, before the current commit
	for i := range commits {
		stepped += stepOf(&commits[i])
	}
	for i := len(commits) - 1; i >= 0; i-- {
		c := &commits[i]
		stepped -= stepOf(c)
		late := skew
		if !seenInTime(r.entries[c.Index], h.Leaders) {
			late = 0
		}
		for _, command := range c.Entry.GetCommands() {
			stamped := r.since(time.Unix(0, command.GetAtNs())) - stepped
			if command.GetAtNs() != 0 && c.At-stamped > late {
				// The first raise has no stamp.
				c.At = stamped
			}
		}
		if i+1 < len(commits) {
			c.At = min(c.At, commits[i+1].At)
		}
	}
}

// stepOf returns by how much a commit stepped the cluster's time.
func stepOf(c *promise.Commit) (by time.Duration) {
	for _, e := range c.Events {
		if e.GetKind() == store.EventClockSet {
			by += time.Duration(e.GetForNs())
		}
	}
	return by
}

// seenInTime reports whether an entry was first seen while the leader of its term led, and was recorded.
func seenInTime(e *entry, leaders []promise.Leadership) bool {
	return slices.ContainsFunc(leaders, func(l promise.Leadership) bool {
		return l.Term == e.Term && l.From <= e.At && e.At <= l.To
	})
}

// clock formats a time of the run as `sim trace` does.
func clock(at time.Duration) string {
	return time.Time{}.Add(at).Format("15:04:05.000")
}

// assigned is an attempt as the log shows it.
type assigned struct {
	date     int32 // of its execution
	event    *orrerypb.Event
	from, to time.Duration // assignment and first report of the end; to < 0 if there is none
	result   *orrerypb.Result

	refused bool // its machine could not start it
}

// reportedBy reports whether a result is from the attempt's member. Earlier releases did not name the sender.
func (a *assigned) reportedBy(item *orrerypb.FinishItem) bool {
	return item.GetMember() == "" ||
		(item.GetMember() == a.event.GetMember() && item.GetAdmission() == a.event.GetAdmission())
}

// allProcesses returns the processes of the executions that started in the known part of the log. Processes that ran
// while their member was not recorded are taken from the log.
func (r *Run) allProcesses(h *promise.History) (all []promise.Process) {
	log, removed := readAttempts(h), h.Removals()
	newest := execution.Fence(h.Opening.Meta.GetLastFence())
	for fence := range log {
		newest = max(newest, fence)
	}
	for _, p := range r.started {
		a := log[p.Fence]
		if uint64(p.Attempt.Execution) <= h.Opening.Meta.GetLastExecution() || len(h.Commits) == 0 {
			continue
		}
		if p.Fence > newest {
			continue // assigned after the servers' recordings end
		}
		if a != nil && a.refused && p.Result.Started.IsZero() {
			continue // the supervisor got the attempt, but could start no process
		}
		if p.Ended < 0 && a != nil && a.to >= 0 {
			p.end(r, wire.ToResult(a.result))
		}
		if p.Ended < 0 && r.unwatched(p) {
			// The real end is unknown.
			p.Ended = max(p.Started, p.life.to)
			p.PowerLost = true
		}
		if a != nil && a.to < 0 {
			p.Abandoned = removed[a.event.GetAdmission()] // its result is no longer accepted
		}
		all = append(all, p.Process)
	}
	for fence, a := range log {
		if a.to >= 0 && a.result.GetStartedNs() != 0 && r.processes[processKey{a.event.GetMember(), fence}] == nil {
			all = append(all, r.reported(fence, a))
		}
	}
	r.alignClocks(all, log)
	slices.SortStableFunc(all, func(a, b promise.Process) int {
		return cmp.Or(cmp.Compare(a.Started, b.Started), cmp.Compare(a.Fence, b.Fence))
	})
	return all
}

// unwatched reports whether a process may have ended unrecorded, because its agent's recordings end early.
func (r *Run) unwatched(p *process) bool {
	return p.life.to < r.end()-maxUnflushed
}

// maxUnflushed is how much may be missing from the end of a recording.
const maxUnflushed = 2 * time.Second

// end returns the time of the last recorded step.
func (r *Run) end() (last time.Duration) {
	for _, l := range r.Lives {
		last = max(last, l.to)
	}
	return last
}

func readAttempts(h *promise.History) map[execution.Fence]*assigned {
	log, dates := map[execution.Fence]*assigned{}, map[uint64]int32{}
	for i := range h.Commits {
		c := &h.Commits[i]
		for _, e := range c.Events {
			if e.GetKind() == store.EventExecutionCreated {
				dates[e.GetExecution()] = e.GetDate()
			}
			if e.GetKind() == store.EventAttemptAssigned && e.GetExecution() > h.Opening.Meta.GetLastExecution() {
				log[execution.Fence(e.GetAttempt().GetFence())] = &assigned{
					date:  dates[e.GetExecution()],
					event: e,
					from:  c.At,
					to:    -1,
				}
			}
		}
		for _, command := range c.Entry.GetCommands() {
			for _, item := range command.GetFinish().GetItems() {
				if a := log[execution.Fence(item.GetAttempt().GetFence())]; a != nil && a.to < 0 && a.reportedBy(item) {
					a.to = c.At
					a.result = item.GetResult()
					a.refused = item.GetRefused()
				}
			}
		}
	}
	return log
}

// reported returns a process that appears only in the log.
func (r *Run) reported(fence execution.Fence, a *assigned) promise.Process {
	id, _ := wire.ToAttempt(a.event.GetAttempt())
	p := process{Process: promise.Process{
		Member: a.event.GetMember(), Incarnation: a.event.GetIncarnation(), Attempt: id, Fence: fence,
		Job: a.event.GetJob(), UID: job.UID(a.event.GetUid()),
	}}
	p.ordered(cmp.Or(r.orders[uint64(fence)], &orrerypb.RunAttempt{Date: a.date, Cause: a.event.GetCause()}))
	p.end(r, wire.ToResult(a.result))
	p.within(a.from, a.to)
	return p.Process
}

// usualSkew is the usual difference between clocks that a time server keeps in sync.
const usualSkew = 100 * time.Millisecond

// alignClocks shifts each member's processes to the log's clock. An attempt starts after its assignment and ends
// before its report, which bounds the clock offset from both sides. Remaining errors below usualSkew are corrected,
// so that only larger ones count as violations.
func (r *Run) alignClocks(all []promise.Process, log map[execution.Fence]*assigned) {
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
		if early := a.from - p.Started; early > 0 && early < usualSkew {
			p.Started = a.from
		}
		if a.to >= 0 && p.Ended > a.to && p.Ended-a.to < usualSkew {
			p.Ended = a.to
		}
		if p.Ended >= 0 {
			p.Ended = max(p.Ended, p.Started)
		}
	}
}

// uncheckable lists the promises that recordings cannot check, with the reason.
var uncheckable = map[string]string{
	"acked-is-durable":  "responses to clients are not recorded",
	"jobs-linearizable": "responses to clients are not recorded",
	"nothing-forged":    "frames are not recorded",
	"contained":         "what a link refuses is not recorded",
	"workers-tracked":   "the history of a recording has no links",
	"clocks-do-no-harm": "clock errors are not recorded",
	"timely":            "machine and network slowdowns are not recorded",
	"calm":              "the end of the last fault is not recorded",
	"no-starvation":     "the end of the last fault is not recorded",
	"bounded":           "queue lengths are not recorded",
	"notified":          "delivery of notifications is not recorded",
}

// Judge checks the run against the promises. A promise that recordings cannot check gets a note instead of a verdict.
func (r *Run) Judge() *sim.Result {
	h, missing := r.History()
	result := &sim.Result{
		History:  h,
		Virtual:  r.end(),
		Steps:    uint64(r.Steps),
		Messages: uint64(r.Steps),
		Faults:   len(h.Faults),
		Probes:   map[string]uint64{},
	}
	unknown := maps.Clone(uncheckable)
	if why := r.retagged(); why != "" {
		unknown["targets-respected"] = why
	}
	if r.isFormer {
		for _, p := range promise.All {
			unknown[p.Name] = "the judges know only the rules of this release"
		}
	}
	result.Verdicts, result.Kept = script.Judge(&scenario.Scenario{}, nil, h, unknown)
	for i := range result.Verdicts {
		if v := &result.Verdicts[i]; missing != "" && unknown[v.Promise] == "" {
			v.Notes = append(v.Notes, missing)
		}
	}
	return result
}

// retagged explains why the members that an execution could target are unknown. It returns "" if they are known.
func (r *Run) retagged() string {
	for _, m := range r.Members() {
		if r.member(m.Name).retagged {
			return "the tags of " + m.Name + " changed during the recording"
		}
	}
	return ""
}
