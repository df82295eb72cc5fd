package scenario

import "time"

// Approval makes each run of a job wait until a person approves it. The zero value asks nobody.
type Approval struct {
	Required     bool
	SecondPerson bool          // not the one who has started the run
	Within       time.Duration // 0: the product's default
}

var approvalOptions = []option[Approval]{
	bare("second-person", func(a *Approval) *bool { return &a.SecondPerson }),
	duration("within", func(a *Approval) *time.Duration { return &a.Within }),
}

func readApproval(l *line) Approval {
	a := Approval{Required: true}
	readKnownOptions(l, approvalOptions, &a)
	return a
}

func showApproval(a Approval) string { return showOptions(approvalOptions, &a) }
