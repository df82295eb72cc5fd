package store

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Triggers on files and brokers are watched by members. The state indexes them, and remembers since
// when a job has had each; the leader's Dispatcher hands them out.

// MaxWatches is the maximum number of triggers on files and brokers in a cluster: one member may get them all.
const MaxWatches = 1000

// watchKeys returns the index keys of a job's watched triggers.
func watchKeys(uid uint64, job *orrerypb.Job) (keys []string) {
	for i, trigger := range job.GetTriggers() {
		if trigger.Kind != orrery.TriggerCall {
			keys = append(keys, watchSpace+number(uid)+"/"+number(uint64(i)))
		}
	}
	return keys
}

// checkWatches rejects writes that would exceed MaxWatches.
func (c *transaction) checkWatches(puts ...*orrerypb.PutJob) *orrerypb.Answer {
	n := c.t.kv.count(watchSpace)
	for _, put := range puts {
		n += len(watchKeys(0, put.Job)) - len(watchKeys(0, c.stored(put.Job.GetName())))
	}
	if n > MaxWatches {
		return refuse(orrery.Conflict, "triggers: the cluster would watch %d folders and topics, and at most %d are accepted", n, MaxWatches)
	}
	return nil
}

// triggersSince returns since when a new version has had each of its triggers. former may be nil.
func (c *transaction) triggersSince(def, former *Definition) (since []int64) {
	for _, trigger := range def.Job.Triggers {
		at := c.at
		if former != nil {
			if i := slices.IndexFunc(former.Job.Triggers, trigger.Equal); i >= 0 {
				at = former.Record.TriggersSinceNs[i]
			}
		}
		since = append(since, at)
	}
	return since
}

// setWatches updates the index from a job's former version, which may be nil, to the current one.
func (c *transaction) setWatches(j *job, former *Definition) {
	var before, after []string
	if former != nil {
		before = watchKeys(j.Uid, former.Record.Job)
	}
	if !j.Deleted {
		after = watchKeys(j.Uid, j.def.Record.Job)
	}
	for _, key := range before {
		c.t.del(key)
	}
	for _, key := range after {
		c.t.put(key, "")
	}
	if len(before)+len(after) > 0 {
		c.emit(&orrerypb.Event{Kind: EventWatchesChanged})
	}
}

// renewWatches has the watches handed out again, as a secret has changed.
func (c *transaction) renewWatches() {
	if c.t.kv.count(watchSpace) > 0 {
		c.emit(&orrerypb.Event{Kind: EventWatchesChanged})
	}
}

// Watched is a trigger that members watch, with the current version of its job.
type Watched struct {
	*Definition
	Watch *orrerypb.WatchedTrigger
	Hash  uint64 // of when its job and its secrets were written; masking a recording does not change it
}

// Watches returns all watched triggers, by job.
func (s *State) Watches() (all []Watched) {
	s.kv.view(func(t *tx) {
		t.scan(watchSpace, "", func(key, _ string) bool {
			j, i := loadJob(t, parseNumber(key[len(watchSpace):][:16])), lastNumber(key)
			def := s.withSchedule(t, j.Uid, j.Version)
			written := instant(def.Record.UpdatedNs) + number(j.Version)
			for _, name := range def.Job.Triggers[i].SecretNames() {
				written += instant(loadSecret(t, name).GetSetNs())
			}
			all = append(all, Watched{def, &orrerypb.WatchedTrigger{
				Job: j.Name, Uid: j.Uid, Trigger: def.Record.Job.Triggers[i], Params: def.Record.Job.Params,
				SinceNs: def.Record.TriggersSinceNs[i], EachMember: def.Job.Placement(s.Config()).Targets == orrery.TargetsAll,
			}, recordHash(key, written)})
			return true
		})
	})
	for _, w := range all {
		w.Watch.Secrets = s.SecretsIn(w.Job.Scope(), wire.ToTrigger(w.Watch.Trigger).SecretNames(), w.Record.Admin)
	}
	return all
}

// Pending reports what a new leader must read besides attempts: whether executions are in line for
// resources (see [State.Lined]), and whether there are watches.
func (s *State) Pending() (lined, watches bool) {
	return s.kv.count(inLineSpace) > 0, s.kv.count(watchSpace) > 0
}
