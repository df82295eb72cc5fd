package actors

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// settingsDelay is how long a write waits before it looks again whether the settings are written: a few commits.
const settingsDelay = 20 * time.Millisecond

// settingsWrites tracks the writes of the cluster's settings. A job's next due time and a run's date are computed from
// the cluster's time zone, so such a write must not follow a change in the log that it has not seen.
type settingsWrites struct {
	awaited bool     // see [message.AwaitSettings]
	pending []uint64 // the refs of those that are proposed
	ended   uint64   // how many have had their outcome
}

// end notes the outcome of a proposal, of whatever kind.
func (s *settingsWrites) end(ref uint64) {
	if i := slices.Index(s.pending, ref); i >= 0 {
		s.pending = slices.Delete(s.pending, i, i+1)
		s.ended++
	}
}

// waitsForSettings has a write computed again, and reports true, if the settings that it has read may be outdated.
func (g *Gateway) waitsForSettings(r *clientRequest) bool {
	if s := g.settings; !s.awaited && len(s.pending) == 0 && s.ended == r.write.settings {
		return false
	}
	g.awaitSettings(r)
	return true
}

// readsSettingsEarly reports whether a client asks the leader for settings that it has yet to write. The agent itself
// reads them together with the servers' configurations.
func (g *Gateway) readsSettingsEarly(r *clientRequest) bool {
	status := r.body.GetStatus()
	return g.settings.awaited && status.GetConsistent() && !status.GetConfigured()
}

// awaitSettings routes a request again a little later.
func (g *Gateway) awaitSettings(r *clientRequest) {
	g.env.Emit(probeSettingsAwaited)
	r.refusal = refusal(check.Unavailable, "the cluster's settings are being written")
	g.retryAfter(r, settingsDelay)
}
