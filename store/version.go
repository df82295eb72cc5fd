package store

import (
	"fmt"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// Version is the newest version of Apply that this build offers. Every change to the effect of
// an entry needs a new version. A server stops at an entry that needs a later version than it
// offers: skipping the entry would make its state diverge.
//
// Apply behaves according to the version that the state was raised to, never the one that the
// server offers, so servers of two releases that apply the same entries have the same state. The
// leader raises the state to the lowest version that the servers offer.
//
// An entry that a release accepted has the same effect in every later release. So Apply gives a
// meaning to a user's text, such as an executor's name, only from the version that introduced it.
//
// A command that panics has no effect. Fixing such a bug therefore changes the effect of an entry
// and needs a new version, below which the command still panics. Panics in releases up to version
// 5 are exempt: they crashed the server, so no state exists from after such an entry.
//
// Version 1 is that of a new state. The package internal/feature lists what each later one has brought.
const Version = 9

// FormerVersions are the released versions, from which clusters are upgraded.
var FormerVersions = []uint32{2, 5, 6, 7, 8}

// FormerVersion is the oldest released version.
//
// Deprecated: Use [FormerVersions].
const FormerVersion = 2

// TooOld is the value with which Apply panics if the cluster was raised to a version that this
// release does not know. This is not a bug: the server stops before it does anything wrong, and
// a newer release can continue.
type TooOld string

func (t TooOld) Error() string { return string(t) }

// OpenAs is like Open for a release that offered the given version of Apply: the state behaves
// as it did there, and stops at later versions. The error is Invalid for an unknown version.
func OpenAs(version uint32) (*State, error) {
	if !feature.Has(version, feature.Basics) || version > Version {
		return nil, orrery.Invalidf("open the state: version %d of apply, want %d to %d",
			version, feature.Basics.Version(), Version)
	}
	content, err := records.NewMap()
	if err != nil {
		return nil, err
	}
	s := &State{offers: version}
	s.adopt(content, 0, 0)
	return s, nil
}

// Offers returns the version of Apply that the state can be raised to. Servers report it in
// their heartbeats.
func (s *State) Offers() uint32 { return s.offers }

// has reports whether the state has a feature.
func (s *State) has(f feature.Feature) bool {
	return feature.Has(s.meta.Version, f) || (s.isTwin && f == feature.Ungated)
}

var raiseVersionCommand = apply.Declare(apply.Command[*transaction, *orrerypb.RaiseVersion]{
	Since:     feature.Basics,
	AdminOnly: true,
	Apply:     (*transaction).raiseVersion,
	NoAudit:   apply.Internal,
})

func (c *transaction) raiseVersion(command *orrerypb.RaiseVersion) *orrerypb.Answer {
	if command.Version > c.s.offers {
		panic(
			TooOld(fmt.Sprintf("store: the cluster was raised to version %d of apply, this server offers %d",
				command.Version, c.s.offers)),
		)
	}
	if command.Version <= c.Meta.Version {
		return apply.Unchanged()
	}
	former := c.Meta.Version
	gains := func(f feature.Feature) bool { return !feature.Has(former, f) && c.Has(f) }
	c.Meta.Version = command.Version
	c.Emit(&orrerypb.Event{Kind: EventVersionRaised, Version: uint64(command.Version)})
	c.s.versions.clear() // what a definition means depends on the version; see State.define
	c.migrateLegacy(former)
	c.migrateUsers(former)
	if gains(feature.PauseWrites) {
		c.migratePause()
	}
	if gains(feature.SetClock) && c.Meta.LastAtNs > c.At {
		c.setClock(&orrerypb.SetClock{ClockSet: c.Meta.ClockSet}) // an earlier leader's clock was ahead
	}
	if gains(feature.Scopes) {
		c.migrateScopes()
	}
	if gains(feature.Replay) {
		c.migrateElsewhere()
		c.storeDropped(command.Dropped)
	}
	if gains(feature.BookingRetries) {
		c.migrateFailedBookings()
	}
	if gains(feature.Sources) {
		c.renewWatches()
	}
	if gains(feature.KeptByAge) {
		c.migrateCut()
	}
	if gains(feature.Rules) {
		c.migrateRules(former)
	}
	if gains(feature.ArchiveGaps) {
		c.disown(c.Meta.Cut) // it may be that of jobs which have been deleted or moved since
		c.migrateGaps()
	}
	if gains(feature.FormerScopes) {
		c.migrateFormerScopes()
	}
	if !feature.Has(former, feature.JobEnds) && c.keepsExpired() {
		c.migrateExpiries()
	}
	c.reviewAllHolds()
	return apply.Changed()
}
