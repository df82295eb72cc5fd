package dispatch

import (
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/attempts"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/placing"
)

// The tests are in package dispatch_test, because they use the real Store of package actors. These methods give them
// the parts.

func (d *Dispatcher) Lead() *leadership.State  { return d.lead }
func (d *Dispatcher) Members() *members.Table  { return d.members }
func (d *Dispatcher) Attempts() attempts.Parts { return d.attempts }
func (d *Dispatcher) Placing() placing.Parts   { return d.placing }

// NextTick returns the message of the tick whose timer is set.
func (d *Dispatcher) NextTick() any { return dispatcherTick{d.ticker.n} }
