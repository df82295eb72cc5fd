package explain

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

// lacksWorker returns a clause if no alive member suits a placement, but a member would that is not connected or has
// failed.
func (c Cluster) lacksWorker(p placement.Placement) string {
	if slices.ContainsFunc(c.Members, p.Suits) {
		return ""
	}
	return cmp.Or(NotConnected(p, c.Disconnected), OnlyFailed(p, c.Members, c.Failed))
}

// OnlyFailed returns a clause if only failed members have the tags that a placement asks for. Otherwise it returns "".
func OnlyFailed(p placement.Placement, alive, failed []placement.Candidate) string {
	var names []string
	for _, m := range failed {
		if p.Suits(m) {
			names = append(names, m.Member)
		}
	}
	if names == nil || slices.ContainsFunc(alive, func(m placement.Candidate) bool { return p.Matches(m.Tags) }) {
		return ""
	}
	return "no matching member answers: " + api.ListNames(names)
}

// NotConnected returns a clause that names the disconnected workers for which a placement is meant, or "" if
// there are none.
func NotConnected(p placement.Placement, disconnected []placement.Candidate) string {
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
func Unheard(j job.Job, p placement.Placement, members []placement.Candidate) string {
	i := slices.IndexFunc(j.Triggers, func(t job.Trigger) bool {
		return t.Kind != option.TriggerCall && t.Kind != option.TriggerFile
	})
	if i < 0 || !slices.ContainsFunc(members, p.Suits) || slices.ContainsFunc(gateway.WithoutRemote(members), p.Suits) {
		return ""
	}
	return "only remote workers match the job, and they do not listen to " + j.Triggers[i].Kind +
		": move the trigger to a job that runs on another member, and list that job in this job's needs"
}

// Unwatched returns why no member could watch the triggers of a job, or "" if one could.
func (c Cluster) Unwatched(j job.Job) string {
	return cmp.Or(c.shortfall(j), Unheard(j, c.placement(j), c.Members))
}
