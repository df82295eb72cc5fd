package actor

import (
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Interested returns the names of the leader's actors to which the Store sends an event, in [Happened]. The result
// must not be modified.
func Interested(e *orrerypb.Event) []string {
	if e.GetKind() == store.EventSkipped {
		return interestedInSkip(e)
	}
	if e.GetKind() == store.EventWaiting && e.GetReason() != "" { // the execution waits again, with other timers
		return []string{DispatcherName, SchedulerName}
	}
	return Interests[e.GetKind()]
}

// interestedInSkip is Interested for skips, which are frequent. They only concern the Dispatcher if the execution may
// have waited in a line for resources.
func interestedInSkip(e *orrerypb.Event) (names []string) {
	// A repair that is withdrawn may have slots that wait for members.
	if e.GetLined() || e.GetReason() == string(execution.ReasonResumed) {
		names = append(names, DispatcherName)
	}
	if e.GetDueNs() > e.GetAtNs() { // the due time fired early, and may be due again
		names = append(names, SchedulerName)
	}
	return names
}

// Interests lists the leader's actors that need each kind of event. The other kinds result from the
// actors' own commands, or do not concern them. [Interested] adds the cases that depend on more than the kind.
var Interests = map[string][]string{
	store.EventJobPut:              {SchedulerName, DispatcherName},
	store.EventJobEnabled:          {SchedulerName},
	store.EventDueAgain:            {SchedulerName},
	store.EventUnpaused:            {SchedulerName},
	store.EventConfigSet:           {SchedulerName, DispatcherName},
	store.EventVersionRaised:       {DispatcherName},
	store.EventExecutionCreated:    {SchedulerName, DispatcherName}, // for deadlines, and the order of the queue
	store.EventBackoffSet:          {SchedulerName},
	store.EventExecutionReady:      {DispatcherName},
	store.EventHeld:                {DispatcherName, SchedulerName}, // the execution's timers have a new revision
	store.EventHoldEnded:           {SchedulerName},                 // for the execution's deadline
	store.EventFileSeen:            {DispatcherName},
	store.EventLeftLine:            {DispatcherName},
	store.EventExecutionClosed:     {DispatcherName, NotifierName},
	store.EventCancelling:          {DispatcherName},
	store.EventAttemptAssigned:     {DispatcherName, NotifierName},
	store.EventAttemptEnded:        {DispatcherName},
	store.EventAttemptLost:         {DispatcherName},
	store.EventAttemptWithdrawn:    {DispatcherName, SchedulerName}, // the slot may be due immediately
	store.EventAttemptResumed:      {DispatcherName, SchedulerName}, // the execution has timers again
	store.EventSlotDue:             {DispatcherName},
	store.EventSlotsHeld:           {DispatcherName, SchedulerName}, // the deadline stops or continues
	store.EventSlotsStopped:        {DispatcherName},
	store.EventWatched:             {SchedulerName},
	store.EventReleased:            {SchedulerName}, // for the execution's deadline
	store.EventFinishWatched:       {SchedulerName},
	store.EventLate:                {NotifierName},
	store.EventMissed:              {NotifierName},
	gate.EventAsked:                {NotifierName},
	attention.EventStuck:           {NotifierName},
	store.EventSlow:                {NotifierName},
	store.EventBookingsDue:         {SchedulerName},
	store.EventWatchesChanged:      {DispatcherName},
	placement.EventTestHolds:       {DispatcherName},
	placement.EventTestReleased:    {DispatcherName},
	store.EventOutboxAdded:         {ChainName},
	store.EventNotificationDropped: {NotifierName},
}
