package restore

import "github.com/orrery-scheduler/orrery/internal/check"

// EndOfDrill tells an operator how to end a drill.
const EndOfDrill = "to end it, delete this cluster, or restore again without --drill and run orrery resume"

// ErrDrill refuses a request that would start a job, send something or write to an archive during a drill.
var ErrDrill = check.Errorf(check.Conflict,
	"the cluster is in a drill, so it starts no job, sends nothing and writes to no archive; %s", EndOfDrill)
