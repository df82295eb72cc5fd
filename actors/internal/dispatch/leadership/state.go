package leadership

import (
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/store"
)

// State describes one leadership of this server. All parts read its fields. Only the Dispatcher writes them, except
// for Clock, which package clocks writes.
type State struct {
	restores uint64 // the gaps that restores have left among the fencing tokens

	Env actor.Env
	Log store.Log

	Term    uint64       // the raft term; 0 while this server does not lead
	BeganAt actor.Uptime // when the leadership began

	// Converting says that this leadership has no state, and ends when the log has converted that of an earlier release.
	Converting bool

	Placing bool // the takeover is complete, so members may be chosen for new attempts

	// OldLeasesEnd is when the leases of earlier leaders have all expired, if those leases may be longer than the
	// current lost_after. Otherwise it is 0.
	OldLeasesEnd actor.Uptime

	Clock    actor.Clock // the cluster's time, which a new leader may have to find first
	Config   job.ClusterConfig
	Catalog  *store.Catalog // the pauses, scopes and resources; nil until the Store sends a catalog
	Archives bool           // the cluster has an archive, to which members send the output of attempts

	lastRef   uint64              // the reference of the latest proposal or query
	proposals map[uint64]Proposal // the proposals that await their outcome, by reference
}

// New returns the state of a server that has never led.
func New(env actor.Env, log store.Log) *State {
	return &State{Env: env, Log: log, proposals: make(map[uint64]Proposal)}
}

// Next returns the empty state that follows the end of a leadership. References keep counting, so that a late answer
// to an old query cannot be taken for the answer to a new query.
func (s *State) Next() *State {
	next := New(s.Env, s.Log)
	next.lastRef = s.lastRef
	return next
}

// Begin starts a leadership in an empty state.
func (s *State) Begin(m actor.LeadershipGained) {
	s.Term = m.Term
	s.BeganAt = s.Uptime()
	s.Converting = m.Converting
	s.Config = m.Config.WithDefaults()
	s.Archives = m.Archives
	s.restores = uint64(m.LastFence) / restore.IDGap
	if m.Silence > s.Config.LostAfter {
		s.OldLeasesEnd = actor.Uptime(m.Boot).Add(m.Silence)
	}
}

// PredatesRestore reports whether a fencing token was issued before the state was last restored.
func (s *State) PredatesRestore(f execution.Fence) bool { return uint64(f)/restore.IDGap < s.restores }

// LeadsIn reports whether this server leads, and does so in the given term.
func (s *State) LeadsIn(term uint64) bool { return s.Term != 0 && term == s.Term }

// Now returns the cluster's time, or zero while the time is unknown.
func (s *State) Now() time.Time { return s.Clock.At(s.Env.Boot()) }

// Uptime returns the current instant on this machine's boot-time clock.
func (s *State) Uptime() actor.Uptime { return actor.UptimeOf(s.Env) }

// Since returns the time that has passed since an instant.
func (s *State) Since(at actor.Uptime) time.Duration { return s.Uptime().Sub(at) }

// Beats returns the duration of n heartbeat intervals.
func (s *State) Beats(n int) time.Duration { return time.Duration(n) * s.Config.HeartbeatEvery }

// LostAfter returns how long a member may be silent before its attempts are declared lost.
func (s *State) LostAfter() time.Duration {
	if s.Env.Knob(actor.KnobLostAtOnce) {
		return s.Config.HeartbeatEvery * 3 / 2
	}
	return s.Config.LostAfter
}

// Placement returns the rules that select the members for a job, under the current settings and scopes. The result
// says nothing about the resources that the job uses.
func (s *State) Placement(j *job.Job) placement.Placement {
	return s.Catalog.Placement(j, s.Config)
}

// PlacementWithUses is [State.PlacementWithSlots] for a job that uses resources, and [State.Placement] for other jobs.
func (s *State) PlacementWithUses(j *job.Job) placement.Placement {
	if len(j.Uses) == 0 {
		return s.Placement(j)
	}
	return s.PlacementWithSlots(j)
}

// PlacementWithSlots adds to [State.Placement] what one attempt uses of its member: the member's own resources, and
// always the resource "slots", in units of cost. Resources of the whole cluster are left out.
func (s *State) PlacementWithSlots(j *job.Job) placement.Placement {
	p := s.Placement(j)
	p.Uses = map[string]int64{}
	for name, n := range j.Uses {
		if _, ofCluster := s.Catalog.Capacity(name); !ofCluster {
			p.Uses[name] = n
		}
	}
	p.Uses[placement.ResourceSlots] = int64(job.Cost(j))
	return p
}
