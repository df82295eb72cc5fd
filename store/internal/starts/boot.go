package starts

import (
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// recordBoot records the boot of a member's machine, and runs its @reboot jobs. An empty boot id
// removes a member that has left for good.
func recordBoot(tx *txn.Tx, b *orrerypb.Boot) *orrerypb.Answer {
	key := records.Boots.Key(b.GetPlace().GetMember())
	noted := LastBoot(tx.KV, key)
	switch {
	case noted == b.Boot:
		return apply.Unchanged()
	case b.Boot == "":
		tx.KV.Del(key)
		return apply.Changed()
	case tx.Meta.Paused && !tx.Knob("ignore-pause"):
		return apply.Outdated("the scheduler is paused: no job runs because a machine has started")
	}
	for _, base := range b.Jobs {
		if j := tx.Job(base.Uid); j == nil || j.Deleted || j.Disabled || j.Over || j.Version != base.Version {
			return apply.Outdated("a job changed that was to run because a machine has started")
		}
	}
	if !tx.Knob("forget-starts") {
		tx.KV.Put(key, records.Encode(&orrerypb.Boot{Place: &orrerypb.Place{Member: b.Place.Member}, Boot: b.Boot}))
	}
	for i, base := range b.Jobs {
		life.RunOnBoot(tx, tx.Job(base.Uid), b.Place, tx.DateAt(b.Dates, i))
	}
	return apply.Changed()
}

// LastBoot returns the last recorded boot of a member, or "".
func LastBoot(t *kv.Tx, key string) string { return records.Load[orrerypb.Boot](t, key).GetBoot() }
