package leader

import (
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// InForce returns the current version and the state of the named job, or nil, nil if there is no such job.
func InForce(s *txn.State, name string) (def *defs.Definition, state *orrerypb.JobState) {
	s.KV.View(func(t *kv.Tx) {
		uid, ok := load.UID(t, name)
		if !ok {
			return
		}
		state = load.Job(t, uid)
		def = s.WithSchedule(t, uid, state.Version)
	})
	return def, state
}

// Job is like [InForce], but returns the stored record of the current version instead of its parsed form.
func Job(s *txn.State, name string) (record *orrerypb.JobRecord, state *orrerypb.JobState) {
	def, state := InForce(s, name)
	if def == nil {
		return nil, nil
	}
	return def.Record, state
}

// NameOfUUID returns the name of the job whose UUID for pings has the given hash, or "" if there is no such job.
func NameOfUUID(s *txn.State, hash string) (name string) {
	s.KV.View(func(t *kv.Tx) {
		if uid, ok := records.FirstID(t, records.UUIDs.Of(hash)); ok {
			name = load.Job(t, uid).Name
		}
	})
	return name
}

// NameOfUID returns the current name of a job, or "" if it is deleted.
func NameOfUID(s *txn.State, uid uint64) (name string) {
	s.KV.View(func(t *kv.Tx) { name = records.Load[orrerypb.JobState](t, records.Jobs.Key(uid)).GetName() })
	return name
}

// NewStarts finds the members whose machines have booted since the state last recorded a boot. Its argument maps the
// names of members to their current boot ids.
//
// news contains the members whose boot id is not recorded yet. jobs lists the enabled @reboot jobs, but only if there
// is a new boot and the schedule is not paused, because loading the jobs is expensive. noted lists all members with a
// recorded boot. All three results are empty in a drill.
func NewStarts(s *txn.State, boots map[string]string) (news map[string]bool, jobs []*defs.Definition, noted []string) {
	news = make(map[string]bool)
	if s.Meta.Restored.GetDrill() {
		return news, nil, nil
	}
	s.KV.View(func(t *kv.Tx) {
		for member, boot := range boots {
			if load.LastBoot(t, records.Boots.Key(member)) != boot {
				news[member] = true
			}
		}
		t.Scan(records.Boots.Prefix, "", func(key, _ string) bool {
			noted = append(noted, records.Boots.Name(key))
			return true
		})
		if len(news) > 0 && !s.Meta.Paused {
			jobs = rebootJobs(s, t)
		}
	})
	return news, jobs, noted
}

// rebootJobs returns the enabled jobs whose schedule contains @reboot, ordered by name.
func rebootJobs(s *txn.State, t *kv.Tx) (jobs []*defs.Definition) {
	for _, uid := range s.JobIndex.OnBoot.Keys() {
		jobs = append(jobs, s.WithSchedule(t, uid, peek.Number(s.JobIndex.Rows.Get(uid).State, field.StateVersion)))
	}
	slices.SortFunc(jobs, func(a, b *defs.Definition) int { return strings.Compare(a.Job.Name, b.Job.Name) })
	return jobs
}
