package actors

import (
	"slices"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/internal/instrument"
	"github.com/orrery-scheduler/orrery/internal/queue"
)

// The knobs of this package, by actor.
const (
	KnobIgnoreFence           = "ignore-fence"
	KnobIgnoreLease           = "ignore-lease"
	KnobIgnoreIncarnation     = actor.KnobIgnoreIncarnation
	KnobDropResult            = "drop-result"
	KnobLostAtOnce            = actor.KnobLostAtOnce
	KnobAckBeforeCommit       = actor.KnobAckBeforeCommit
	KnobIgnoreTags            = actor.KnobIgnoreTags
	KnobNeverRedeliver        = actor.KnobNeverRedeliver
	KnobAssignWithoutSession  = actor.KnobAssignWithoutSession
	KnobGrantWithoutQuorum    = actor.KnobGrantWithoutQuorum
	KnobLeaseByWallClock      = "lease-by-wall-clock"
	KnobRaiseFloorEarly       = actor.KnobRaiseFloorEarly
	KnobBelieveOld            = "believe-old-incarnation"
	KnobWaitForEver           = actor.KnobWaitForEver
	KnobMissAtOnce            = actor.KnobMissAtOnce
	KnobIgnoreStarts          = actor.KnobIgnoreStarts
	KnobKeepLostSlot          = actor.KnobKeepLostSlot
	KnobIgnoreCapacity        = queue.KnobIgnoreCapacity
	KnobIgnoreMemberResources = queue.KnobIgnoreMemberResources
	KnobHoldInBackoff         = actor.KnobHoldInBackoff
	KnobOvertakeInLine        = queue.KnobOvertakeInLine
	KnobServeLatestFirst      = queue.KnobServeLatestFirst
	KnobPlaceOnPausedMember   = actor.KnobPlaceOnPausedMember
	KnobIgnoreScope           = actor.KnobIgnoreScope
	KnobStartOutsideScope     = "start-outside-scope"
	KnobTrustSuccessor        = actor.KnobTrustSuccessor
	KnobStepAtOnce            = actor.KnobStepAtOnce
	KnobSendWithoutOffer      = actor.KnobSendWithoutOffer

	KnobForgetDue                   = "forget-due"
	KnobForgetSlow                  = "forget-slow"
	KnobFireAgain                   = "fire-again"
	KnobFireEarly                   = "fire-early"
	KnobIgnoreCalendarEdit          = "ignore-calendar-edit"
	KnobBookInPause                 = "book-in-pause"
	KnobFireInPause                 = "fire-in-pause"
	KnobPauseRunsAll                = "pause-runs-all"
	KnobForgetOwedAfterPause        = "forget-owed-after-pause"
	KnobNeverRetryProposal          = "never-retry-proposal"
	KnobForgetOutbox                = "forget-outbox"
	KnobNeverForget                 = "never-forget"
	KnobDropBeforeWrite             = "drop-before-write"
	KnobSealAgain                   = "seal-again"
	KnobDrainBeforeEffect           = "drain-before-effect"
	KnobTellEndEarly                = actor.KnobTellEndEarly
	KnobAckBeforeCommitWrite        = "ack-before-commit-write"
	KnobAnswerUnavailableForUnknown = "answer-unavailable-for-unknown"
	KnobRetryAsNew                  = "retry-as-new"
	KnobReadWithoutQuorum           = "read-without-quorum"
	KnobProposeInOldTerm            = "propose-in-old-term"

	// Published bugs of other schedulers, recreated.
	KnobDkron541   = "dkron-541"
	KnobDkron998   = "dkron-998"
	KnobChronos511 = "chronos-511"
)

