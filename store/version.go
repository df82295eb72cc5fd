package store

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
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
	s := &State{data: txn.State{Offers: version}}
	s.adopt(content, 0, 0)
	return s, nil
}

// Offers returns the version of Apply that the state can be raised to. Servers report it in
// their heartbeats.
func (s *State) Offers() uint32 { return s.data.Offers }
