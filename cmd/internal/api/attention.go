package api

import "time"

// Attention is one reason why a job needs a person, with its cause and its cure.
type Attention struct {
	Job   string `json:"job"`
	Scope string `json:"scope,omitempty"`
	Owner string `json:"owner,omitempty"`
	Kind  string `json:"kind" enum:"late,paused,held,failed,missed,unplaced,stranded,waiting,trigger,notification" doc:"most urgent first"`
	Cause string `json:"cause" doc:"a clause, such as: no ping arrived in time"`
	Cure  Cure   `json:"cure"`

	Since time.Time `json:"since,omitzero" doc:"when it began; absent if that is unknown"`
	At    time.Time `json:"at" doc:"when it last happened; now if it goes on"`

	Execution string  `json:"execution,omitempty" doc:"the job's execution that shows it"`
	LastLine  string  `json:"last_line,omitempty" doc:"last line of that execution's output"`
	Failing   *Streak `json:"failing,omitempty" doc:"absent unless the job's last run failed or was lost"`
	Recent    []Run   `json:"recent,omitempty" doc:"latest runs, newest first; only in an overview"`

	Stranded []string `json:"stranded,omitempty" doc:"other jobs that the same cure lets run"`
	Joins    []string `json:"joins,omitempty" doc:"the stranded jobs that a new run in place of the cure would leave waiting"`

	Acknowledged *Acknowledgement `json:"acknowledged,omitempty" doc:"absent unless somebody has acknowledged it"`
}

// Cure is the one thing to do about an [Attention].
type Cure struct {
	Action    string `json:"action" enum:"retry,retry_bookings,release_bookings,run,done,edit,inspect" doc:"retry the execution or mark it as done; retry the job's failed bookings, release or discard its held ones, run or edit it; inspect: the cure is outside the cluster, or needs a decision"`
	Job       string `json:"job" doc:"that the action is for; often an earlier one in the chain"`
	Execution string `json:"execution,omitempty"`
	Advice    string `json:"advice,omitempty" doc:"what to do, as a clause, where the action does not say it"`
	Command   string `json:"command" doc:"the action on the command line"`
}

// The actions of a [Cure].
const (
	CureRetry           = "retry"
	CureRetryBookings   = "retry_bookings"
	CureReleaseBookings = "release_bookings"
	CureRun             = "run"
	CureDone            = "done"
	CureEdit            = "edit"
	CureInspect         = "inspect"
)

// String returns the advice and the command.
func (c Cure) String() string {
	if c.Advice == "" {
		return c.Command
	}
	return c.Advice + ": " + c.Command
}

// Acknowledgement says that a person knows of a problem. It ends when the problem is cured.
type Acknowledgement struct {
	By    string    `json:"by"`
	Note  string    `json:"note,omitempty"`
	At    time.Time `json:"at"`
	Until time.Time `json:"until" doc:"if the problem goes on or happens again, it needs attention again from then"`
}

// Acknowledge is the request to acknowledge all present problems of a job.
type Acknowledge struct {
	Note string   `json:"note,omitempty" doc:"for the others, such as a ticket; at most 500 bytes"`
	For  Duration `json:"for,omitempty" doc:"how long it covers a problem that goes on or happens again; default 24h, at most 92 days"`
}
