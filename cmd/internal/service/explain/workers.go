package explain

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
)

// lacksWorker returns a clause if no alive member suits a placement, but a member would that is not connected or has
// failed.
func (c Cluster) lacksWorker(p orrery.Placement) string {
	if slices.ContainsFunc(c.Members, p.Suits) {
		return ""
	}
	return cmp.Or(NotConnected(p, c.Disconnected), OnlyFailed(p, c.Members, c.Failed))
}

// OnlyFailed returns a clause if only failed members have the tags that a placement asks for. Otherwise it returns "".
func OnlyFailed(p orrery.Placement, alive, failed []orrery.Candidate) string {
	var names []string
	for _, m := range failed {
		if p.Suits(m) {
			names = append(names, m.Member)
		}
	}
	if names == nil || slices.ContainsFunc(alive, func(m orrery.Candidate) bool { return p.Matches(m.Tags) }) {
		return ""
	}
	return "no matching member answers: " + api.ListNames(names)
}

// NotConnected returns a clause that names the disconnected workers for which a placement is meant, or "" if
// there are none.
func NotConnected(p orrery.Placement, disconnected []orrery.Candidate) string {
	var names []string
	for _, m := range disconnected {
		if m.Remote.Takes(p) && p.Matches(m.Tags) && p.Confinement.Admits(m) {
			names = append(names, m.Member)
		}
	}
	switch len(names) {
	case 0:
		return ""
	case 1:
		return "remote worker " + names[0] + " is not connected"
	}
	return "remote workers " + api.ListNames(names) + " are not connected"
}

// Unheard returns a clause if a job has a trigger for a broker, and the members that suit it are all remote workers.
func Unheard(job orrery.Job, p orrery.Placement, members []orrery.Candidate) string {
	i := slices.IndexFunc(job.Triggers, func(t orrery.Trigger) bool {
		return t.Kind != orrery.TriggerCall && t.Kind != orrery.TriggerFile
	})
	if i < 0 || !slices.ContainsFunc(members, p.Suits) || slices.ContainsFunc(gateway.WithoutRemote(members), p.Suits) {
		return ""
	}
	return "only remote workers match the job, and they do not listen to " + job.Triggers[i].Kind +
		": move the trigger to a job that runs on another member, and list that job in this job's needs"
}

// Unwatched returns why no member could watch the triggers of a job, or "" if one could.
func (c Cluster) Unwatched(job orrery.Job) string {
	return cmp.Or(c.shortfall(job), Unheard(job, c.placement(job), c.Members))
}