// Knobs lists all names that actors of this package pass to Env.Knob.
var Knobs = append(instrument.Knobs{
	{
		Name:      KnobIgnoreFence,
		Component: "Executor",
		Breaks:    "the executor starts an attempt again when the order is repeated",
	},
	{
		Name:      KnobIgnoreLease,
		Component: "lease",
		Breaks:    "a cut-off executor starts attempts, and keeps its processes, without a lease",
	},
	{
		Name:      KnobIgnoreIncarnation,
		Component: "Executor",
		Breaks:    "the executor starts attempts that were assigned to the previous agent",
	},
	{Name: KnobDropResult, Component: "Executor", Breaks: "the executor reports a result once and forgets it"},
	{
		Name:      KnobLostAtOnce,
		Component: "lease",
		Breaks:    "the dispatcher declares a member's attempts lost after one missing heartbeat",
	},
	{
		Name:      KnobAckBeforeCommit,
		Component: "Dispatcher",
		Breaks:    "the dispatcher acknowledges a result before it is committed",
	},
	{Name: KnobIgnoreTags, Component: "Dispatcher", Breaks: "the dispatcher chooses members regardless of their tags"},
	{
		Name:      actor.KnobStarveAJob,
		Component: "Dispatcher",
		Breaks:    "the dispatcher finds no member for the waiting runs of a job whose name begins with starved",
	},
	{Name: knobEditDropsHeld, Component: "Gateway", Breaks: "an edit skips the due times that a pause holds"},
	{Name: KnobNeverRedeliver, Component: "Dispatcher", Breaks: "the dispatcher never repeats an order to an executor"},
	{
		Name:      KnobAssignWithoutSession,
		Component: "Dispatcher",
		Breaks:    "the dispatcher places attempts on members that gossip calls alive",
	},
	{
		Name:      KnobTrustSuccessor,
		Component: "lease",
		Breaks:    "the dispatcher declares attempts lost as soon as another machine has taken their member's name",
	},
	{
		Name:      actor.KnobPlaceBeforeReport,
		Component: "Dispatcher",
		Breaks:    "the dispatcher places attempts on a member that is back, before the state has what it reports",
	},
	{
		Name:      actor.KnobHandOverBlindly,
		Component: "Dispatcher",
		Breaks:    "a leader hands over to the server that answers fastest, even if that has the same fault",
	},
	{
		Name:      KnobStepAtOnce,
		Component: "Dispatcher",
		Breaks:    "the cluster's time follows a jump of the members' clocks at once",
	},
	{
		Name:      KnobSendWithoutOffer,
		Component: "Dispatcher",
		Breaks:    "the dispatcher sends an attempt to a member that has not answered since it was chosen",
	},
	{
		Name:      KnobGrantWithoutQuorum,
		Component: "lease",
		Breaks:    "the dispatcher renews leases without checking that it still leads",
	},
	{
		Name:      KnobWaitForEver,
		Component: "Dispatcher",
		Breaks:    "the dispatcher lets a due time wait for a member forever",
	},
	{
		Name:      KnobMissAtOnce,
		Component: "Dispatcher",
		Breaks:    "the dispatcher counts a due time as missed if no member is found by the next tick",
	},
	{Name: KnobKeepLostSlot, Component: "Dispatcher", Breaks: "the slot of a lost attempt is never freed"},
	{
		Name:      KnobPlaceOnPausedMember,
		Component: "Dispatcher",
		Breaks:    "the dispatcher places attempts on members in a pause",
	},
	{
		Name:      KnobIgnoreScope,
		Component: "Dispatcher",
		Breaks:    "the dispatcher chooses members regardless of a job's scope",
	},
	{
		Name:      KnobStartOutsideScope,
		Component: "Executor",
		Breaks:    "the executor starts an attempt whose scope no longer admits its member",
	},
	{
		Name:      KnobIgnoreCapacity,
		Component: "Dispatcher",
		Breaks:    "the dispatcher ignores the capacities of the cluster's resources",
	},
	{
		Name:      KnobIgnoreMemberResources,
		Component: "Dispatcher",
		Breaks:    "the dispatcher ignores how much of a member's resources is in use",
	},
	{
		Name:      KnobHoldInBackoff,
		Component: "Dispatcher",
		Breaks:    "the resources of an attempt that did not succeed are never freed",
	},
	{
		Name:      KnobOvertakeInLine,
		Component: "Dispatcher",
		Breaks:    "nothing is kept for a run that waits, so smaller ones overtake it",
	},
	{
		Name:      KnobServeLatestFirst,
		Component: "Dispatcher",
		Breaks:    "of the runs that wait for the same resources, the latest gets them",
	},
	{
		Name:      queue.KnobItemsFillSlots,
		Component: "Dispatcher",
		Breaks:    "the items of a list without parallel take all slots of a member",
	},
	{
		Name:      queue.KnobItemsFillQuota,
		Component: "Dispatcher",
		Breaks:    "the items of a list without parallel take all of a scope's quota",
	},
	{
		Name:      queue.KnobOldestListFirst,
		Component: "Dispatcher",
		Breaks:    "items have the place of their run, so later lists and runs wait for the whole list",
	},
	{Name: KnobIgnoreStarts, Component: "Dispatcher", Breaks: "the dispatcher ignores machines that have booted"},
	{
		Name:      KnobLeaseByWallClock,
		Component: "lease",
		Breaks:    "the executor measures its lease by the wall clock, which may be set back",
	},
	{
		Name:      KnobRaiseFloorEarly,
		Component: "Dispatcher",
		Breaks:    "the dispatcher declares fences outdated before their member has heard of them",
	},
	{
		Name:      KnobBelieveOld,
		Component: "Roster",
		Breaks:    "of two incarnations of a member, the roster believes the older one",
	},

	{
		Name:      KnobForgetDue,
		Component: "Scheduler",
		Breaks:    "the scheduler advances a job to its next due time without firing",
	},
	{Name: KnobForgetSlow, Component: "Scheduler", Breaks: "the scheduler never reports executions that take too long"},
	{
		Name:      KnobFireAgain,
		Component: "Scheduler",
		Breaks:    "after the time steps back, the scheduler returns to due times that have fired",
	},
	{Name: KnobFireEarly, Component: "Scheduler", Breaks: "the scheduler fires a due time a minute before it comes"},
	{
		Name:      KnobIgnoreCalendarEdit,
		Component: "Scheduler",
		Breaks:    "jobs keep their next due time when a calendar is edited",
	},
	{Name: KnobFireInPause, Component: "Scheduler", Breaks: "the scheduler ignores pauses of jobs"},
	{Name: KnobBookInPause, Component: "Scheduler", Breaks: "bookings start while their job is paused"},
	{
		Name:      KnobPauseRunsAll,
		Component: "Scheduler",
		Breaks:    "the scheduler ignores the policy, and catches up on all due times of a pause",
	},
	{
		Name:      KnobForgetOwedAfterPause,
		Component: "Scheduler",
		Breaks:    "the scheduler ignores the policy, and skips all due times of a pause",
	},
	{
		Name:      KnobNeverRetryProposal,
		Component: "Scheduler",
		Breaks:    "the scheduler never repeats a decision whose proposal failed",
	},
	{Name: KnobForgetOutbox, Component: "Chain", Breaks: "the chain never empties its outbox"},
	{Name: KnobNeverForget, Component: "Janitor", Breaks: "the janitor forgets nothing"},
	{
		Name:      KnobDropBeforeWrite,
		Component: "Archiver",
		Breaks:    "the archiver drops the rows of a file before it is written",
	},
	{
		Name:      KnobSealAgain,
		Component: "Archiver",
		Breaks:    "a new leader seals rows under a new name although its predecessor may have written them",
	},
	{
		Name:      KnobDrainBeforeEffect,
		Component: "Notifier",
		Breaks:    "the notifier drops a notification before it has taken effect",
	},
	{
		Name:      KnobTellEndEarly,
		Component: "Notifier",
		Breaks:    "the notifier reports an end before the start was reported",
	},
	{
		Name:      KnobAckBeforeCommitWrite,
		Component: "Proposer",
		Breaks:    "the proposer confirms a client's write once it is proposed, not committed",
	},
	{
		Name:      KnobAnswerUnavailableForUnknown,
		Component: "Gateway",
		Breaks:    "the gateway reports that a write failed although it may have succeeded",
	},
	{Name: KnobRetryAsNew, Component: "Gateway", Breaks: "the gateway repeats a write under a new request id"},
	{
		Name:      KnobReadWithoutQuorum,
		Component: "Gateway",
		Breaks:    "the gateway answers consistent reads without checking that it still leads",
	},
	{
		Name:      KnobProposeInOldTerm,
		Component: "Proposer",
		Breaks:    "the proposer keeps commands that it refused when its leadership ended, and proposes them in the next term",
	},

	{
		Name:      KnobDkron541,
		Component: "Scheduler",
		Breaks:    "a new leader starts one due time too early and fires again what its predecessor had fired",
	},
	{Name: actor.KnobPlaceOnSickMember, Component: "Dispatcher", Breaks: "a sick member gets work like a healthy one"},
	{
		Name:      KnobDkron998,
		Component: "Scheduler",
		Breaks:    "a new leader skips the jobs that came due while there was no leader",
	},
	{
		Name:      KnobChronos511,
		Component: "Scheduler",
		Breaks:    "a scheduler that loses its leadership and regains it fires nothing",
	},
}, slices.Concat(watcherKnobs, comparerKnobs, linkKnobs, secretKnobs)...)
