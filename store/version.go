package store

import (
	"fmt"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Version is the newest version of Apply that this build offers. Every change to the effect of
// an entry increases it. A server stops at an entry that needs a later version than it offers:
// to skip it would make its state differ from the others.
//
// The behaviour of Apply depends on the version that the state was raised to, never on what the
// server offers: servers of two releases that apply the same entries have the same state. The
// version is raised once all servers offer the next one.
//
// A command that panics has no effect, see apply.go. So mending its cause changes the effect of
// an entry and needs a new version, below which the command still panics. Only what releases up
// to version 5 panicked at needs none: it ended those servers, and nobody has a state from
// after such an entry.
//
//	1  everything not listed below
//	2  ClearHistory; jobs record since when they count; counts by day; notifications of
//	   starts, and only of wanted ends
//	3  skips are kept and counted separately from runs; the latest failure is kept; expired
//	   jobs are kept; ephemeral jobs end with their first success; writes of jobs can be paused
//	   separately; jobs can import their counters; @reboot jobs; due times without a member in
//	   time count as missed; notifications contain what they report; an audit log; secrets
//	4  next due times follow newer zone data and the cluster's zone; former versions of jobs
//	   are kept with their authors
//	5  jobs record how long attempts ran and how many failed; waiting executions are placed
//	   by priority; news of jobs: not started, slow, recovered
//	6  attempts that never started are placed again; parts whose member does not return end;
//	   what did not start within start_deadline is skipped; lists of jobs are written at
//	   once; the cluster's time can be set; jobs can run by Dkron's rules; no job runs after
//	   others before its starts_at; jobs can keep no history; notifications say how each part of
//	   an execution ended
const Version = 6

// FormerVersions are the versions that the releases in use offer, from which clusters are
// upgraded.
var FormerVersions = []uint32{2, 5}

// The versions by feature.
const (
	firstVersion        = 1
	versionClearHistory = 2
	versionDayCounts    = 2
	versionNotify       = 2
	versionSkips        = 3
	versionEnds         = 3 // of jobs: by expires_at, and of ephemeral ones
	versionPauseWrites  = 3
	versionTally        = 3
	versionBoot         = 3
	versionPlacement    = 3
	versionToldRecord   = 3
	versionAudit        = 3
	versionSecrets      = 3
	versionMoveDue      = 4
	versionFormer       = 4
	versionSpans        = 5
	versionPriority     = 5
	versionNews         = 5
	versionLists        = 6
	versionOwnChildren  = 6 // a deleted job has none
	versionSetClock     = 6
	versionCompat       = 6
	versionEarly        = 6 // a job does not run after others before its starts_at
	versionNoHistory    = 6
	versionToldParts    = 6 // notifications say how each part ended
)

// TooOld is the value with which Apply panics if the cluster was raised to a version that this
// release does not know. This is not a bug: the server stops before it does anything wrong, and
// a newer release can continue.
type TooOld string

func (t TooOld) Error() string { return string(t) }

// OpenAs is like Open for a release that offered the given version of Apply: the state behaves
// as it did there, and stops at later versions. The error is Invalid if no known release
// offered that version.
func OpenAs(version uint32) (*State, error) {
	if version < firstVersion || version > Version {
		return nil, orrery.Invalidf("open the state: version %d of apply, want %d to %d", version, firstVersion, Version)
	}
	records, err := openKV()
	if err != nil {
		return nil, err
	}
	s := &State{offers: version}
	s.adopt(records, 0, 0)
	return s, nil
}

// Offers returns the version of Apply that the state can be raised to. Servers report it in
// their heartbeats.
func (s *State) Offers() uint32 { return s.offers }

// NeedsVersion returns the version that the state must have for a command to take effect.
func NeedsVersion(c *orrerypb.Command) uint32 {
	switch body := c.GetBody().(type) {
	case *orrerypb.Command_ClearHistory:
		return versionClearHistory
	case *orrerypb.Command_PutSecret, *orrerypb.Command_RemoveSecret:
		return versionSecrets
	case *orrerypb.Command_Note:
		return versionAudit
	case *orrerypb.Command_MoveDue:
		return versionMoveDue
	case *orrerypb.Command_Slow:
		return versionNews
	case *orrerypb.Command_WriteJobs:
		return versionLists
	case *orrerypb.Command_SetClock:
		return versionSetClock
	case *orrerypb.Command_SetClusterConfig:
		if body.SetClusterConfig.GetConfig().GetCompat() != 0 {
			return versionCompat
		}
	case *orrerypb.Command_PutJob:
		if body.PutJob.GetJob().GetCompat() != 0 {
			return versionCompat
		}
		if body.PutJob.GetJob().GetHistory() < 0 {
			return versionNoHistory
		}
		if len(body.PutJob.GetSecrets()) > 0 {
			return versionSecrets
		}
		if body.PutJob.GetTally() != nil {
			return versionTally
		}
	case *orrerypb.Command_SetPaused:
		if body.SetPaused.GetWrites() {
			return versionPauseWrites
		}
	case *orrerypb.Command_Trigger:
		if body.Trigger.GetBoot() != nil {
			return versionBoot
		}
	}
	return firstVersion
}

// KnowsCompat reports whether jobs can have a Compat in a state of that version.
func KnowsCompat(version uint32) bool { return version >= versionCompat }

// CheckRaised rejects a command that needs a later version than the state has. The code is
// Conflict, not Unavailable: retrying only helps once the last server runs the newer release,
// which may be next week.
func CheckRaised(c *orrerypb.Command, raised uint32) error {
	if needs := NeedsVersion(c); needs > raised {
		return orrery.Errorf(orrery.Conflict,
			"the command needs version %d of apply and the cluster is at %d; it is raised once all servers run a release that offers it", needs, raised)
	}
	return nil
}

// raisedTo reports whether the state has at least that version.
func (c *change) raisedTo(version uint32) bool {
	return version <= c.meta.Version || version <= c.s.offers && c.s.knobs["apply-new-early"]
}

// unknown is the value with which Apply panics at a command that this release does not know. As
// with [TooOld], the server stops.
type unknown string

const unknownCommand unknown = "store: command without a body, or of a kind this version should know and does not"

// checkRaised rejects a command that needs a later version than the state has. A version that
// this server does not offer would have arrived without a body.
func (c *change) checkRaised(command *orrerypb.Command) *orrerypb.Answer {
	needs := NeedsVersion(command)
	if c.raisedTo(needs) {
		return nil
	}
	if needs > c.s.offers {
		panic(unknownCommand)
	}
	err := CheckRaised(command, c.meta.Version)
	return &orrerypb.Answer{Code: string(orrery.CodeOf(err)), Text: err.Error()}
}

func (c *change) raiseVersion(command *orrerypb.RaiseVersion) *orrerypb.Answer {
	if command.Version > c.s.offers {
		panic(TooOld(fmt.Sprintf("store: the cluster was raised to version %d of apply, this server offers %d", command.Version, c.s.offers)))
	}
	if command.Version <= c.meta.Version {
		return unchanged()
	}
	former := c.meta.Version
	c.meta.Version = command.Version
	c.tell(&orrerypb.Event{Kind: EventVersionRaised, Version: uint64(command.Version)})
	if former < versionPauseWrites && c.raisedTo(versionPauseWrites) {
		c.takeOverPause()
	}
	if former < versionSetClock && c.raisedTo(versionSetClock) && c.meta.LastAtNs > c.at {
		c.setClock(&orrerypb.SetClock{ClockSet: c.meta.ClockSet}) // the clock of a former leader was ahead
	}
	if former < versionEnds && c.expiresNone() {
		c.takeOverExpiries()
	}
	return &orrerypb.Answer{Changed: true}
}
