package store

import (
	"github.com/orrery-scheduler/orrery/store/internal/notes"
	"github.com/orrery-scheduler/orrery/store/internal/upgrade"
)

// Version is the newest version of Apply that this build offers. Once it is released, every change to the effect of an
// entry needs a new version. A server stops at an entry that needs a later version than it offers: skipping the entry
// would make its state diverge.
//
// Apply behaves according to the version that the state was raised to, never the one that the server offers, so servers
// of two releases that apply the same entries have the same state. The leader raises the state to the lowest version
// that the servers offer. The package internal/feature lists what each version has brought.
//
// A command that panics has no effect. Fixing such a bug therefore changes the effect of an entry, and needs a new
// version, below which the command still panics.
const Version = 10

// FirstVersion is the version of a new state, and the oldest that Apply knows. Data of an earlier version must be
// converted; see [State.Migrate].
const FirstVersion = 10

// TooOld is the value with which Apply panics if the cluster was raised to a version that this release does not know.
// This is not a bug: the server stops before it does anything wrong, and a newer release can continue.
type TooOld = upgrade.TooOld

// The kinds of [orrerypb.UpgradeChange]: a key that a conversion has written, and the meanings that it cannot keep.
const (
	UpgradeWrittenKey   = notes.WrittenKey
	UpgradeLimit        = notes.Limit
	UpgradeOutput       = notes.Output
	UpgradeParam        = notes.Param
	UpgradeElsewhere    = notes.Elsewhere
	UpgradeFrom         = notes.From
	UpgradePendingCount = notes.PendingCount
	UpgradeLostWrite    = notes.LostWrite
	UpgradeLostDelete   = notes.LostDelete
)
