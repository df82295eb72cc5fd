package starts

import "github.com/orrery-scheduler/orrery/store/internal/txn"

// Commands are the commands that create executions, or change when those will be created.
var Commands = []txn.Command{
	fireCommand, triggerCommand, pingCommand, rerunEarlyCommand, setClockCommand, moveDueCommand,
	bookCommand, cancelBookingCommand, settleHeldCommand,
	startBackfillCommand, cancelBackfillCommand,
}
