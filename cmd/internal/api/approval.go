package api

import (
	"cmp"
	"encoding/json"
	"errors"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text/yaml"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// ApprovalRule says who approves the runs of a job. It is also written as true for the defaults, or false for none.
type ApprovalRule struct {
	Role         string   `json:"role,omitempty" enum:"run,write,admin" doc:"each execution waits until somebody with this role in the job's scope approves it. For all defaults, set approval to 'true'"`
	SecondPerson bool     `json:"second_person,omitempty" doc:"the person who started the execution or last changed what the job runs cannot approve it"`
	Within       Duration `json:"within,omitempty" doc:"skip an execution that nobody has approved or rejected in this time. Default: 24h"`

	Off bool `json:"-"` // it was written as false
}

// plainApprovalRule is an ApprovalRule without its methods.
type plainApprovalRule ApprovalRule

// UnmarshalJSON refuses unknown keys, since a misspelled one would weaken the rule.
func (a *ApprovalRule) UnmarshalJSON(data []byte) error {
	*a = ApprovalRule{}
	value, err := yaml.ParseJSONAt(data, text.Position{})
	if err != nil {
		return err
	}
	if value.Kind == yaml.Map {
		err := value.Decode((*plainApprovalRule)(a))
		if located, ok := errors.AsType[*text.Error](err); ok { // within data, which is not the user's text
			return check.Invalidf("%s", located.Text)
		}
		return err
	}
	on, isSwitch := yaml.Bool(value.Text)
	if !isSwitch || value.Text == "" {
		return check.Invalidf("%s: expected true, or settings such as {role: write, second_person: true, within: 8h}",
			excerpt(data))
	}
	a.Off = !on
	return nil
}

func (a ApprovalRule) MarshalJSON() ([]byte, error) {
	if a.Off {
		return []byte("false"), nil
	}
	return json.Marshal(plainApprovalRule(a))
}

func (c *conversion) approval(a *ApprovalRule) (w job.Approval) {
	if a == nil || a.Off {
		return w
	}
	w = job.Approval{Required: true, SecondPerson: a.SecondPerson, Within: time.Duration(a.Within)}
	c.enum(&w.Role, a.Role)
	return w
}

func fromApproval(w job.Approval) *ApprovalRule {
	if !w.Required {
		return nil
	}
	return &ApprovalRule{Role: enumName(w.Role), SecondPerson: w.SecondPerson, Within: Duration(w.Within)}
}

// Approval is the question whether an execution may start, and its answer.
type Approval struct {
	State        string    `json:"state" enum:"waiting,approved,rejected,expired,withdrawn" doc:"withdrawn: the execution ended before anybody approved or rejected it"`
	Role         string    `json:"role" enum:"run,write,admin" doc:"the role that is needed to approve or reject"`
	SecondPerson bool      `json:"second_person,omitempty"`
	Barred       []string  `json:"barred,omitempty" doc:"with second_person: who cannot approve"`
	AskedAt      time.Time `json:"asked_at"`
	Until        time.Time `json:"until" doc:"when the request for approval expires"`
	Digest       string    `json:"digest" doc:"digest of what would run; send it when you approve or reject"`
	AskedAgain   int       `json:"asked_again,omitempty" doc:"how often approval was requested again because of a change"`
	Items        []string  `json:"items,omitempty" doc:"the first of the items that the execution would run; its list of items has all of them, with their values"`
	ItemCount    int       `json:"item_count,omitempty"`

	By   string    `json:"by,omitempty" doc:"who approved or rejected the execution"`
	At   time.Time `json:"at,omitzero" doc:"time of the answer"`
	Note string    `json:"note,omitempty"`

	CannotApprove string `json:"cannot_approve,omitempty" doc:"why the caller may not approve; only when a single waiting execution is requested"`
	CannotReject  string `json:"cannot_reject,omitempty" doc:"likewise"`

	Cautions       []string          `json:"cautions,omitempty" doc:"other executions of the job that are newer or have the same values, in a sentence each; only when a single waiting execution is requested"`
	ExecutorConfig map[string]string `json:"executor_config,omitempty" doc:"what would run, with the arguments of the command; only when a single waiting execution is requested, and only for a caller who may approve but not write the job"`
}

// ApprovalOf returns the approval of an execution, or nil if it has not asked for one.
func ApprovalOf(r *orrerypb.ExecutionRecord) *Approval {
	a := r.GetApproval()
	if a == nil {
		return nil
	}
	return &Approval{
		State:        cmp.Or(string(gate.ApprovalStateOf(r)), "withdrawn"),
		Role:         job.ApproverRole(a.GetRule().GetRole()).String(),
		SecondPerson: a.GetRule().GetSecondPerson(),
		Barred:       gate.Barred(a),
		AskedAt:      wire.Time(a.GetAskedNs()),
		Until:        gate.ApprovalEnds(a),
		Digest:       a.GetDigest(),
		AskedAgain:   int(a.GetAskedAgain()),
		Items:        a.GetItems(),
		ItemCount:    int(a.GetItemCount()),
		By:           a.GetBy().GetWho(),
		At:           wire.Time(a.GetDecidedNs()),
		Note:         a.GetNote(),
	}
}

// AwaitsApproval reports whether the execution waits for a person's answer.
func (x *Execution) AwaitsApproval() bool {
	return x.Approval != nil && x.Approval.State == string(gate.Unanswered)
}

// Decision is the request to approve or reject an execution.
type Decision struct {
	Note   string `json:"note,omitempty" doc:"a note that is stored with the execution and in the audit log; at most 500 bytes"`
	Digest string `json:"digest,omitempty" doc:"digest of the approval request that you reviewed; your decision is refused if the request has changed since"`
}
