package sim

import (
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/instrument"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/raft"
	"github.com/orrery-scheduler/orrery/store"
)

// The probes of the simulator itself.
const (
	probeStartRefused   = "agent-start-refused"
	probeEndedItself    = "agent-ended-itself"
	probeClockBack      = "leader-clock-set-back"
	probeClockAhead     = "leader-clock-set-ahead"
	probeSlowRestore    = "restore-refused-for-its-clock"
	probeFastRestore    = "restore-by-a-fast-clock"
	probeLateArchive    = "archive-read-after-restore"
	probePausedLeader   = "leader-paused"
	probeStaleFrame     = "former-life-spoke"
	probeTorn           = "power-lost-in-a-write"
	probeConverged      = "diverged-state-replaced"
	probeRotten         = "record-rotten"
	probeForeign        = "frame-" + foreign
	probeCorrupt        = "frame-" + corrupt
	probeTwoLeaders     = "two-believe-to-lead"
	probeNoLeader       = "nobody-leads"
	probeOutlivedAgent  = "process-outlived-agent"
	probeEndedUnwatched = "process-ended-unwatched"
	probeOtherSecret    = "secrets-mixed"
	probeNamesake       = "namesake-spoke"
	probeReplaced       = "name-given-away"
	probeLostRetried    = "lost-attempt-retried"
	probeLostFailed     = "lost-attempt-failed"
	probeLinkSilent     = "link-silent"
	probeLinkReplaced   = "link-replaced"
	probeLinkViolated   = "link-closed-by-gate"
	probeReadmitted     = "worker-readmitted"
	probeReleased       = "worker-released"
	probeCopyRefused    = "copy-refused"
	probeCopyAccepted   = "copy-accepted"
	probeEditKeptDue    = "edit-kept-due-times"
	probeTriggerGone    = "booking-without-trigger"
	probeMisfit         = "chain-lacked-input"
	probeFailedAgain    = "failed-beside-booking"
	probeCompleted      = "left-out-caught-up"
	probeBootQueued     = "boot-queued"
	probeDropReported   = "drop-reported"
	probeDateRead       = "read-date-undone"
	probeBackfillUndone = "backfill-left-undone"
	probeRepairYielded  = "repair-taken-over"
	probeItemElsewhere  = "item-done-in-another-chain"
	probeRepairEmptied  = "repair-emptied-by-another-chain"
	probeRepairHalfDone = "repair-cancelled-after-a-success"
	probeItemsRemoved   = "repair-without-the-former-items"
	probeDueYielded     = "due-time-taken-over"
	probeCatchUpYielded = "catch-up-taken-over"
	probeManualSpared   = "manual-run-withdrawn"
	probePartlyMadeUp   = "catch-up-partly-done"
	probeTakenOver      = "retry-taken-over"
	probeRepeatStopped  = "late-success-spared"
	probeAdopted        = "mark-after-other-run"
	probeOutdated       = "success-outdated"
	probeRedone         = "success-redone"
	probeOwedJoin       = "join-owed"
	probeSkipMadeUp     = "skip-made-up-by-hand"
	probeManualChainCut = "pause-cut-manual-chain"
)

