package upgrade

import (
	"fmt"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// RaiseVersionCommand declares the command that [RaiseVersion] applies.
var RaiseVersionCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.RaiseVersion]{
	AdminOnly: true,
	Apply:     RaiseVersion,
	NoAudit:   apply.Internal,
})

// RaiseVersion sets the state's version. It changes nothing if the state already has the version or a later one, and
// panics with [TooOld] if this server does not support the version.
func RaiseVersion(tx *txn.Tx, command *orrerypb.RaiseVersion) *orrerypb.Answer {
	if command.Version > tx.State.Offers {
		panic(TooOld(fmt.Sprintf("store: the cluster was raised to version %d of apply, this server offers %d",
			command.Version, tx.State.Offers)))
	}
	if command.Version <= tx.Meta.Version {
		return apply.Unchanged()
	}
	tx.Meta.Version = command.Version
	tx.Emit(&orrerypb.Event{Kind: event.VersionRaised, Version: uint64(command.Version)})
	return apply.Changed()
}

// TooOld is the value with which Apply panics if the cluster was raised to a version that this release does not know.
// The panic is not a bug: the server stops before it applies an entry by the wrong rules, and a newer release can
// continue from the same data.
type TooOld string

// Error returns a message that names the cluster's version and this server's.
func (t TooOld) Error() string { return string(t) }
