package txn

import (
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/store/internal/action"
)

// revocations are the actions that may take access away. They reach the archive at once, for a rebuild to find.
var revocations = []string{
	action.RevokeToken, action.RemoveMember, action.PutScope, action.DeleteScope, action.SetSecret, action.RemoveSecret,
	placement.ActionForgetWorker, placement.ActionResignWorker,
}
