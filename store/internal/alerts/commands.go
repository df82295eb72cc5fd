package alerts

import "github.com/orrery-scheduler/orrery/store/internal/txn"

// Commands are the commands that report and acknowledge problems.
var Commands = []txn.Command{
	slowCommand, stuckCommand, countCallsCommand, acknowledgeCommand, acknowledgeProblemCommand,
}
