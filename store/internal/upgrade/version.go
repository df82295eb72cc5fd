package upgrade

import (
	"fmt"

	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/edits"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/starts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// RaiseVersionCommand declares the command that [RaiseVersion] applies.
var RaiseVersionCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.RaiseVersion]{
	Since:     feature.Basics,
	AdminOnly: true,
	Apply:     RaiseVersion,
	NoAudit:   apply.Internal,
})

// RaiseVersion sets the state's version, and runs the migration of each feature that the state gains. One raise may
// skip several versions. It changes nothing if the state already has the version or a later one, and panics with
// [TooOld] if this server does not support the version.
func RaiseVersion(tx *txn.Tx, command *orrerypb.RaiseVersion) *orrerypb.Answer {
	if command.Version > tx.State.Offers {
		panic(TooOld(fmt.Sprintf("store: the cluster was raised to version %d of apply, this server offers %d",
			command.Version, tx.State.Offers)))
	}
	if command.Version <= tx.Meta.Version {
		return apply.Unchanged()
	}
	former := tx.Meta.Version
	gains := func(f feature.Feature) bool { return !feature.Has(former, f) && tx.Has(f) }
	tx.Meta.Version = command.Version
	tx.Emit(&orrerypb.Event{Kind: event.VersionRaised, Version: uint64(command.Version)})
	tx.State.Versions.Clear() // the cached definitions were parsed by the rules of the former version

	// Old logs contain raises too, and must replay to the same state. Do not reorder the migrations.
	migrateLegacy(tx, former)
	migrateUsers(tx, former)
	if gains(feature.PauseWrites) {
		edits.MigratePause(tx)
	}
	if gains(feature.SetClock) && tx.Meta.LastAtNs > tx.At {
		starts.SetClock(tx, &orrerypb.SetClock{ClockSet: tx.Meta.ClockSet}) // an earlier leader's clock was ahead
	}
	if gains(feature.Scopes) {
		migrateScopes(tx)
	}
	if gains(feature.Replay) {
		migrateElsewhere(tx)
		storeDropped(tx, command.Dropped)
	}
	if gains(feature.BookingRetries) {
		bookings.MigrateFailedBookings(tx)
	}
	if gains(feature.Sources) {
		tx.RenewWatches()
	}
	if gains(feature.KeptByAge) {
		history.MigrateCut(tx)
	}
	if gains(feature.Rules) {
		edits.MigrateRules(tx, former)
	}
	if gains(feature.ArchiveGaps) {
		// The history that was trimmed so far may belong to jobs that have since been deleted or changed scope.
		history.DisownCut(tx, tx.Meta.Cut)
		history.MigrateGaps(tx)
	}
	if gains(feature.FormerScopes) {
		catalog.MigrateFormerScopes(tx)
	}
	if !feature.Has(former, feature.JobEnds) && tx.KeepsExpired() {
		life.MigrateExpiries(tx)
	}
	life.ReviewAllHolds(tx)
	return apply.Changed()
}

// TooOld is the value with which Apply panics if the cluster was raised to a version that this release does not know.
// The panic is not a bug: the server stops before it applies an entry by the wrong rules, and a newer release can
// continue from the same data.
type TooOld string

// Error returns a message that names the cluster's version and this server's.
func (t TooOld) Error() string { return string(t) }
