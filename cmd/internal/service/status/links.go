package status

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
)

// Any server may come to lead, so each needs connections to and from every member. Gossip hides a broken link, because
// it also reaches a member through others, and a follower's links to the workers are mostly idle. So the leader
// regularly has the members try their links. Remote workers take no part.

// confirmLinksAfter is the pause before broken links are tried again. A member that is starting or stopping may answer
// one server and not the next, so only a link that fails twice is reported.
const confirmLinksAfter = 3 * time.Second

// Reach says, by name, whether each member that was tried has answered.
type Reach map[string]bool

// link is a server and another member. Between two servers, server is the lesser name.
type link struct{ server, member string }

// Reach tries this member's links: to all members if it is a server, and otherwise to the servers.
func (r *Reporter) Reach(ctx context.Context) Reach {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	members, workers := r.linkedMembers()
	if slices.Contains(members, r.self) {
		members = append(members, workers...)
	}
	return askEach(members, func(name string) bool {
		if name == r.self {
			return true
		}
		_, err := r.peers.Liveness(ctx, name)
		return err == nil
	})
}

// linkedMembers returns the live members whose links are tried, with at most maxProbed workers.
func (r *Reporter) linkedMembers() (servers, workers []string) {
	for _, m := range r.member.Members() {
		switch {
		case m.Status == api.MemberLeft || m.Status == api.MemberFailed || m.Remote != nil || m.Foreign:
		case m.Server:
			servers = append(servers, m.Name)
		case len(workers) < maxProbed:
			workers = append(workers, m.Name)
		}
	}
	return servers, workers
}

// askEach calls ask for all names at once, and returns the answers by name.
func askEach[T any](names []string, ask func(name string) T) map[string]T {
	answers := make(map[string]T, len(names))
	var mu sync.Mutex
	var all sync.WaitGroup
	for _, name := range names {
		all.Go(func() {
			answer := ask(name)
			mu.Lock()
			defer mu.Unlock()
			answers[name] = answer
		})
	}
	all.Wait()
	return answers
}

// monitorLinks keeps r.brokenLinks up to date while this member leads, until the client's context ends.
func (r *Reporter) monitorLinks(c *gateway.Client) {
	for c.Sleep(monitorEvery) == nil {
		if r.member.Leader() != r.self {
			r.brokenLinks.Store(nil)
			continue
		}
		broken := r.findBrokenLinks(c.Context())
		if len(broken) > 0 {
			if err := c.Sleep(confirmLinksAfter); err != nil {
				return
			}
			again := r.findBrokenLinks(c.Context())
			maps.DeleteFunc(broken, func(l link, _ bool) bool { return !again[l] })
		}
		r.brokenLinks.Store(&broken)
	}
}

// findBrokenLinks returns the set of links that fail in either direction. It leaves out the links to a member that
// answers nobody, which is a problem of its own.
func (r *Reporter) findBrokenLinks(ctx context.Context) map[link]bool {
	servers, workers := r.linkedMembers()
	reaches := askEach(slices.Concat(servers, workers), func(name string) Reach {
		if name == r.self {
			return r.Reach(ctx)
		}
		return r.peers.Reach(ctx, name)
	})
	answers := map[string]bool{}
	for _, reach := range reaches {
		for to, reached := range reach {
			answers[to] = answers[to] || reached
		}
	}
	broken := map[link]bool{}
	for from, reach := range reaches {
		for to, reached := range reach {
			switch {
			case reached || !answers[to]:
			case !slices.Contains(servers, from), slices.Contains(servers, to) && to < from:
				broken[link{server: to, member: from}] = true
			default:
				broken[link{server: from, member: to}] = true
			}
		}
	}
	return broken
}

// addLinks reports the broken links between members that are still alive, in one finding for each server.
func (r *Reporter) addLinks(s *api.Status) {
	broken := r.brokenLinks.Load()
	if broken == nil || len(*broken) == 0 {
		return
	}
	servers, workers := r.linkedMembers()
	for _, server := range servers {
		cutOff := slices.DeleteFunc(slices.Concat(servers, workers), func(member string) bool {
			return !(*broken)[link{server, member}]
		})
		if len(cutOff) > 0 {
			brokenLink.report(s, subject{name: server},
				"server %s has no working link with %s: check the route to the RPC port, in both directions",
				server, api.ListNames(cutOff))
		}
	}
}
