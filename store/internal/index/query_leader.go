package index

import (
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// TimerKind says what a timer is for.
type TimerKind uint8

const (
	TimerBackoff       TimerKind = iota // the slot's next attempt may start
	TimerStartDeadline                  // it is too late to start
	TimerDeadline                       // the execution has taken too long
	TimerSlow                           // it has taken long enough to be reported as slow
	TimerFinishBy                       // a job's finish_by may not hold any more
)

// Timer is a timeout in the state.
type Timer struct {
	At        time.Time // Set plus For
	Set       time.Time // stamp of the leader that set it
	For       time.Duration
	Kind      TimerKind
	Execution orrery.ExecutionID // TimerFinishBy: the uid of the job
	Slot      int

	// TimerBackoff: the attempt that ended; TimerFinishBy: the number of the check; others: the revision
	// of the execution.
	N int

	Term uint64 // of the leader that set it

	Verdict *orrerypb.CheckFinish // TimerFinishBy: the command to propose
}
