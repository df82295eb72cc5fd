package explain

import (
	"fmt"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Stuck says in a clause why a run is stuck at a time.
func Stuck(why *orrerypb.Stuck, now time.Time) string {
	switch {
	case why.GetDisabled():
		return "its run waits for " + why.GetAwaited() + ", which is disabled or runs after a disabled job"
	case why.GetAwaited() != "":
		return fmt.Sprintf("its run waits for %s, which is not going to run for %s",
			why.GetAwaited(), orrery.Date(why.GetDate()))
	}
	text := "it has been running for " + api.Ago(wire.Time(why.GetSinceNs()), now)
	if limit := time.Duration(why.GetSlowAfterNs()); limit > 0 {
		text += ", and its slow_after is " + limit.String()
	} else if usual := time.Duration(why.GetUsualNs()); usual > 0 {
		text += ", and usually takes at most " + api.Ago(now, now.Add(max(usual, time.Second)))
	}
	if why.GetSkips() > 0 {
		text += fmt.Sprintf("; runs skipped behind it: %d", why.GetSkips())
	}
	if why.GetQueue() {
		text += "; it holds back other runs of the job"
	}
	if _, isQuota := orrery.ScopeOfRuns(why.GetResource()); isQuota {
		text += "; other runs wait for its scope's quota"
	} else if why.GetResource() != "" {
		text += "; other runs wait for its resource " + why.GetResource()
	}
	return text
}
