package api

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/attention"
)

// Attention is one reason why a job needs a person, with its cause and its cure.
type Attention struct {
	Job   string `json:"job"`
	Scope string `json:"scope,omitempty"`
	Owner string `json:"owner,omitempty"`
	Kind  string `json:"kind" enum:"late,paused,held,stuck,failed,missed,unplaced,stranded,disabled,waiting,approval,secret,trigger,notification" doc:"most urgent first"`
	Cause string `json:"cause" doc:"a clause, such as: no ping arrived in time"`
	Cure  Cure   `json:"cure"`

	Since time.Time `json:"since,omitzero" doc:"when it began, or when the leader first saw it"`
	At    time.Time `json:"at" doc:"when it last happened; now if it continues"`

	Execution string  `json:"execution,omitempty" doc:"the execution that has the problem; it may no longer be in the history"`
	Running   bool    `json:"running,omitempty" doc:"stuck: the execution has started"`
	LastLine  string  `json:"last_line,omitempty" doc:"last line of that execution's output"`
	Failing   *Streak `json:"failing,omitempty" doc:"absent unless the job's last execution failed or was lost"`
	Recent    []Run   `json:"recent,omitempty" doc:"latest executions, newest first; only in an overview"`

	Owed        bool              `json:"owed,omitempty" doc:"the work is owed: an execution for another date, or with other values, does not resolve the problem"`
	Date        string            `json:"date,omitempty" doc:"the date that the owed or late work is for"`
	Due         time.Time         `json:"due,omitzero" doc:"due time of the owed work, if its date has several"`
	Params      map[string]string `json:"params,omitempty" doc:"parameter values that were given for the owed work; secret ones are masked"`
	Booking     string            `json:"booking,omitempty" doc:"the key of the booking, file, call or message that the owed work is for"`
	Bookings    int               `json:"bookings,omitempty" doc:"number of failed or held bookings that this entry covers"`
	More        int               `json:"more,omitempty" doc:"number of older entries of the job, which appear only in the list for that job"`
	Dismissible bool              `json:"dismissible,omitempty" doc:"dismissing the work resolves the problem"`
	Behind      string            `json:"behind,omitempty" doc:"for stranded work that has no execution: the id of an upstream execution, to use when dismissing the work"`

	Under string `json:"under,omitempty" doc:"the ID of the finding that has caused it, such as member:db1; acknowledging that finding also covers this entry"`

	Stranded []string `json:"stranded,omitempty" doc:"other jobs that can run once the same cure is applied"`
	Joins    []string `json:"joins,omitempty" doc:"the stranded jobs that would keep waiting if you started a new execution instead of applying the cure"`

	Acknowledged *Acknowledgement `json:"acknowledged,omitempty" doc:"absent unless somebody has acknowledged it"`
}

// Cure is the one thing to do about an [Attention].
type Cure struct {
	Action    string `json:"action" enum:"retry,retry_bookings,release_bookings,run,done,edit,inspect,cancel,set_secret,enable,dismiss,approve" doc:"retry, approve or cancel the execution, or mark it as done; set the secret; retry the job's failed bookings, release or discard its held ones, run, edit or enable it, or dismiss its work; inspect: the cure is outside the cluster, or needs a decision"`
	Job       string `json:"job" doc:"the job that the action applies to; often an upstream job"`
	Execution string `json:"execution,omitempty"`
	Advice    string `json:"advice,omitempty" doc:"what to do, as a clause, where the action does not say it"`
	Command   string `json:"command" doc:"the action on the command line"`

	NewerSuccess string `json:"newer_success,omitempty" doc:"with retry: an execution of that job that has succeeded since, for another date or other values"`

	All bool `json:"all,omitempty" doc:"with cancel: all executions of the job that wait or run, and not only that one"`

	Date   string            `json:"date,omitempty" doc:"with run: the date to run for; absent: today"`
	Params map[string]string `json:"params,omitempty" doc:"with run or retry: the values to give"`
	Secret string            `json:"secret,omitempty" doc:"with set_secret; absent unless the caller has the role write"`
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
	CureCancel          = "cancel"
	CureSetSecret       = "set_secret"
	CureEnable          = "enable"
	CureApprove         = "approve"
	CureDismiss         = "dismiss"
)

// String returns the advice and the command.
func (c Cure) String() string {
	advice := c.Advice
	if advice == "" && c.NewerSuccess != "" {
		advice = "execution " + c.NewerSuccess + " has succeeded since, but that does not count as the same work; " +
			"if it has replaced this work, run orrery execution done " + c.Execution + ", which starts any later jobs; " +
			"if this work is still needed"
	}
	if advice == "" {
		return c.Command
	}
	return advice + ": " + c.Command
}

// Acknowledgement says that a person knows of a problem. It ends when the problem is cured, unless it is lasting.
type Acknowledgement struct {
	By      string    `json:"by"`
	Note    string    `json:"note,omitempty"`
	At      time.Time `json:"at"`
	Until   time.Time `json:"until" doc:"if the problem continues or happens again, or the work is owed, it needs attention again from then"`
	Lasting bool      `json:"lasting,omitempty" doc:"a successful execution does not end the acknowledgement early"`
}

// Acknowledge is the request to acknowledge all present problems of a job.
type Acknowledge struct {
	Note string   `json:"note,omitempty" doc:"a note for other users, such as a ticket number; at most 500 bytes"`
	For  Duration `json:"for,omitempty" doc:"how long it covers a problem that continues or happens again; default 24h, at most 92 days"`

	Lasting bool `json:"lasting,omitempty" doc:"keep the acknowledgement after a successful execution, so that it covers further failures; implied if for is not 24h"`
}

// IsLasting reports whether the caller has chosen the duration. Released command lines always send the default.
func (a Acknowledge) IsLasting() bool {
	return a.Lasting || (a.For != 0 && time.Duration(a.For) != attention.AcknowledgedFor)
}

// Dismiss is the request to let undone work of a job go: all of it, or what matches each field that is given.
type Dismiss struct {
	Execution string `json:"execution,omitempty" doc:"only the work of this execution"`
	Date      string `json:"date,omitempty" doc:"only the work for this date, such as 2027-03-01"`
	Note      string `json:"note,omitempty" doc:"a note for the audit log; at most 500 bytes"`
}
