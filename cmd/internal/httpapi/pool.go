package httpapi

import (
	"sync"

	"github.com/orrery-scheduler/orrery/internal/access"
)

// A pool limits concurrent work of one kind on a member. A team gets only its [access.Share] of what the others leave.
type pool struct {
	limit int64

	mu     sync.Mutex
	all    int64
	byTeam map[string]int64
}

func newPool(limit int64) *pool { return &pool{limit: limit, byTeam: map[string]int64{}} }

// take returns a function that ends a caller's work and must be called once, or nil if the caller gets no place.
func (p *pool) take(who caller) (give func()) {
	team := who.team()
	p.mu.Lock()
	defer p.mu.Unlock()
	if own := p.byTeam[team]; p.all >= p.limit || (team != "" && own >= access.Share(p.limit-(p.all-own))) {
		return nil
	}
	p.add(team, 1)
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.add(team, -1)
	}
}

func (p *pool) add(team string, n int64) {
	p.all += n
	p.byTeam[team] += n
	if p.byTeam[team] == 0 {
		delete(p.byTeam, team)
	}
}

// team returns the scope that a caller's work counts for: the first in which it has its highest role. It is "" if the
// caller has that role in the whole cluster, or has none.
func (who caller) team() (team string) {
	highest := who.Rights[access.AllScopes]
	for scope, role := range who.Rights {
		if role > highest || (role == highest && scope < team) {
			team, highest = scope, role
		}
	}
	return team
}

// ofPool completes "the maximum" in the refusal of a caller, which may be below the pool's limit.
func (who caller) ofPool() string {
	if team := who.team(); team != "" {
		return ", or scope " + team + " has used its share"
	}
	return ""
}
