package starts

import "github.com/orrery-scheduler/orrery/store/internal/txn"

// Commands lists the commands that this package applies. Each creates executions, or changes when executions will be
// created.
var Commands = []txn.Command{
	fireCommand, triggerCommand, pingCommand, rerunEarlyCommand, setClockCommand, moveDueCommand,
	bookCommand, cancelBookingCommand, settleHeldCommand,
	startBackfillCommand, cancelBackfillCommand,
}
