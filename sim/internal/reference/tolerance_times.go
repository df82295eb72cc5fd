package reference

import "time"

// The rules say when a step is due. The leader looks at some things only with each heartbeat, so these functions say by
// when it must have noticed.

// reconnectBeats is how many heartbeats a new leader may give the members before it reports that a run has none.
const reconnectBeats = 4

// missNoticed returns by when a run is reported that has waited too long for a member at a time.
func (s *Scheduler) missNoticed(r *Run, at time.Duration) time.Duration {
	if cluster, _ := s.uses(r); len(cluster) > 0 && s.redefined > r.ready { // it may have had a member until then
		return s.redefined + 2*(s.misfireAfter()+s.heartbeat())
	}
	return max(at, s.reconfigured, s.Led+reconnectBeats*s.heartbeat()) + s.heartbeat()
}

// windowEndNoticed returns by when a catch-up without a member is skipped: when it next misses one.
func (s *Scheduler) windowEndNoticed(r *Run, end time.Duration) time.Duration {
	return max(end, r.ready, s.reconfigured) + s.misfireAfter() + s.heartbeat()
}

// absenceNoticed returns by when a wait for a member is over. Its start and its end may each take a heartbeat.
func (s *Scheduler) absenceNoticed(at time.Duration) time.Duration {
	return max(at, s.reconfigured) + 2*s.heartbeat()
}

// pauseEndsNoticed returns by when a claim is served, given that its members may have been paused.
func (s *Scheduler) pauseEndsNoticed(c claim) time.Duration {
	by := c.By
	for _, m := range c.members {
		by = max(by, s.lastPauseEnd(m)+s.heartbeat())
	}
	return by
}

// lastPauseEnd returns when a window of a member has last ended.
func (s *Scheduler) lastPauseEnd(m *Member) time.Duration {
	last := -Never
	for _, p := range s.pauses {
		if i := p.windowAfter(s.Now); i > 0 && p.Members != nil && m.HasTags(p.Members) {
			last = max(last, p.windows[i-1].until)
		}
	}
	return last
}

// surelySlow exceeds twice the usual time of a job, which the cluster estimates.
func (t *trouble) surelySlow() time.Duration { return 3 * t.longest }

const (
	// verdictSlack is how early the leader's timer may say that a finish_by cannot hold.
	verdictSlack = 50 * time.Millisecond
	// verdictAge is how old the leader's state may be when it reports that a finish_by cannot hold.
	verdictAge = time.Second
)
