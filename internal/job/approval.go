package job

import (
	"cmp"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// Approval makes each run of a job wait until a person approves it. The zero value asks for none.
type Approval struct {
	Required     bool // the other fields need it
	Role         ApproverRole
	SecondPerson bool          // not who has started the run, or last edited the job
	Within       time.Duration // how long a run waits for the answer; 0 is 24 h
}

// Limit returns how long a run waits for the answer.
func (a Approval) Limit() time.Duration { return cmp.Or(a.Within, defaultWaitLimit) }

// ApproverRole is the lowest role in the job's scope that may approve. It counts from the role run.
type ApproverRole uint8

// The roles.
const (
	ApproverRun ApproverRole = iota
	ApproverWrite
	ApproverAdmin
)

var approverNames = check.Enum[ApproverRole]{Field: "approval.role", Names: []string{"run", "write", "admin"}}

func (w ApproverRole) String() string { return approverNames.Text(w) }

func (w ApproverRole) MarshalText() ([]byte, error) { return approverNames.Marshal(w) }

func (w *ApproverRole) UnmarshalText(b []byte) error { return approverNames.Unmarshal(w, b) }

func (j Job) checkApproval(ClusterConfig) error {
	a := j.Approval
	if !a.Required && a != (Approval{}) {
		return check.Fieldf("approval", "has settings, but is not required")
	}
	_, err := a.Role.MarshalText()
	return cmp.Or(err, check.Duration("approval.within", a.Within))
}
