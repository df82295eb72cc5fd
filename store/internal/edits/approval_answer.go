package edits

import (
	"fmt"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// auditWeakening writes a row if the next definition of a job demands less than its current one. The job may be new.
func auditWeakening(tx *txn.Tx, j *txn.Job, next *orrerypb.Job) {
	if j.Def == nil || !j.Def.Job.Approval.Required {
		return
	}
	changes := weakenings(j.Def.Record.Job.Approval, next.Approval)
	if len(changes) == 0 {
		return
	}
	tx.AuditLog().Add(&orrerypb.AuditRecord{
		Action: gate.ActionWeaken,
		Job:    j.Name,
		Scope:  j.Scope,
		About:  fmt.Sprintf("%s; waiting runs: %d", strings.Join(changes, ", "), j.Unapproved),
	})
}

// weakenings lists what a rule, which may be nil, no longer demands.
func weakenings(former, next *orrerypb.ApprovalRule) (changes []string) {
	if next == nil {
		return []string{"approval removed"}
	}
	if next.Role < former.Role {
		changes = append(changes, "role lowered to "+gate.ApproverRole(next).String())
	}
	if former.SecondPerson && !next.SecondPerson {
		changes = append(changes, "second_person removed")
	}
	return changes
}
