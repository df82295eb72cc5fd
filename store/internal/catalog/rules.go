package catalog

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// RulesOfWrite returns the number for the record of a definition that is written now. It is 0 before version 8.
func RulesOfWrite(tx *txn.Tx) uint32 {
	if !tx.Has(feature.Rules) {
		return 0
	}
	return uint32(schedule.Rules8)
}

// rulesOfNamed returns the number for the record of a definition that replaces former, which may be nil. A pause of
// release 1.0.0 keeps its number while it holds the same, because its file need not say what it holds.
func rulesOfNamed(tx *txn.Tx, named *orrerypb.Named, former *orrerypb.NamedRecord) uint32 {
	holdsOnlyDue := named.Pause.GetHolds() == uint32(orrery.HoldsDue)
	switch {
	case !HasRules(named):
		return 0
	case tx.Has(feature.KeptHolds) && holdsOnlyDue && former.GetRules() == uint32(schedule.Rules6):
		return former.Rules
	}
	return RulesOfWrite(tx)
}

func HasRules(named *orrerypb.Named) bool {
	return named.Kind == wire.KindCalendar || named.Kind == wire.KindPause
}
