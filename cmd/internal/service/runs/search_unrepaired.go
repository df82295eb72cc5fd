package runs

import (
	"fmt"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// An execution does not know whether a later one has done its work. What needs attention does, so a search for
// unrepaired failures reads that, and the two always agree.

// maxJobsReread limits the jobs whose older entries a search of all jobs reads. Each is one request.
const maxJobsReread = 100

// unrepaired is the set of failures whose work is not done.
type unrepaired struct {
	ids      map[uint64]bool
	bookings map[uint64]bool // the uids of the jobs with failed bookings, which share one entry
	gone     int             // failures that the history no longer has
	dropped  int             // failures that their jobs had no room to track; the history may have them
	isCut    bool            // there are more than were read
}

func (u *unrepaired) has(r *orrerypb.ExecutionRecord) bool {
	isBooking := r.GetBooking() != "" || r.GetRepairsBooking() != ""
	return u.ids[r.GetId()] || (isBooking && u.bookings[r.GetUid()] && r.GetRepairedBy() == 0 && !r.GetDismissed())
}

// searchUnrepaired is [Query.search] for [api.StateUnrepaired]. It leaves out the archive, which does not know what
// needs attention.
func (q Query) searchUnrepaired(c *gateway.Client) (api.ExecutionList, error) {
	if len(q.States) > 1 {
		return api.ExecutionList{}, check.Invalidf("state %s: expected no other state with it", api.StateUnrepaired)
	}
	q.only = &unrepaired{ids: map[uint64]bool{}, bookings: map[uint64]bool{}}
	if err := q.only.read(c, q.Job); err != nil {
		return api.ExecutionList{}, err
	}
	if q.only.gone > 0 {
		c.Warn("", fmt.Sprintf("the history no longer has %s: see orrery job attention",
			check.Plural(q.only.gone, "unrepaired failure")))
	}
	if q.only.dropped > 0 {
		c.Warn("", fmt.Sprintf("this list lacks %s, because a job tracks only a limited number: "+
			"orrery execution list --state failed,lost shows all failures that the history has",
			check.Plural(q.only.dropped, "older failure")))
	}
	if q.only.isCut {
		c.Warn("", "there are too many unrepaired failures to list them all: name a job")
	}
	q.States = []string{"failed", "lost"}
	q.NoArchive = true
	list, err := q.search(c)
	list.CompleteSince = time.Time{} // the warnings say what is missing
	return list, err
}

// read adds the failures of a job, or of all for "".
func (u *unrepaired) read(c *gateway.Client, job string) error {
	all, isCut, err := c.Concerns(job, time.Now())
	if err != nil {
		return err
	}
	u.isCut = u.isCut || isCut
	reread := map[string]bool{}
	for _, k := range all {
		switch {
		case reread[k.Job], job != "" && k.Job != job:
		case k.More > 0 && job == "" && len(reread) < maxJobsReread:
			reread[k.Job] = true
			if err := u.read(c, k.Job); err != nil && check.CodeOf(err) != check.NotFound { // it may be deleted
				return err
			}
		default:
			u.add(k)
		}
	}
	return nil
}

func (u *unrepaired) add(k *orrerypb.Concern) {
	u.isCut = u.isCut || k.More > 0
	u.ids[k.Broken] = true // it may have stranded a chain, although its own job has succeeded since
	switch {
	case k.Kind != attention.Failed && k.Kind != attention.Paused: // a pause takes the place of its failure
	case k.Bookings > 0:
		u.bookings[k.Uid] = true
	case k.Dropped > 0:
		u.dropped += int(k.Dropped)
	case k.Execution == 0:
		u.gone++
	default:
		u.ids[k.Execution] = true
	}
}
