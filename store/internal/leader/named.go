package leader

import (
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Walk is a page of the jobs that must be examined because a named definition has changed.
type Walk struct {
	Ref  string    // of the definition, as in MoveDue
	Jobs []NextDue // without those that are disabled or over
	Last uint64    // the highest uid on the page; 0: there are no more
}

// NextWalk returns the next page of up to limit jobs, or nil if no walk is pending. Pauses come first, as
// their jobs are already due.
func NextWalk(s *txn.State, limit int) (page *Walk) {
	if s.KV.Count(records.Walks.Prefix) == 0 {
		return nil
	}
	s.KV.View(func(t *kv.Tx) {
		var uids []uint64
		t.ScanDown(records.Walks.Prefix, "", func(key, value string) bool {
			page = &Walk{Ref: records.Walks.Name(key)}
			uids = load.UsersAfter(t, page.Ref, records.ParseNumber(value), limit)
			return false
		})
		for _, uid := range uids {
			if j := load.Job(t, uid); facts.IsEnabled(j) {
				page.Jobs = append(page.Jobs, nextDue(s, t, j))
			}
		}
		if len(uids) == limit {
			page.Last = uids[limit-1]
		}
	})
	return page
}