var ownProbes = instrument.Probes{
	{Name: probeStartRefused, Component: "agent", Marks: "an agent could not store its incarnation and did not start"},
	{Name: probeEndedItself, Component: "agent", Marks: "an agent exited by itself and was restarted"},
	{Name: probeClockBack, Component: "clock", Marks: "the leader's wall clock was set back"},
	{Name: probeClockAhead, Component: "clock", Marks: "the leader's wall clock was set ahead"},
	{Name: probeSlowRestore, Component: "clock", Marks: "a leader whose time was behind refused a restore"},
	{Name: probeFastRestore, Component: "clock", Marks: "a leader whose time was ahead restored a snapshot"},
	{Name: probeLateArchive, Component: "agent", Marks: "the archive that a restore could not read was read later"},
	{Name: probePausedLeader, Component: "agent", Marks: "the leader was paused"},
	{Name: probeStaleFrame, Component: "network", Marks: "a frame arrived for an earlier incarnation of its receiver"},
	{Name: probeConverged, Component: "agent", Marks: "the last state that had diverged was replaced"},
	{Name: probeTorn, Component: "disk", Marks: "the power failed during a write"},
	{Name: probeRotten, Component: "disk", Marks: "an agent did not start because a record on its disk was damaged"},
	{Name: probeForeign, Component: "network", Marks: "a frame of another cluster arrived"},
	{Name: probeCorrupt, Component: "network", Marks: "a frame with a flipped bit arrived"},
	{Name: probeTwoLeaders, Component: "cluster", Marks: "two servers believed they were the leader at the same time"},
	{Name: probeNoLeader, Component: "cluster", Marks: "there was no leader for a second"},
	{Name: probeOutlivedAgent, Component: "supervisor", Marks: "a process kept running while the agent was down"},
	{Name: probeEndedUnwatched, Component: "supervisor", Marks: "a process ended while the agent was down"},
	{Name: probeOtherSecret, Component: "network", Marks: "a member received a frame from one with a different secret"},
	{Name: probeReplaced, Component: "agent", Marks: "gossip gave the name of a member to another machine"},
	{
		Name:      probeLostRetried,
		Component: "cluster",
		Marks:     "an attempt was lost because its member was silent, and its retry started",
	},
	{
		Name:      probeLostFailed,
		Component: "cluster",
		Marks:     "an attempt of a job with on_lost fail was lost because its member was silent",
	},
	{Name: probeLinkSilent, Component: "link", Marks: "a link was closed because its pings were not answered"},
	{
		Name:      probeLinkReplaced,
		Component: "link",
		Marks:     "a remote worker dialled a server that still held its dead link",
	},
	{
		Name:      probeLinkViolated,
		Component: "link",
		Marks:     "the gate closed a link for a message that remote workers may not send",
	},
	{Name: probeReadmitted, Component: "link", Marks: "another machine took the name of a removed worker"},
	{Name: probeReleased, Component: "link", Marks: "a worker that was forgotten or had resigned drew a new key"},
	{Name: probeCopyRefused, Component: "link", Marks: "an agent exited because another one answered with its key"},
	{Name: probeCopyAccepted, Component: "link", Marks: "a server accepted the copy of a remote worker"},
	{Name: probeEditKeptDue, Component: "cluster", Marks: "an edit left the due times that a pause holds undecided"},
	{Name: probeTriggerGone, Component: "cluster", Marks: "a member booked a file or a message for a job without a trigger"},
	{Name: probeMisfit, Component: "cluster", Marks: "a run failed for a value or list of its parent, and stayed owed"},
	{Name: probeFailedAgain, Component: "cluster", Marks: "a manual run with values failed beside a failed booking"},
	{Name: probeCompleted, Component: "cluster", Marks: "a retry ran on the members that a success had left out"},
	{Name: probeBootQueued, Component: "cluster", Marks: "the run for a boot succeeded after waiting for its turn"},
	{Name: probeDropReported, Component: "cluster", Marks: "a run that overlap skipped was reported as missed"},
	{Name: probeDateRead, Component: "cluster", Marks: "a date stayed owed because a command reads it"},
	{Name: probeBackfillUndone, Component: "cluster", Marks: "a cancelled run of a backfill stayed owed"},
	{Name: probeTakenOver, Component: "cluster", Marks: "a manual run took over from an automatic retry"},
	{Name: probeRepairYielded, Component: "cluster", Marks: "a manual run took over from a waiting repair"},
	{Name: probeItemElsewhere, Component: "cluster", Marks: "a run left out an item that another chain had done"},
	{Name: probeRepairEmptied, Component: "cluster", Marks: "a repair had nothing to run, because another chain had done its items"},
	{Name: probeRepairHalfDone, Component: "cluster", Marks: "a repair was cancelled after one of its items had succeeded"},
	{Name: probeItemsRemoved, Component: "cluster", Marks: "a repair succeeded without items, which an edit had removed"},
	{Name: probeDueYielded, Component: "cluster", Marks: "a manual run replaced a due time that waited for a member"},
	{Name: probeCatchUpYielded, Component: "cluster", Marks: "a manual run made up for a catch-up"},
	{Name: probePartlyMadeUp, Component: "cluster", Marks: "a partly failed manual run made up for a catch-up"},
	{Name: probeManualSpared, Component: "cluster", Marks: "the success of a lost attempt withdrew a manual run"},
	{Name: probeRepeatStopped, Component: "cluster", Marks: "a repair that had begun left out what had succeeded late"},
	{Name: probeAdopted, Component: "cluster", Marks: "work that another chain had done was marked as done"},
	{Name: probeOutdated, Component: "cluster", Marks: "a repair left the success of a later job listed as undone"},
	{Name: probeRedone, Component: "cluster", Marks: "a success ran again in its chain"},
	{Name: probeOwedJoin, Component: "cluster", Marks: "an owed run with several parents ended"},
	{Name: probeSkipMadeUp, Component: "cluster", Marks: "a skipped due time was not missed, as a person had run it"},
	{Name: probeManualChainCut, Component: "cluster", Marks: "a pause skipped a later job of a person's regular run"},
	{Name: probeNamesake, Component: "agent", Marks: "an agent used the name of another member"},
}

