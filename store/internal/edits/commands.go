package edits

import (
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Commands are the commands that change definitions and settings.
var Commands = []txn.Command{
	putJobCommand, writeJobsCommand, deleteJobCommand, setEnabledCommand, renameJobCommand, detachCommand,
	writeNamedCommand, setPausedCommand, setClusterConfigCommand,
}
