package gossip

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/discover"
)

// maxDiscovered is how many of a query's addresses one try asks. One member that answers is enough to join.
const maxDiscovered = 64

// queryError keeps its cause out of its text, since that may quote a program: /health needs no token.
type queryError struct{ cause error }

func (queryError) Error() string { return "it found no address, and this member's log says why" }

// splitQueries separates the queries among targets from the addresses and host names.
func splitQueries(targets []string) (hosts, queries []string) {
	for _, target := range targets {
		if discover.IsQuery(target) {
			queries = append(queries, target)
		} else {
			hosts = append(hosts, target)
		}
	}
	return hosts, queries
}

// retryMaxError says why no target of RetryJoin has led to a member. It omits the credentials that queries may contain.
func (g *Gossip) retryMaxError() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	var silent, causes []string
	for _, target := range g.cfg.RetryJoin {
		failure, failed := g.joinErrors[target].(queryError)
		if failed {
			causes = append(causes, fmt.Sprintf("%s found no address: %v", discover.Name(target), failure.cause))
		} else {
			silent = append(silent, discover.Name(target))
		}
	}
	waited := fmt.Sprintf("%d intervals of %v", g.cfg.RetryMax, g.cfg.RetryInterval)
	if len(silent) == 0 {
		return fmt.Errorf("retry-join: after %s, %s", waited, strings.Join(causes, "; "))
	}
	causes = append(causes, fmt.Sprintf("none of %s answered in %s: %s", strings.Join(silent, ", "), waited,
		"check that one of them runs, with the same encrypt key"))
	return fmt.Errorf("retry-join: %s", strings.Join(causes, "; "))
}

// resolve returns the addresses of a target except this member's.
func (g *Gossip) resolve(target string, level slog.Level) (others []string) {
	var all []netip.AddrPort
	if discover.IsQuery(target) {
		all = g.resolveQuery(target)
	} else {
		all = g.resolveHost(target, level)
	}
	for _, address := range all {
		if address != g.wire.advertise {
			others = append(others, address.String())
		}
	}
	if len(all) > 0 && len(others) == 0 {
		g.recordJoin(target, errSelf)
	}
	return others
}

// resolveHost returns all addresses of a host, or records why there are none.
func (g *Gossip) resolveHost(target string, level slog.Level) (addresses []netip.AddrPort) {
	host, port, err := splitAddress(target, g.port)
	var ips []netip.Addr
	if err == nil {
		ips, err = lookup(g.ctx, host)
	}
	if err != nil && !g.leaving() {
		g.recordJoin(target, err)
		g.cfg.Log.Log(g.ctx, level, "cannot resolve an address to join", "address", target, "error", err)
	}
	for _, ip := range ips {
		addresses = append(addresses, netip.AddrPortFrom(ip, uint16(port)))
	}
	return addresses
}

// resolveQuery returns a random choice of the addresses that a query finds now, or records that there are none. It
// also warns on a member that has joined, since the next new one would not.
func (g *Gossip) resolveQuery(target string) []netip.AddrPort {
	query, err := discover.Parse(target)
	var found discover.Found
	if err == nil {
		found, err = query.Find(g.ctx, uint16(g.port))
	}
	if g.leaving() {
		return nil
	}
	log := func(level slog.Level, message string, args ...any) {
		if !g.logs.loggedRecently(fmt.Sprint(target, message, args)) {
			g.cfg.Log.With("query", discover.Name(target)).Log(g.ctx, level, message, args...)
		}
	}
	if len(found.Skipped) > 0 {
		log(slog.LevelWarn, "retry-join skips invalid addresses", "count", len(found.Skipped), "first", found.Skipped[0])
	}
	if err != nil {
		log(slog.LevelWarn, "retry-join found no address", "error", err)
		g.recordJoin(target, queryError{err})
		return nil
	}
	g.forgetFailedQuery(target)
	all := found.Addresses
	if g.alone() {
		log(slog.LevelInfo, "retry-join found addresses", "count", len(all), "first", all[0].String())
	}
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all[:min(len(all), maxDiscovered)]
}

// forgetFailedQuery notes that a query works again. If it finds only known members, no join would record that.
func (g *Gossip) forgetFailedQuery(target string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	_, failed := g.joinErrors[target].(queryError)
	if failed {
		delete(g.joinErrors, target)
	}
}
