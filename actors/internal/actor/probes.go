package actor

// Probe is emitted when a rare situation occurs, so that simulations can tell whether they have reached it.
type Probe string

// The probes of the Dispatcher. The list actors.Probes says what each marks.
const (
	ProbeFireHeldBack     Probe = "dispatcher-fire-held-back"
	ProbeKeptResource     Probe = "dispatcher-kept-resource"
	ProbeKeptMember       Probe = "dispatcher-kept-member"
	ProbeKeptSeveral      Probe = "dispatcher-kept-several"
	ProbeKeptHeadroom     Probe = "dispatcher-kept-headroom"
	ProbeKeptMore         Probe = "dispatcher-kept-more"
	ProbeBurstSplit       Probe = "dispatcher-burst-split"
	ProbeMemberPaused     Probe = "dispatcher-member-paused"
	ProbeMemberAwaited    Probe = "dispatcher-member-awaited"
	ProbeMemberSilent     Probe = "dispatcher-member-silent"
	ProbeMemberDeaf       Probe = "dispatcher-member-deaf"
	ProbeOrphan           Probe = "dispatcher-orphan"
	ProbeOfferUnanswered  Probe = "dispatcher-offer-unanswered"
	ProbeMemberRestarted  Probe = "dispatcher-member-restarted"
	ProbeAttemptRepeated  Probe = "dispatcher-attempt-repeated"
	ProbeAttemptRefused   Probe = "dispatcher-attempt-refused"
	ProbeResultLate       Probe = "dispatcher-result-late"
	ProbeResultAgain      Probe = "dispatcher-result-again"
	ProbeAssignAgain      Probe = "dispatcher-assign-again"
	ProbeLossUnknown      Probe = "dispatcher-loss-unknown"
	ProbeStray            Probe = "dispatcher-stray"
	ProbeNoRoom           Probe = "dispatcher-no-room"
	ProbeUnplaced         Probe = "dispatcher-unplaced"
	ProbeStranded         Probe = "dispatcher-stranded"
	ProbeCheckOverdue     Probe = "dispatcher-check-overdue"
	ProbeCheckFailed      Probe = "dispatcher-check-failed"
	ProbeTickLate         Probe = "dispatcher-tick-late"
	ProbeLeaderLags       Probe = "dispatcher-leader-lags"
	ProbeLeaderLinksPoor  Probe = "dispatcher-leader-links-poor"
	ProbeLeaderCutOff     Probe = "dispatcher-leader-cut-off"
	ProbeClockOff         Probe = "dispatcher-clock-off"
	ProbeSlewReplaced     Probe = "dispatcher-slew-replaced"
	ProbeRestartableAfter Probe = "dispatcher-restartable-edited"
)

// ProbeStragglerAwaited marks that a run on several members waits for those that are not back yet.
const ProbeStragglerAwaited Probe = "dispatcher-straggler-awaited"

// ProbeTurnPassed marks that an item whose member is away offers its turn to another item.
const ProbeTurnPassed Probe = "dispatcher-turn-passed"

// ProbeSilenceInherited marks that a new leader continues its predecessor's wait for a silent member.
const ProbeSilenceInherited Probe = "dispatcher-silence-inherited"

// ProbeLateSlot marks that a run on all members keeps a slot for a member that has just lost touch.
const ProbeLateSlot Probe = "dispatcher-late-slot"
