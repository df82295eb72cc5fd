package actor

// The knobs of the Dispatcher. A knob breaks one rule on purpose, so that a simulation can show that its checkers
// notice. The list actors.Knobs says what each breaks.
const (
	KnobIgnoreIncarnation    = "ignore-incarnation"
	KnobLostAtOnce           = "lost-at-once"
	KnobAckBeforeCommit      = "ack-before-commit"
	KnobIgnoreTags           = "ignore-tags"
	KnobNeverRedeliver       = "never-redeliver"
	KnobAssignWithoutSession = "assign-without-session"
	KnobGrantWithoutQuorum   = "grant-without-quorum"
	KnobRaiseFloorEarly      = "raise-floor-early"
	KnobWaitForEver          = "wait-for-ever"
	KnobMissAtOnce           = "miss-at-once"
	KnobIgnoreStarts         = "ignore-starts"
	KnobKeepLostSlot         = "keep-lost-slot"
	KnobHoldInBackoff        = "hold-in-backoff"
	KnobPlaceOnPausedMember  = "place-on-paused-member"
	KnobIgnoreScope          = "ignore-scope"
	KnobTrustSuccessor       = "trust-successor"
	KnobStepAtOnce           = "step-at-once"
	KnobSendWithoutOffer     = "send-without-offer"
	KnobPlaceBeforeReport    = "place-before-report"
	KnobHandOverBlindly      = "hand-over-blindly"
	KnobCountWorkerClocks    = "count-worker-clocks"
	KnobPlaceOnAnyWorker     = "place-on-any-worker"
	KnobBrokerToWorker       = "broker-to-worker"
	KnobForgetEarly          = "forget-early"
	KnobForgetBusyWorker     = "forget-busy-worker"
	KnobIgnoreWorkerDrain    = "ignore-worker-drain"
	KnobAllSecretsToWorker   = "all-secrets-to-worker"
	KnobNoSecretsToWorker    = "no-secrets-to-worker"
)
