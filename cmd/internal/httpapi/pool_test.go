package httpapi

import (
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/access"
)

func callerWith(name string, r access.Rights) caller {
	return caller{Caller: gateway.Caller{Name: name, Rights: r}}
}

func TestATeamLeavesRoomInEachPool(t *testing.T) {
	shop := callerWith("ci", access.Rights{"shop": access.RoleWrite})
	person := callerWith("ann", access.Rights{"*": access.RoleRead, "data": access.RoleRead, "shop": access.RoleRun})
	data := callerWith("ci", access.Rights{"data": access.RoleWrite})
	admin := callerWith("root", access.Rights{"*": access.RoleAdmin, "shop": access.RoleAdmin})
	fill := func(p *pool, who caller) (given []func()) {
		for give := p.take(who); give != nil; give = p.take(who) {
			given = append(given, give)
		}
		return given
	}
	for limit, share := range map[int64]int{maxLists: 1, maxTestRuns: 3, maxRequests: 3600} {
		p := newPool(limit)
		first := fill(p, shop)
		if len(first) != share || p.take(person) != nil {
			t.Errorf("of %d, one team gets %d, want %d", limit, p.all, share)
		}
		second := fill(p, data)
		if len(second) == 0 {
			t.Errorf("of %d, the next team gets none", limit)
		}
		for _, give := range append(first, second...) {
			give()
		}
		if all := fill(p, admin); len(all) != int(limit) || len(p.byTeam) != 1 {
			t.Errorf("of %d, an admin of the cluster gets %d; counted are %v", limit, len(all), p.byTeam)
		}
	}
}

func TestTokensOfOneNameHaveTheirOwnRequests(t *testing.T) {
	s := shares{open: map[string]int{}}
	for s.take(callerWith("ci", access.Rights{"shop": access.RoleRead})) {
	}
	if !s.take(callerWith("ci", access.Rights{"data": access.RoleRead})) {
		t.Error("the token of another scope is refused")
	}
}