// Probes returns the probes of all components, by name.
func Probes() instrument.Probes {
	all := slices.Concat(ownProbes, actors.Probes, raft.Probes)
	slices.SortFunc(all, func(a, b instrument.Probe) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// checkProbes checks the cluster-wide probes. It is called every second.
func (w *World) checkProbes() {
	leaders := 0
	for _, m := range w.members {
		if !m.up() {
			if m.supervisor.Running() > 0 {
				w.probe(probeOutlivedAgent)
			}
			continue
		}
		if !m.server {
			continue
		}
		if _, leads := m.agent.Leading(); leads {
			leaders++
			if m.lane.paused {
				w.probe(probePausedLeader)
			}
		}
	}
	switch {
	case leaders == 0:
		w.probe(probeNoLeader)
	case leaders > 1:
		w.probe(probeTwoLeaders)
	}
}

// checkCommandProbes checks the probes that the commands of a committed entry show.
func (w *World) checkCommandProbes(c *promise.Commit) {
	for i, command := range c.Entry.GetCommands() {
		if command.GetPutJob().GetKeepsDue() {
			w.probe(probeEditKeptDue)
		}
		if len(c.Doers[command.GetRepair().GetExecution()].Kept) > 1 && c.Answers[i].GetChanged() {
			w.probe(probeAdopted)
		}
		if command.GetBook() != nil && strings.Contains(c.Answers[i].GetText(), "no longer has a trigger") {
			w.probe(probeTriggerGone)
		}
	}
	for _, e := range c.Events {
		isRoutine := execution.Outcome(e.GetOutcome()) == execution.OutcomeSucceeded &&
			execution.CauseKind(e.GetCause()) == execution.CauseScheduled
		switch {
		case e.GetKind() == store.EventMissed && execution.Reason(e.GetReason()) == execution.ReasonOverlap:
			w.probe(probeDropReported)
		case e.GetKind() == store.EventMissed && execution.Reason(e.GetReason()) == execution.ReasonPaused:
			x := w.storedExecution(e.GetExecution())
			if len(x.GetParents()) > 0 && x.Subject == 0 && !x.OwnDate {
				w.probe(probeManualChainCut)
			}
		case e.GetKind() == store.EventSkipped && e.GetSkippedToNs() != 0:
			if w.isMadeUpByHand(c, e) {
				w.probe(probeSkipMadeUp)
			}
		case e.GetKind() == store.EventExecutionClosed && !isRoutine,
			e.GetKind() == store.EventSkipped && execution.Reason(e.GetReason()) == execution.ReasonReplaced,
			e.GetKind() == store.EventSkipped && execution.Reason(e.GetReason()) == execution.ReasonResumed:
			if x := w.storedExecution(e.GetExecution()); x != nil {
				w.checkWorkProbes(x)
				w.checkRepeatProbes(x)
			}
		}
	}
}

// isMadeUpByHand reports whether a manual run since then is the reason why the due times that the commit c skips are
// not missed. A named pause, a restore or a catch-up would be another reason.
func (w *World) isMadeUpByHand(c *promise.Commit, skip *orrerypb.Event) bool {
	x := w.storedExecution(skip.GetExecution())
	if x == nil || x.Missed || x.Elsewhere || x.Pause != "" || execution.Reason(x.Reason) == execution.ReasonRestored {
		return false
	}
	isCatchUp := func(e *orrerypb.Event) bool {
		return e.GetUid() == x.Uid && execution.CauseKind(e.GetCause()) == execution.CauseCatchUp
	}
	if slices.ContainsFunc(c.Events, isCatchUp) {
		return false
	}
	since := &orrerypb.ListExecutionsRequest{Job: x.JobName, FromNs: x.SkippedToNs, Looks: 10, Limit: 10}
	answer := w.replica.Answer(&orrerypb.Request{Body: &orrerypb.Request_ListExecutions{ListExecutions: since}})
	return slices.ContainsFunc(answer.GetExecutions(), func(y *orrerypb.ExecutionRecord) bool {
		return execution.CauseKind(y.Cause) == execution.CauseManual
	})
}

// storedExecution returns the record of an execution, or nil if it is no longer kept.
func (w *World) storedExecution(id uint64) *orrerypb.ExecutionRecord {
	get := &orrerypb.Request_GetExecution{GetExecution: &orrerypb.GetExecutionRequest{Id: id}}
	found := w.replica.Answer(&orrerypb.Request{Body: get}).GetExecutions()
	if len(found) == 0 {
		return nil
	}
	return found[0]
}

// checkWorkProbes checks the probes that the record of an execution shows when it has just ended.
func (w *World) checkWorkProbes(x *orrerypb.ExecutionRecord) {
	if len(x.Parents) > 1 && x.Owed {
		w.probe(probeOwedJoin)
	}
	outcome := execution.Outcome(x.GetOutcome())
	switch {
	case outcome == execution.OutcomeSucceeded && x.QueuedBoot:
		w.probe(probeBootQueued)
	case outcome == execution.OutcomeSucceeded && x.Completes && !x.OfMembers && !x.Marked:
		w.probe(probeCompleted)
	case !x.GetUndone():
	case execution.Reason(x.Reason) == execution.ReasonParameters && x.Origin != 0:
		w.probe(probeMisfit)
	case x.Yields:
		w.probe(probeDateRead)
	case outcome == execution.OutcomeCancelled && x.Backfill != 0:
		w.probe(probeBackfillUndone)
	case outcome == execution.OutcomeFailed && execution.CauseKind(x.Cause) == execution.CauseManual && x.Subject != 0:
		failed := &orrerypb.ListBookingsRequest{Job: x.JobName, Failed: true}
		answer := w.replica.Answer(&orrerypb.Request{Body: &orrerypb.Request_ListBookings{ListBookings: failed}})
		if len(answer.GetBookings()) > 0 {
			w.probe(probeFailedAgain)
		}
	}
}

// checkRepeatProbes is like checkWorkProbes, for work that runs again or is kept from that.
func (w *World) checkRepeatProbes(x *orrerypb.ExecutionRecord) {
	hasSucceeded := func(slot *orrerypb.SlotRecord) bool { return slot.Outcome == uint32(execution.OutcomeSucceeded) }
	if x.Repairs != 0 && x.Outcome == uint32(execution.OutcomeCancelled) && slices.ContainsFunc(x.Slots, hasSucceeded) {
		w.probe(probeRepairHalfDone)
	}
	if slices.ContainsFunc(x.Others, func(row *orrerypb.ItemRow) bool { return row.Root != 0 }) {
		w.probe(probeItemElsewhere)
		if x.Repairs != 0 && !x.FollowUp && !x.Marked && len(x.Slots) == 0 && x.Progress != nil {
			w.probe(probeRepairEmptied)
		}
	}
	for _, slot := range x.Slots {
		switch {
		case slot.TakenOverBy > x.Id:
			w.probe(probeTakenOver)
		case slot.TakenOverBy != 0:
			w.probe(probeRepeatStopped)
		}
	}
	switch {
	case execution.Reason(x.Reason) == execution.ReasonResumed && x.Repairs == 0:
		w.probe(probeManualSpared)
	case x.TakenOverBy > x.Id && x.Repairs == 0:
		w.probe(probeDueYielded)
	case x.TakenOverBy > x.Id:
		w.probe(probeRepairYielded)
	case x.TakenOverBy != 0:
		w.probe(probeCatchUpYielded)
		if execution.Outcome(w.storedExecution(x.TakenOverBy).GetOutcome()) == execution.OutcomeFailed {
			w.probe(probePartlyMadeUp)
		}
	}
	if x.Repairs == 0 || execution.Outcome(x.Outcome) != execution.OutcomeSucceeded {
		return
	}
	if x.Progress == nil && !x.Marked && w.storedExecution(x.Repairs).GetProgress() != nil {
		w.probe(probeItemsRemoved)
	}
	if x.Redoes {
		w.probe(probeRedone)
	}
	latest := &orrerypb.Request_ListExecutions{ListExecutions: &orrerypb.ListExecutionsRequest{Looks: 10, Limit: 10}}
	for _, y := range w.replica.Answer(&orrerypb.Request{Body: latest}).GetExecutions() {
		if y.Parent == x.Repairs && y.Outcome == x.Outcome && y.Undone {
			w.probe(probeOutdated)
		}
	}
}

// cover records how actors react: which messages and events follow from a message. A reaction
// that no other run had indicates new behavior.
type cover struct {
	current string   // the current message and its actor
	kinds   []string // the types of what followed
	seen    map[string]uint64
}

// begin ends the previous reaction and begins a new one.
func (c *cover) begin(actor, message string) {
	c.end()
	c.current = actor + "/" + message
}

// add adds a message to the reaction.
func (c *cover) add(what string) {
	if c.current != "" && !slices.Contains(c.kinds, what) {
		c.kinds = append(c.kinds, what)
	}
}

func (c *cover) end() {
	if c.current != "" {
		slices.Sort(c.kinds)
		c.seen[c.current+" → "+strings.Join(c.kinds, ", ")]++
	}
	c.current = ""
	c.kinds = c.kinds[:0]
}

// reactions returns all reactions; nil if they were not recorded.
func (c *cover) reactions() map[string]uint64 {
	if c == nil {
		return nil
	}
	c.end()
	return c.seen
}

// addEvent adds an emitted event to the reaction.
func (c *cover) addEvent(name string, event any) {
	if probe, ok := event.(actors.Probe); ok {
		name = string(probe)
	}
	c.add("!" + name)
}
