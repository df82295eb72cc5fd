package clocks

import (
	"cmp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
)

// nearStamp is how far a clock may be past the last stamp in the log for that stamp to confirm the clock.
const nearStamp = time.Minute

// Find sets the cluster's time to the median of the members' wall clocks. That is necessary when no server knows the
// time, because all of them have just started. Find does nothing until a majority of the servers has sessions.
//
// An even number of clocks has two in the middle, and the last stamp in the log decides between them. With a stamp of
// 12:00:00, a clock at 11:00 is wrong, because time does not run backwards. A clock at 12:00:20 wins against one at
// 15:00, because only the first is shortly after the stamp. In other cases [Keeper.winsTie] decides.
func (k *Keeper) Find() {
	if !k.heardMajority() {
		return
	}
	skew := k.lead.Config.MaxClockSkew
	all := slices.DeleteFunc(k.readings(), func(r reading) bool { return r.unsynced(k.lastStamp, skew) })
	if len(all) == 0 {
		k.publish(actor.Clock{Wall: k.lastStamp, Boot: k.lead.Env.Boot()})
		return
	}
	slices.SortStableFunc(all, func(a, b reading) int {
		return cmp.Or(a.at.Compare(b.at), cmp.Compare(a.upFor, b.upFor))
	})
	median, later := all[(len(all)-1)/2], all[len(all)/2]
	confirmed := median.at.Sub(k.lastStamp) <= nearStamp && later.at.Sub(k.lastStamp) > nearStamp
	if median.at.Before(k.lastStamp.Add(-skew)) || (!confirmed && k.winsTie(later, median)) {
		median = later
	}
	median.clock.agreed = true // if this clock is set back later, it must count as corrected instead of unsynchronized
	k.publish(actor.Clock{Wall: median.at, Boot: k.lead.Env.Boot()})
}

// winsTie reports whether one of two middle clocks is preferred to the other. The machine that has been up longer wins.
//
// The only server of a cluster prefers its own clock to a clock that differs. It does not wait for its workers, so the
// result would otherwise depend on which worker it happens to hear first.
func (k *Keeper) winsTie(one, other reading) bool {
	hasOwn := one.clock == &k.own || other.clock == &k.own
	if hasOwn && len(k.lead.Log.Servers()) == 1 && one.at.Sub(other.at).Abs() > k.lead.Config.MaxClockSkew {
		return one.clock == &k.own
	}
	return one.upFor > other.upFor
}

// heardMajority reports whether this server and the servers with confirmed sessions are a majority of the voters.
func (k *Keeper) heardMajority() bool {
	servers, heard := k.lead.Log.Servers(), 0
	for _, name := range servers {
		if m := k.members.Find(name); name == k.lead.Env.Self() || (m != nil && m.Session.Confirmed) {
			heard++
		}
	}
	return 2*heard > len(servers)
}
