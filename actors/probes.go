package actors

import (
	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/internal/instrument"
)

// Probe is emitted when a rare event happens.
type Probe = actor.Probe

// The probes of this package, by actor.
const (
	ProbeDecisionRefused   Probe = "scheduler-decision-refused"
	ProbeDecisionUnknown   Probe = "scheduler-decision-unknown"
	ProbeDecisionIgnored   Probe = "scheduler-decision-ignored"
	ProbeMisfire           Probe = "scheduler-misfire"
	ProbeCatchUp           Probe = "scheduler-catch-up"
	ProbeWokeLate          Probe = "scheduler-woke-late"
	ProbePausedWithDues    Probe = "scheduler-paused-with-dues"
	ProbeWalked            Probe = "scheduler-walked"
	ProbeDueBeforeWalk     Probe = "scheduler-due-before-walk"
	ProbeBookingWaited     Probe = "scheduler-booking-waited"
	ProbeJobHeld           Probe = "scheduler-job-held"
	ProbeOwedAfterPause    Probe = "scheduler-owed-after-pause"
	ProbeClockBarredDues   Probe = "scheduler-clock-barred-dues"
	ProbeTookOverOverdue   Probe = "scheduler-took-over-overdue"
	ProbePageOfDuesFull    Probe = "scheduler-page-full"
	ProbeTimerToldAgain    Probe = "scheduler-timer-told-again"
	ProbeDeadlinePassed    Probe = "scheduler-deadline-passed"
	ProbeSlow              Probe = "scheduler-slow"
	ProbeAcrossClockChange Probe = "scheduler-across-clock-change"

	ProbeFireHeldBack     = actor.ProbeFireHeldBack
	ProbeKeptResource     = actor.ProbeKeptResource
	ProbeKeptMember       = actor.ProbeKeptMember
	ProbeKeptSeveral      = actor.ProbeKeptSeveral
	ProbeMemberPaused     = actor.ProbeMemberPaused
	ProbeMemberAwaited    = actor.ProbeMemberAwaited
	ProbeMemberSilent     = actor.ProbeMemberSilent
	ProbeMemberDeaf       = actor.ProbeMemberDeaf
	ProbeOrphan           = actor.ProbeOrphan
	ProbeOfferUnanswered  = actor.ProbeOfferUnanswered
	ProbeMemberRestarted  = actor.ProbeMemberRestarted
	ProbeAttemptRepeated  = actor.ProbeAttemptRepeated
	ProbeAttemptRefused   = actor.ProbeAttemptRefused
	ProbeResultLate       = actor.ProbeResultLate
	ProbeResultAgain      = actor.ProbeResultAgain
	ProbeAssignAgain      = actor.ProbeAssignAgain
	ProbeLossUnknown      = actor.ProbeLossUnknown
	ProbeStray            = actor.ProbeStray
	ProbeNoRoom           = actor.ProbeNoRoom
	ProbeUnplaced         = actor.ProbeUnplaced
	ProbeStranded         = actor.ProbeStranded
	ProbeCheckOverdue     = actor.ProbeCheckOverdue
	ProbeCheckFailed      = actor.ProbeCheckFailed
	ProbeTickLate         = actor.ProbeTickLate
	ProbeLeaderLags       = actor.ProbeLeaderLags
	ProbeLeaderLinksPoor  = actor.ProbeLeaderLinksPoor
	ProbeLeaderCutOff     = actor.ProbeLeaderCutOff
	ProbeClockOff         = actor.ProbeClockOff
	ProbeRestartableAfter = actor.ProbeRestartableAfter

	ProbeDecisionTaken Probe = "chain-decision-taken"
	ProbeTriggerLost   Probe = "chain-trigger-lost"
	ProbeOutboxFull    Probe = "chain-outbox-full"
	ProbeChainStalled  Probe = "chain-stalled"
	ProbeOutboxLeft    Probe = "chain-outbox-left"
	ProbeJoinDecided   Probe = "chain-join-decided"

	ProbeTermPassed     Probe = "proposer-term-passed"
	ProbeQueueFull      Probe = "proposer-queue-full"
	ProbeBatchSplit     Probe = "proposer-batch-split"
	ProbeFlightsFull    Probe = "proposer-flights-full"
	ProbeOutcomeUnknown Probe = "proposer-outcome-unknown"
	ProbeEntryOverdue   Probe = "proposer-entry-overdue"
	ProbeLandedLate     Probe = "proposer-landed-late"
	ProbeQueueDropped   Probe = "proposer-queue-dropped"
	ProbeEditBesideFire Probe = "proposer-edit-beside-fire"
	ProbeFoundDone      Probe = "proposer-found-done"

	ProbeForwardedAgain    Probe = "gateway-forwarded-again"
	ProbeParked            Probe = "gateway-parked"
	ProbeTurnedAway        Probe = "gateway-turned-away"
	ProbeSendingDoubled    Probe = "gateway-sending-doubled"
	ProbeReplyLate         Probe = "gateway-reply-late"
	ProbeReadUnverified    Probe = "gateway-read-unverified"
	ProbeReadCheckOverdue  Probe = "gateway-read-check-overdue"
	ProbeWriteRefused      Probe = "gateway-write-refused"
	ProbeWriteThwarted     Probe = "gateway-write-thwarted"
	ProbeWriteUnknown      Probe = "gateway-write-unknown"
	ProbeTermPassedReading Probe = "gateway-term-passed-reading"
	ProbeEditBeforeWalk    Probe = "gateway-edit-before-walk"
	ProbeEditSettled       Probe = "gateway-edit-settled"
	probeSettingsAwaited   Probe = "gateway-settings-awaited"
	probeTimeStepping      Probe = "proposer-time-stepping"
	probeCatchUpUnfired    Probe = "scheduler-catch-up-unfired"

	ProbeSnapshotSpannedEntries Probe = "store-snapshot-spanned-entries"
	ProbeSnapshotDropped        Probe = "store-snapshot-dropped"
	ProbeStateReplaced          Probe = "store-state-replaced"
	ProbeEntryOfOtherTerm       Probe = "store-entry-of-other-term"
	ProbeEntryOfFormerLife      Probe = "store-entry-of-former-life"
	ProbeGainedBeforeLost       Probe = "store-gained-before-lost"
	ProbeTimeUnknown            Probe = "store-time-unknown"

	ProbeOutsideScope       Probe = "executor-outside-scope"
	ProbeStartWithoutLease  Probe = "executor-start-without-lease"
	ProbeCancelBeforeRun    Probe = "executor-cancel-before-run"
	ProbeForeignIncarnation Probe = "executor-foreign-incarnation"
	ProbeProcessFound       Probe = "executor-process-found"
	ProbeResultRepeated     Probe = "executor-result-repeated"
	ProbeToldToRunAgain     Probe = "executor-told-again"
	probeSick               Probe = "executor-sick"
	probeStartRefused       Probe = "executor-start-refused"
	ProbeFenceOver          Probe = "executor-fence-over"
	ProbeGrantOvertaken     Probe = "executor-grant-overtaken"

	ProbeOldIncarnation     Probe = "roster-old-incarnation"
	ProbeRestartUnannounced Probe = "roster-restart-unannounced"
	ProbeMemberLeft         Probe = "roster-member-left"
	ProbeCameBack           Probe = "roster-came-back"
	ProbeTagsForgotten      Probe = "roster-tags-forgotten"
	ProbeDoubted            Probe = "roster-doubted"
	ProbeOldLeader          Probe = "roster-old-leader"

	ProbeForgot       Probe = "janitor-forgot"
	ProbeMoreToForget Probe = "janitor-more-to-forget"
	ProbeForgetLost   Probe = "janitor-forget-lost"

	ProbeNoticeSilent Probe = "notifier-no-answer"
	ProbeNoticeFailed Probe = "notifier-failed"
	ProbeNoticesFull  Probe = "notifier-full"
	ProbeDrainLost    Probe = "notifier-drain-lost"
	ProbeNoticesLeft  Probe = "notifier-left-over"

	probeStartDropped Probe = "notifier-start-dropped"
)

