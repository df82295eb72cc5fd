package actors

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// interested returns the leader's actors that need an event.
func interested(e *orrerypb.Event) []string {
	if e.GetKind() == store.EventSkipped {
		return interestedInSkip(e)
	}
	if e.GetKind() == store.EventWaiting && e.GetReason() != "" { // it waits again, with other timers
		return []string{DispatcherName, SchedulerName}
	}
	return interests[e.GetKind()]
}

// interestedInSkip is interested for skips, which are frequent. They only concern the Dispatcher if the execution may
// have waited in one of its lines.
func interestedInSkip(e *orrerypb.Event) (names []string) {
	// A repair that is withdrawn may have slots that wait for members.
	if e.GetLined() || e.GetReason() == string(orrery.ReasonResumed) {
		names = append(names, DispatcherName)
	}
	if e.GetDueNs() > e.GetAtNs() { // it fired early, and may be due again
		names = append(names, SchedulerName)
	}
	return names
}

// interests lists the leader's actors that need each kind of event. Kinds that are not listed
// result from their own actions.
var interests = map[string][]string{
	store.EventJobPut:              {SchedulerName, DispatcherName},
	store.EventJobEnabled:          {SchedulerName},
	store.EventDueAgain:            {SchedulerName},
	store.EventUnpaused:            {SchedulerName},
	store.EventConfigSet:           {SchedulerName, DispatcherName},
	store.EventVersionRaised:       {DispatcherName},
	store.EventExecutionCreated:    {SchedulerName, DispatcherName}, // its deadlines, and its place in the queue
	store.EventBackoffSet:          {SchedulerName},
	store.EventExecutionReady:      {DispatcherName},
	store.EventHeld:                {DispatcherName, SchedulerName}, // its timers have a new revision
	store.EventHoldEnded:           {SchedulerName},                 // its deadline
	store.EventFileSeen:            {DispatcherName},
	store.EventLeftLine:            {DispatcherName},
	store.EventExecutionClosed:     {DispatcherName, NotifierName},
	store.EventCancelling:          {DispatcherName},
	store.EventAttemptAssigned:     {DispatcherName, NotifierName},
	store.EventAttemptEnded:        {DispatcherName},
	store.EventAttemptLost:         {DispatcherName},
	store.EventAttemptWithdrawn:    {DispatcherName, SchedulerName}, // its slot may be due immediately
	store.EventAttemptResumed:      {DispatcherName, SchedulerName}, // its execution has timers again
	store.EventSlotDue:             {DispatcherName},
	store.EventSlotsHeld:           {DispatcherName, SchedulerName}, // its deadline stops or continues
	store.EventSlotsStopped:        {DispatcherName},
	store.EventWatched:             {SchedulerName},
	store.EventReleased:            {SchedulerName}, // its deadline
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
