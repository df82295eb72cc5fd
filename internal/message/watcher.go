package message

import "github.com/orrery-scheduler/orrery/proto/orrerypb"

// WatchesChanged is emitted by the Watcher before it follows a new list of triggers. A trigger is in the list also
// while its job cannot start, and it has no subscription. The triggers must not be modified.
type WatchesChanged struct{ Triggers []*orrerypb.WatchedTrigger }
