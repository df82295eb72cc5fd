package leader

import (
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/starts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// NewStarts compares boot ids, by member, with the state. news has the members whose boot is not
// recorded yet. jobs are the enabled @reboot jobs; finding them is expensive, so it is only done
// if there are new boots and the schedule is not paused. noted lists the members with a recorded
// boot. All are empty if the state's version has no @reboot.
func NewStarts(s *txn.State, boots map[string]string) (news map[string]bool, jobs []*defs.Definition, noted []string) {
	news = make(map[string]bool)
	if !s.Has(feature.Boot) {
		return news, nil, nil
	}
	s.KV.View(func(t *kv.Tx) {
		for member, boot := range boots {
			if starts.LastBoot(t, records.Boots.Key(member)) != boot {
				news[member] = true
			}
		}
		t.Scan(records.Boots.Prefix, "", func(key, _ string) bool {
			noted = append(noted, records.Boots.Name(key))
			return true
		})
		if len(news) > 0 && !s.Meta.Paused {
			jobs = onBoot(s, t)
		}
	})
	return news, jobs, noted
}

// onBoot returns the enabled jobs whose schedule contains @reboot, by name.
func onBoot(s *txn.State, t *kv.Tx) (jobs []*defs.Definition) {
	for _, uid := range s.JobIndex.OnBoot.Keys() {
		jobs = append(jobs, s.WithSchedule(t, uid, peek.Number(s.JobIndex.Rows.Get(uid).State, field.StateVersion)))
	}
	slices.SortFunc(jobs, func(a, b *defs.Definition) int { return strings.Compare(a.Job.Name, b.Job.Name) })
	return jobs
}
