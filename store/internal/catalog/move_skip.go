package catalog

import (
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/feature"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// MoveSkip writes a version of a skip with another window, in the name of the person who skipped. moved may be nil.
func MoveSkip(tx *txn.Tx, moved *orrerypb.MovedSkip) {
	if moved == nil || !tx.Has(feature.MovedSkips) {
		return
	}
	current := defs.Current(tx.State.Catalog, defs.RefOf(wire.KindPause, moved.Pause))
	if current == nil || current.Version != moved.Version {
		return
	}
	named := proto.CloneOf(current.Named)
	named.Pause.FromNs = moved.FromNs
	named.Pause.UntilNs = moved.UntilNs
	named.Pause.Timezone = moved.Timezone
	author := tx.Author
	tx.Author = current.Author
	PutVersion(tx, named, current, nil, current.Rules)
	tx.Author = author
}
