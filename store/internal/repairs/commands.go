package repairs

import "github.com/orrery-scheduler/orrery/store/internal/txn"

// Commands are the commands with which users deal with undone work.
var Commands = []txn.Command{repairCommand, dismissCommand}
