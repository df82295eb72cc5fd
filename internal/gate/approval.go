package gate

import (
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// MaxUnapproved is how many runs of a job wait for an approval, besides backfills and bookings: more than people read.
const MaxUnapproved = 100

// The actions of the audit log that concern approvals.
const (
	ActionApprove = "approve_execution"
	ActionReject  = "reject_execution"
	ActionWeaken  = "weaken_approval" // an edit demands less
	ActionBypass  = "bypass_approval" // a run that was not approved is marked as done
)

// The kinds of the events about approvals, and of the notification. A rejection is the end of its execution.
const (
	EventAsked        = "approval_asked"
	EventApproved     = "approved"
	NotificationAsked = "approval"
)

// ApprovalState says what has become of a question. The values are part of the API.
type ApprovalState string

// The states.
const (
	Unanswered ApprovalState = "waiting"
	Approved   ApprovalState = "approved"
	Rejected   ApprovalState = "rejected"
	Expired    ApprovalState = "expired"
)

// ApprovalStateOf returns "" if an execution has not asked, or has ended for another reason before it got an answer.
func ApprovalStateOf(x *orrerypb.ExecutionRecord) ApprovalState {
	switch a := x.GetApproval(); {
	case a == nil:
		return ""
	case a.Rejected:
		return Rejected
	case a.DecidedNs != 0:
		return Approved
	case x.Outcome == uint32(execution.OutcomeNone):
		return Unanswered
	case x.Reason == string(execution.ReasonUnapproved):
		return Expired
	}
	return ""
}

// AwaitsApproval reports whether an execution is open, and waits for a person's answer.
func AwaitsApproval(x *orrerypb.ExecutionRecord) bool { return ApprovalStateOf(x) == Unanswered }

// ApprovalEnds returns when a question expires: by its within, or by the start deadline of its run.
func ApprovalEnds(a *orrerypb.Approval) time.Time { return time.Unix(0, a.GetUntilNs()).UTC() }

// ApproverRole returns the lowest role that may answer under a rule.
func ApproverRole(rule *orrerypb.ApprovalRule) access.Role {
	return access.RoleRun + access.Role(rule.GetRole())
}

// Barred returns the names of those who may not approve.
func Barred(a *orrerypb.Approval) (names []string) {
	for _, person := range a.GetBarred() {
		names = append(names, person.Who)
	}
	return names
}

// CheckSecondPerson returns an error with code Forbidden if the rule keeps somebody from approving, whatever their
// role. who is nil for a caller without a name.
func CheckSecondPerson(a *orrerypb.Approval, who *orrerypb.Author) error {
	const needs, why = "this run needs a second person: ", " has started or repaired it, or edited its job"
	switch {
	case !a.GetRule().GetSecondPerson():
		return nil
	case who == nil:
		return check.Errorf(check.Forbidden, needs+"log in or use a token, so that you can be told apart")
	case isAmong(who, a.Barred):
		return check.Errorf(check.Forbidden, needs+"%s"+why, who.Who)
	case who.Maker != nil && isAmong(who.Maker, a.Barred):
		return check.Errorf(check.Forbidden, needs+"%s, who created the token %s,"+why, who.Maker.Who, who.Who)
	}
	return nil
}

// maxPeople bounds a list of people, far above the number that handle one run.
const maxPeople = 64

// AddPeople adds authors, and the makers of their tokens, to a list that has each person once. It ignores nil. A full
// list keeps its first and its latest people.
func AddPeople(people []*orrerypb.Author, authors ...*orrerypb.Author) []*orrerypb.Author {
	for _, author := range authors {
		for _, who := range []*orrerypb.Author{author, author.GetMaker()} {
			if who != nil && !isAmong(who, people) {
				people = append(people, &orrerypb.Author{Who: who.Who, Person: who.Person})
			}
		}
	}
	if len(people) > maxPeople {
		return slices.Concat(people[:maxPeople/2], people[len(people)-maxPeople/2:])
	}
	return people
}

// isAmong compares names too, as a proxy may send nothing else. A shared name only ever takes a right away.
func isAmong(who *orrerypb.Author, people []*orrerypb.Author) bool {
	return slices.ContainsFunc(people, func(other *orrerypb.Author) bool {
		return strings.EqualFold(who.Who, other.Who) || (who.Person != "" && who.Person == other.Person)
	})
}
