package runs

import "github.com/orrery-scheduler/orrery/store/internal/txn"

// Commands are the commands that move existing executions on.
var Commands = []txn.Command{
	assignCommand, finishCommand, lostCommand, resumeCommand, markOrphanCommand,
	releaseCommand, approveCommand, cancelCommand, holdForTestCommand,
}
