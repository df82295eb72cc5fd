package reads

import (
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// addTestHolders adds the test runs that hold a resource.
func addTestHolders(q txn.Query, use *orrerypb.ResourceUse) {
	for _, h := range q.State.Meta.TestHolds {
		if h.Uses[use.Name] == 0 {
			continue
		}
		user := &orrerypb.ResourceUser{Job: answers.ForeignJob(h.Scope), Amount: h.Uses[use.Name], Test: true}
		if q.Sees(h.Scope) {
			user.Job = h.Job
			user.Members = []string{h.Member}
		}
		use.Holding++
		if use.Holding <= catalog.JobsShown {
			use.Holders = append(use.Holders, user)
		}
	}
}