// Probes lists all probes that actors of this package emit.
var Probes = instrument.Probes{
	{Name: string(ProbeDecisionRefused), Component: "Scheduler", Marks: "a decision was refused and is made again"},
	{
		Name:      string(ProbeDecisionUnknown),
		Component: "Scheduler",
		Marks:     "the outcome of a decision is unknown: it is made again",
	},
	{
		Name:      string(ProbeDecisionIgnored),
		Component: "Scheduler",
		Marks:     "a decision was applied but the head did not move",
	},
	{Name: string(ProbeMisfire), Component: "Scheduler", Marks: "due times had passed for too long and were skipped"},
	{Name: string(ProbeCatchUp), Component: "Scheduler", Marks: "a due time that had passed is fired late"},
	{Name: string(ProbeWokeLate), Component: "Scheduler", Marks: "the timer came late: the leader was paused"},
	{Name: string(ProbePausedWithDues), Component: "Scheduler", Marks: "jobs are due while the scheduler is paused"},
	{
		Name:      string(ProbeWalked),
		Component: "Scheduler",
		Marks:     "jobs are examined because their calendar or pause has changed",
	},
	{
		Name:      string(ProbeDueBeforeWalk),
		Component: "Scheduler",
		Marks:     "a job came due before an edit of its calendar had reached it",
	},
	{
		Name:      string(ProbeBookingWaited),
		Component: "Scheduler",
		Marks:     "bookings start that had to wait for their time or for room",
	},
	{Name: string(ProbeJobHeld), Component: "Scheduler", Marks: "a job came due in a pause"},
	{
		Name:      string(ProbeOwedAfterPause),
		Component: "Scheduler",
		Marks:     "due times of a pause are decided after its end",
	},
	{
		Name:      string(ProbeClockBarredDues),
		Component: "Scheduler",
		Marks:     "due times were decided by a clock that was ahead, and are undecided again",
	},
	{
		Name:      string(ProbeTookOverOverdue),
		Component: "Scheduler",
		Marks:     "a new leader finds jobs that its predecessor should have fired",
	},
	{Name: string(ProbePageOfDuesFull), Component: "Scheduler", Marks: "more jobs are due than fit into one entry"},
	{
		Name:      string(ProbeTimerToldAgain),
		Component: "Scheduler",
		Marks:     "a timer's action was not applied in time and is repeated",
	},
	{Name: string(ProbeSlow), Component: "Scheduler", Marks: "an execution ran long enough for a notification"},
	{
		Name:      string(ProbeDeadlinePassed),
		Component: "Scheduler",
		Marks:     "an execution was too late to start, or took too long",
	},
	{
		Name:      string(ProbeAcrossClockChange),
		Component: "Scheduler",
		Marks:     "a DST change lies between a due time and the next",
	},

	{
		Name:      string(ProbeFireHeldBack),
		Component: "Dispatcher",
		Marks:     "a due time was fired before the sessions were collected",
	},
	{
		Name:      string(ProbeKeptResource),
		Component: "Dispatcher",
		Marks:     "what is free of a resource is kept for a run that needs more",
	},
	{
		Name:      string(ProbeKeptMember),
		Component: "Dispatcher",
		Marks:     "a member's room is kept for a run that needs more",
	},
	{
		Name:      string(ProbeKeptSeveral),
		Component: "Dispatcher",
		Marks:     "several things are kept for a run that has waited a minute",
	},
	{
		Name:      string(actor.ProbeKeptMore),
		Component: "Dispatcher",
		Marks:     "room is kept on a member that has some kept for another run",
	},
	{Name: string(actor.ProbeBurstSplit), Component: "Dispatcher", Marks: "a burst is proposed in small parts"},
	{
		Name:      string(actor.ProbeKeptHeadroom),
		Component: "Dispatcher",
		Marks:     "an item waits, to leave slots or a part of a quota free",
	},
	{Name: string(ProbeMemberPaused), Component: "Dispatcher", Marks: "a member gets no work because it is in a pause"},
	{
		Name:      string(ProbeMemberAwaited),
		Component: "Dispatcher",
		Marks:     "a member was silent for lost_after, and an attempt with on_lost wait stays open",
	},
	{
		Name:      string(ProbeMemberSilent),
		Component: "Dispatcher",
		Marks:     "a member was silent for lost_after, and one of its attempts is declared lost",
	},
	{
		Name:      string(ProbeOrphan),
		Component: "Dispatcher",
		Marks:     "another machine took the name of a member that may still run an attempt",
	},
	{
		Name:      string(ProbeLeaderLags),
		Component: "Dispatcher",
		Marks:     "the leader hands over because it lags and a majority of the servers does not",
	},
	{
		Name:      string(ProbeLeaderLinksPoor),
		Component: "Dispatcher",
		Marks:     "the leader hands over because nearly all its links lose or delay frames",
	},
	{
		Name:      string(ProbeLeaderCutOff),
		Component: "Dispatcher",
		Marks:     "the leader hands over because it cannot talk to workers that are alive",
	},
	{
		Name:      string(ProbeOfferUnanswered),
		Component: "Dispatcher",
		Marks:     "a member did not answer an offer, and gets no work until it does",
	},
	{Name: string(ProbeMemberDeaf), Component: "Dispatcher", Marks: "a member sends heartbeats but receives no grants"},
	{
		Name:      string(ProbeMemberRestarted),
		Component: "Dispatcher",
		Marks:     "a member came back and knows nothing of an attempt",
	},
	{Name: string(ProbeAttemptRepeated), Component: "Dispatcher", Marks: "a RunAttempt got no answer and is repeated"},
	{Name: string(ProbeAttemptRefused), Component: "Dispatcher", Marks: "a member refuses an attempt"},
	{
		Name:      string(ProbeResultLate),
		Component: "Dispatcher",
		Marks:     "a result arrived for an attempt that is not current",
	},
	{
		Name:      string(ProbeResultAgain),
		Component: "Dispatcher",
		Marks:     "a Finish was refused or its outcome is unknown: it is proposed again",
	},
	{
		Name:      string(ProbeAssignAgain),
		Component: "Dispatcher",
		Marks:     "an Assign was refused or its outcome is unknown: members are chosen again",
	},
	{
		Name:      string(ProbeLossUnknown),
		Component: "Dispatcher",
		Marks:     "the outcome of a Lost is unknown: it is repeated until applied",
	},
	{
		Name:      string(ProbeStray),
		Component: "Dispatcher",
		Marks:     "a member runs an attempt that the state has declared lost",
	},
	{Name: string(ProbeNoRoom), Component: "Dispatcher", Marks: "an execution waits for a member"},
	{
		Name:      string(ProbeUnplaced),
		Component: "Dispatcher",
		Marks:     "an execution found no member in time and is reported to the state",
	},
	{
		Name:      string(ProbeStranded),
		Component: "Dispatcher",
		Marks:     "the remaining slots of an execution wait for absent members and are reported to the state",
	},
	{Name: string(ProbeCheckOverdue), Component: "Dispatcher", Marks: "a quorum check was never answered"},
	{
		Name:      string(ProbeCheckFailed),
		Component: "Dispatcher",
		Marks:     "a quorum check failed, and leases are not renewed",
	},
	{
		Name:      string(actor.ProbeStragglerAwaited),
		Component: "Dispatcher",
		Marks:     "a run on several members waits for those that are not back yet",
	},
	{
		Name:      string(actor.ProbeLateSlot),
		Component: "Dispatcher",
		Marks:     "a run on all members keeps a slot for a member that has just lost touch",
	},
	{
		Name:      string(actor.ProbeTurnPassed),
		Component: "Dispatcher",
		Marks:     "an item whose member is away offers its turn to another item",
	},
	{
		Name:      string(actor.ProbeSilenceInherited),
		Component: "Dispatcher",
		Marks:     "a new leader continues its predecessor's wait for a silent member",
	},
	{Name: string(ProbeTickLate), Component: "Dispatcher", Marks: "the tick came late: the leader was paused"},
	{
		Name:      string(actor.ProbeSlewReplaced),
		Component: "Dispatcher",
		Marks:     "the clocks change while the time is being corrected gradually, and a new correction replaces that one",
	},
	{
		Name:      string(ProbeClockOff),
		Component: "Dispatcher",
		Marks:     "the cluster's time is off the median of the members' clocks",
	},
	{
		Name:      string(ProbeRestartableAfter),
		Component: "Dispatcher",
		Marks:     "an edit changed whether the lease ends a running attempt",
	},

	{
		Name:      string(ProbeDecisionTaken),
		Component: "Chain",
		Marks:     "the row of a chain decision was gone when its Trigger came",
	},
	{Name: string(ProbeTriggerLost), Component: "Chain", Marks: "a Trigger was refused, or its outcome is unknown"},
	{Name: string(ProbeOutboxFull), Component: "Chain", Marks: "more chain decisions wait than one round takes"},
	{Name: string(ProbeChainStalled), Component: "Chain", Marks: "a round of Triggers changed nothing"},
	{
		Name:      string(ProbeOutboxLeft),
		Component: "Chain",
		Marks:     "a new leader finds chain decisions that its predecessor left",
	},
	{Name: string(ProbeJoinDecided), Component: "Chain", Marks: "a child of several parents is decided"},

	{
		Name:      string(ProbeTermPassed),
		Component: "Proposer",
		Marks:     "a command was computed under a leadership that is over",
	},
	{Name: string(ProbeQueueFull), Component: "Proposer", Marks: "a command was refused because too many wait"},
	{Name: string(probeTimeStepping), Component: "Proposer", Marks: "a command was refused behind a step of the time"},
	{Name: string(ProbeBatchSplit), Component: "Proposer", Marks: "more commands wait than fit into one entry"},
	{
		Name:      string(ProbeFlightsFull),
		Component: "Proposer",
		Marks:     "a command waits because too many entries are in flight",
	},
	{
		Name:      string(ProbeOutcomeUnknown),
		Component: "Proposer",
		Marks:     "it is unknown whether an entry will be committed",
	},
	{Name: string(ProbeEntryOverdue), Component: "Proposer", Marks: "an entry was not applied in time"},
	{
		Name:      string(ProbeLandedLate),
		Component: "Proposer",
		Marks:     "an entry was applied after its outcome was reported",
	},
	{Name: string(ProbeQueueDropped), Component: "Proposer", Marks: "leadership was lost while commands were queued"},
	{Name: string(ProbeEditBesideFire), Component: "Proposer", Marks: "one entry fires due times and edits a job"},
	{Name: string(ProbeFoundDone), Component: "Proposer", Marks: "a repeated request is answered from memory"},

	{Name: string(ProbeForwardedAgain), Component: "Gateway", Marks: "a request is sent to a leader again"},
	{Name: string(ProbeParked), Component: "Gateway", Marks: "a request waits because no leader is known"},
	{
		Name:      string(ProbeTurnedAway),
		Component: "Gateway",
		Marks:     "a request was forwarded to a member that is not the leader",
	},
	{Name: string(ProbeSendingDoubled), Component: "Gateway", Marks: "a request came twice over the network"},
	{
		Name:      string(ProbeReplyLate),
		Component: "Gateway",
		Marks:     "an answer arrived for a request that is no longer open",
	},
	{Name: string(ProbeReadUnverified), Component: "Gateway", Marks: "the quorum check for a read failed"},
	{
		Name:      string(ProbeReadCheckOverdue),
		Component: "Gateway",
		Marks:     "a read waits for a quorum check that was not answered",
	},
	{
		Name:      string(ProbeWriteRefused),
		Component: "Gateway",
		Marks:     "a write was refused because the job has another version",
	},
	{Name: string(ProbeWriteThwarted), Component: "Gateway", Marks: "a job changed while its write was on the way"},
	{
		Name:      string(ProbeWriteUnknown),
		Component: "Gateway",
		Marks:     "a client learns that the outcome of its write is unknown",
	},
	{
		Name:      string(ProbeTermPassedReading),
		Component: "Gateway",
		Marks:     "leadership changed while a job was read for its write",
	},
	{
		Name:      string(ProbeEditBeforeWalk),
		Component: "Gateway",
		Marks:     "a job is written before an edit of its calendar has reached it",
	},
	{
		Name:      string(ProbeEditSettled),
		Component: "Gateway",
		Marks:     "an edit decides due times that the scheduler had not reached",
	},
	{
		Name:      string(probeSettingsAwaited),
		Component: "Gateway",
		Marks:     "a write is computed again, because the settings are being written",
	},
	{
		Name:      string(probeCatchUpUnfired),
		Component: "Scheduler",
		Marks:     "a catch-up goes to an earlier due time, because the latest missed one has run early",
	},

	{
		Name:      string(ProbeSnapshotSpannedEntries),
		Component: "Store",
		Marks:     "an entry is applied while a snapshot is being read",
	},
	{
		Name:      string(ProbeSnapshotDropped),
		Component: "Store",
		Marks:     "a snapshot is abandoned for another, or for a restore",
	},
	{
		Name:      string(ProbeStateReplaced),
		Component: "Store",
		Marks:     "a snapshot replaces a state that had entries applied",
	},
	{
		Name:      string(ProbeEntryOfOtherTerm),
		Component: "Store",
		Marks:     "an entry is committed in another term than it was computed under",
	},
	{
		Name:      string(ProbeEntryOfFormerLife),
		Component: "Store",
		Marks:     "an entry is applied that an earlier incarnation of this agent proposed",
	},
	{
		Name:      string(ProbeGainedBeforeLost),
		Component: "Store",
		Marks:     "a leadership is gained before the loss of the previous one was reported",
	},
	{Name: string(ProbeTimeUnknown), Component: "Store", Marks: "a new leader does not know the cluster's time"},

	{
		Name:      string(ProbeOutsideScope),
		Component: "Executor",
		Marks:     "an attempt is to start whose scope no longer admits the member",
	},
	{
		Name:      string(ProbeStartWithoutLease),
		Component: "Executor",
		Marks:     "an attempt is to start after the lease has expired",
	},
	{Name: string(ProbeCancelBeforeRun), Component: "Executor", Marks: "a cancel overtook its attempt"},
	{
		Name:      string(ProbeForeignIncarnation),
		Component: "Executor",
		Marks:     "an attempt arrives that was assigned to the previous agent",
	},
	{Name: string(ProbeProcessFound), Component: "Executor", Marks: "a process outlived its agent"},
	{Name: string(probeSick), Component: "Executor", Marks: "a member becomes sick"},
	{Name: string(probeStartRefused), Component: "Executor", Marks: "the machine cannot start an attempt"},
	{
		Name:      string(ProbeResultRepeated),
		Component: "Executor",
		Marks:     "a result is sent again: it was not acknowledged",
	},
	{
		Name:      string(ProbeToldToRunAgain),
		Component: "Executor",
		Marks:     "a RunAttempt arrives for an attempt that is running or has ended",
	},
	{
		Name:      string(ProbeFenceOver),
		Component: "Executor",
		Marks:     "a RunAttempt or CancelAttempt arrives for a fence that is over",
	},
	{Name: string(ProbeGrantOvertaken), Component: "Executor", Marks: "a grant came after one for a later heartbeat"},

	{
		Name:      string(ProbeOldIncarnation),
		Component: "Roster",
		Marks:     "an update of a member arrived after one of a later incarnation",
	},
	{
		Name:      string(ProbeRestartUnannounced),
		Component: "Roster",
		Marks:     "a member has a new incarnation, and the old one was never reported as failed",
	},
	{Name: string(ProbeMemberLeft), Component: "Roster", Marks: "a member left the cluster"},
	{Name: string(ProbeCameBack), Component: "Roster", Marks: "a member that had left has returned"},
	{Name: string(ProbeTagsForgotten), Component: "Roster", Marks: "the gossip forgot the tags of a member"},
	{Name: string(ProbeDoubted), Component: "Roster", Marks: "others call this member suspect or failed"},
	{
		Name:      string(ProbeOldLeader),
		Component: "Roster",
		Marks:     "a report of a leader arrived after one of a later term",
	},

	{Name: string(ProbeForgot), Component: "Janitor", Marks: "retention dropped something"},
	{Name: string(ProbeMoreToForget), Component: "Janitor", Marks: "retention drops more than one entry takes"},
	{Name: string(ProbeForgetLost), Component: "Janitor", Marks: "a Forget was refused, or its outcome is unknown"},

	{Name: string(ProbeNoticeSilent), Component: "Notifier", Marks: "a receiver did not answer for ten seconds"},
	{Name: string(ProbeNoticeFailed), Component: "Notifier", Marks: "a notification failed and is tried again"},
	{Name: string(ProbeNoticesFull), Component: "Notifier", Marks: "the limit of concurrent notifications is reached"},
	{Name: string(probeStartDropped), Component: "Notifier", Marks: "the notification of a start is given up"},
	{Name: string(ProbeDrainLost), Component: "Notifier", Marks: "a Drained was refused, or its outcome is unknown"},
	{
		Name:      string(ProbeNoticesLeft),
		Component: "Notifier",
		Marks:     "a new leader finds notifications that its predecessor left",
	},
}
