package concerns

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/attention"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/forecast"
	"github.com/orrery-scheduler/orrery/store/internal/lazy"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// checkTrouble adds the problems that are recorded for a job: undone work, a pause by pause_after, and a late
// finish_by. For a disabled job only owed work is reported, which no later run makes up for.
func (in *inspection) checkTrouble(uid uint64) {
	if _, isLeftOut := slices.BinarySearch(in.leftOut, uid); isLeftOut || in.HidesJob(uid) {
		return
	}
	j, first := load.Job(in.KV, uid), len(in.found)
	in.addUndoneWork(j)
	if j.UndoneDropped > 0 {
		in.add(j, attention.Failed, j.UndoneDroppedNs, j.UndoneDroppedNs).Dropped = j.UndoneDropped
	}
	if j.Disabled {
		return
	}
	in.addFailurePause(j, in.found[first:])
	if j.Late != nil && j.Finish != nil {
		in.addLate(j)
	}
}

// addFailurePause reports that pause_after has paused a job, if that pause is still in force. concerns lists what was
// already found for the job. If it includes a failure, the first failure becomes the concern "paused", so that one
// problem is not listed twice.
func (in *inspection) addFailurePause(j *orrerypb.JobState, concerns []*orrerypb.Concern) {
	pause := defs.Current(in.State.Catalog, defs.RefOf(wire.KindPause, facts.FailurePauseName(j))).GetNamed().GetPause()
	if !j.PausedAfter || pause == nil || pause.ResumedNs != 0 || cmp.Or(pause.Scope, j.Scope) != j.Scope {
		return
	}
	if i := slices.IndexFunc(concerns, func(c *orrerypb.Concern) bool { return c.Kind == attention.Failed }); i >= 0 {
		concerns[i].Kind = attention.Paused
		return
	}
	at := cmp.Or(j.LastErrorNs, pause.FromNs)
	c, last := in.add(j, attention.Paused, at, at), load.Execution(in.KV, j.LastFailure)
	in.blame(c, j, last)
	if last != nil && lazy.SeesExecution(in.Query, last) {
		c.Execution = last.Id
	}
}

// addLate adds the concern that a job misses its finish_by. The culprit is the first job on the critical path of the
// stored forecast, j.Late.
func (in *inspection) addLate(j *orrerypb.JobState) {
	c := in.add(j, attention.Late, j.Late.DueNs, min(j.Late.ByNs, in.now.UnixNano()))
	c.Late = j.Late
	forecast.Mask(in.Query, c.Late)
	if uid, ok := load.UID(in.KV, j.Late.Path[0]); ok {
		culprit := load.Job(in.KV, uid)
		in.blame(c, culprit, in.failureOn(culprit, j.Late.Date))
	} else {
		c.Culprit = j.Late.Path[0]
		c.Foreign = true
	}
}

// checkHeldBookings adds the concern that bookings of a job wait for a person's decision, because they may have run
// before a backup was restored. Disabled jobs are reported too.
func (in *inspection) checkHeldBookings(uid uint64) {
	if in.HidesJob(uid) {
		return
	}
	j, restored := load.Job(in.KV, uid), in.State.Meta.Restored.GetAtNs()
	in.add(j, attention.Held, restored, in.now.UnixNano()).Bookings = j.BookingsHeld
}

// checkRefusedCalls adds a concern if the latest calls of a job's trigger were all refused. Setting a new key does not
// end the concern, because only an accepted call shows that the key works.
func (in *inspection) checkRefusedCalls(uid uint64) {
	j := in.watchedJob(uid)
	if j == nil || in.age(j.RefusedCalls.AtNs) > attention.RefusedKept {
		return
	}
	if in.State.Definition(in.KV, uid, j.Version).Job.CallSecrets() != nil {
		in.add(j, attention.Trigger, j.RefusedCalls.SinceNs, j.RefusedCalls.AtNs).RefusedCalls = j.RefusedCalls.Count
	}
}

// addMissingSecrets adds a concern for each enabled job that refers to a secret which is not set. among lists the uids
// of the jobs to examine; nil means all jobs.
func (in *inspection) addMissingSecrets(among []uint64) {
	if among == nil {
		among = in.usersOfMissingSecrets()
	}
	for _, uid := range slices.Compact(slices.Sorted(slices.Values(among))) {
		j := in.watchedJob(uid)
		if j == nil || !facts.IsEnabled(j) {
			continue
		}
		used := in.State.Definition(in.KV, uid, j.Version).Record.Secrets
		names := slices.DeleteFunc(slices.Clone(used), in.hasSecret)
		if len(names) > 0 {
			in.add(j, attention.Secret, 0, in.now.UnixNano()).Secrets = names
		}
	}
}

func (in *inspection) hasSecret(name string) bool {
	_, set := in.KV.Get(records.Secrets.Key(name))
	return set
}

// usersOfMissingSecrets returns the uids of the visible jobs that refer to a secret which is not set, as many as the
// response has room for. The scan jumps over the users of each secret that is set, so a secret that thousands of jobs
// use costs one look-up.
func (in *inspection) usersOfMissingSecrets() (uids []uint64) {
	space := records.SecretUsers
	for next := space.Prefix; next != ""; {
		from := next
		next = ""
		in.KV.Scan(space.Prefix, from, func(key, _ string) bool {
			if name := key[len(space.Prefix) : len(key)-records.Digits-1]; in.hasSecret(name) {
				next = space.Of(name) + "\xff"
				return false
			}
			if uid := records.LastNumber(key); !in.HidesJob(uid) {
				uids = append(uids, uid)
			}
			return len(in.found)+len(uids) < maxConcerns
		})
	}
	return uids
}
