package explain

import (
	"fmt"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Stuck says in a clause why a run is stuck at a time.
func Stuck(why *orrerypb.Stuck, now time.Time) string {
	switch {
	case why.GetDisabled():
		return "its execution waits for " + why.GetAwaited() + ", which is disabled or runs after a disabled job"
	case why.GetAwaited() != "":
		return fmt.Sprintf("its execution waits for %s, which is not going to run for %s",
			why.GetAwaited(), schedule.Date(why.GetDate()))
	}
	text := "it has been running for " + api.Ago(wire.Time(why.GetSinceNs()), now)
	if limit := time.Duration(why.GetSlowAfterNs()); limit > 0 {
		text += ", and its slow_after is " + limit.String()
	} else if usual := time.Duration(why.GetUsualNs()); usual > 0 {
		text += ", and usually takes at most " + api.Ago(now, now.Add(max(usual, time.Second)))
	}
	if why.GetFills() != "" {
		text += fmt.Sprintf("; it and %d more of its executions fill the slots of %s", why.GetBeside(), why.GetFills())
	} else if why.GetBeside() > 0 {
		text += fmt.Sprintf("; other executions of the job that are running: %d", why.GetBeside())
	}
	if why.GetSkips() > 0 {
		text += fmt.Sprintf("; executions skipped because of it: %d", why.GetSkips())
	}
	if why.GetQueue() {
		text += "; it blocks other executions of the job"
	}
	if _, isQuota := access.ScopeOfRuns(why.GetResource()); isQuota {
		text += "; other executions wait for its scope's quota"
	} else if why.GetResource() != "" {
		text += "; other executions wait for its resource " + why.GetResource()
	}
	return text
}

// aboutStuck returns sentences about a stuck run that an execution is, waits behind or was skipped for; or else "".
func (c Cluster) aboutStuck(r *orrerypb.ExecutionRecord) string {
	if r.GetClosedNs() != 0 && r.GetBlocker() == 0 {
		return ""
	}
	all, _, _ := c.State.Concerns(r.GetJobName(), c.Now) // the rest of the explanation holds without it
	for _, k := range all {
		behind := k.GetUid() == r.GetUid() && k.GetStuck().GetQueue() && gate.WaitOf(r) == gate.ForOverlap
		if id := k.GetExecution(); k.GetStuck() != nil && (id == r.GetId() || id == r.GetBlocker() || behind) {
			return " " + StuckAndCure(k.GetJob(), k.GetStuck(), c.Now)
		}
	}
	return ""
}

// StuckAndCure is [Stuck] in sentences, with what to do.
func StuckAndCure(job string, why *orrerypb.Stuck, now time.Time) string {
	cancelled := fmt.Sprint(why.GetExecution())
	if why.GetBeside() > 0 {
		cancelled = job + " --all"
	}
	return fmt.Sprintf("The job is stuck: %s. To end that, run orrery execution cancel %s.", Stuck(why, now), cancelled)
}
