package chains

import (
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/access"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// IdentityOf returns the part of an author that tells people apart, or nil if it has no name.
func IdentityOf(author *orrerypb.Author) *orrerypb.Author {
	if author.GetWho() == "" || author.Way == access.WayAnonymous {
		return nil
	}
	return &orrerypb.Author{Who: author.Who, Person: author.Person, Maker: author.Maker}
}

// noteStarter remembers in a tree who has started one of its executions, which may leave the history before a later
// job asks.
func noteStarter(tx *txn.Tx, tree *orrerypb.TreeRecord, x *txn.Execution) {
	if tx.Has(feature.Approvals) {
		tree.Starters = gate.AddPeople(tree.Starters, IdentityOf(x.Author))
	}
}
