package txn

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
)

// ShownName returns the name of a job as the author may see it. The job need not exist yet.
func (tx *Tx) ShownName(name string) string {
	if j := tx.JobNamed(name); j != nil && !tx.Rights.May(orrery.RoleRead, j.Scope) {
		return answers.ForeignJob(j.Scope)
	}
	return name
}

// ShownNames returns the names of the given jobs as the author may see them, sorted.
func (tx *Tx) ShownNames(uids []uint64) []string {
	var names []string
	for _, uid := range uids {
		names = append(names, tx.ShownName(tx.Job(uid).Name))
	}
	slices.Sort(names)
	return names
}
