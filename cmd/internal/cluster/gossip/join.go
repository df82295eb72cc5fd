package gossip

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-multierror"
	"github.com/hashicorp/memberlist"

	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/discover"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

const (
	firstRetry = 200 * time.Millisecond // after the first try: servers started together find each other quickly
	askEvery   = time.Second            // until the others accept this member
	maxAsked   = 7                      // members to ask whether they accept it
)

// joinLoop keeps looking for other members: when this one is alone, and for missing ones in
// RetryJoin, as serf gives up on members that were lost for long.
func (g *Gossip) joinLoop() {
	known := g.loadPeers()
	hosts, queries := splitQueries(g.cfg.RetryJoin)
	g.join(g.cfg.Join, slog.LevelWarn)
	started := time.Now()
	joined := false
	pause := firstRetry
	for !g.leaving() {
		if len(g.cfg.RetryJoin) == 0 || !g.alone() {
			g.markAsked()
		}
		var wait time.Duration
		_, disputed := g.claim.other()
		switch {
		case disputed, !g.alone() && g.claim.unsettled():
			g.verifyName()
			if g.claim.unsettled() {
				wait = askEvery
			}
		case !g.alone():
			joined, pause = true, firstRetry
			g.join(g.cfg.RetryJoin, slog.LevelDebug)
			wait = g.cfg.RetryInterval
		case g.cfg.RetryMax > 0 && !joined && time.Since(started) > time.Duration(g.cfg.RetryMax)*g.cfg.RetryInterval:
			g.cfg.Failed(g.retryMaxError())
			return
		default:
			wait = min(pause, g.cfg.RetryInterval)
			g.join(hosts, slog.LevelDebug) // reported by Unanswered
			g.join(known, slog.LevelDebug)
			// A query that hangs must not delay a restart. A new server waits, or it might start a second cluster.
			if g.alone() || (g.cfg.Server && g.cfg.Cluster == "") {
				g.join(queries, slog.LevelDebug)
			}
			g.markAsked()
			pause = 2 * wait
		}
		select {
		case <-time.After(wait*3/4 + rand.N(wait/2+1)): // jitter
		case <-g.rejoin:
		case <-g.ctx.Done():
		}
	}
}

// leaving reports whether the member is leaving.
func (g *Gossip) leaving() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.left || g.ctx.Err() != nil
}

// join contacts the targets that are not known to be alive. It skips those that do not answer a
// ping while others can confirm this member's name.
func (g *Gossip) join(targets []string, level slog.Level) {
	names := map[string]string{} // by address
	var addresses []string
	for _, target := range targets {
		for _, address := range g.resolve(target, level) {
			if names[address] == "" {
				names[address] = target
				addresses = append(addresses, address)
			}
		}
	}
	others := g.others()
	addresses = slices.DeleteFunc(addresses, func(a string) bool { return slices.Contains(others, a) })
	for address, answers := range g.pingAll(addresses) {
		if g.leaving() {
			return
		}
		if waits := !answers && !g.alone() && g.claim.unsettled(); !waits && !slices.Contains(g.others(), address) {
			g.joinAt(names[address], address, level)
		}
	}
}

// joinAt joins through one of the addresses that target resolved to.
func (g *Gossip) joinAt(target, address string, level slog.Level) {
	err := g.exchange(address)
	if err != nil {
		err = reason(err)
	}
	g.recordJoin(target, err)
	if err == errForeign && !g.logs.loggedRecently(target) {
		g.cfg.Log.Error("not joining another cluster", "address", discover.Name(target), "error", err)
	}
	if err != nil && !g.leaving() {
		g.cfg.Log.Log(g.ctx, level, "no member answers", "address", discover.Name(target), "error", err)
		return
	}
	g.refresh() // members found this way need not be asked again
	wake(g.dirty)
	if g.claim.unsettled() {
		g.retryJoin()
	}
}

// exchange swaps member lists with the member at an address.
func (g *Gossip) exchange(address string) error {
	select {
	case g.joining <- struct{}{}:
	case <-g.ctx.Done():
		return g.ctx.Err()
	}
	defer func() { <-g.joining }()
	if g.leaving() {
		return errGone
	}
	_, err := g.serf.Join([]string{address}, true)
	return err
}

var errGone = errors.New("this member is leaving")

// Parts of the errors of memberlist, which also turns those of package net into text.
const (
	wrongKeyPhrase   = "no installed keys could decrypt"
	encryptionPhrase = "encryption is"
	eofPhrase        = "EOF"
	resetPhrase      = "connection reset by peer"
)

var netPhrases = []string{"connection refused", "i/o timeout", "no route to host", "network is unreachable"}

// reason extracts the cause from an error of memberlist or the network.
func reason(err error) error {
	var list *multierror.Error
	if errors.As(err, &list) && len(list.Errors) > 0 {
		err = list.Errors[len(list.Errors)-1]
	}
	text := err.Error()
	switch {
	case isForeign(err):
		return errForeign
	case strings.Contains(text, wrongKeyPhrase), strings.Contains(text, encryptionPhrase):
		return errSecret
	case strings.HasSuffix(text, eofPhrase), strings.HasSuffix(text, resetPhrase):
		return errHungUp
	}
	for _, netPhrase := range netPhrases {
		if strings.HasSuffix(text, netPhrase) {
			return errors.New(netPhrase)
		}
	}
	return err
}

var (
	errSecret = errors.New("it has a different encrypt secret")
	errSelf   = errors.New("this is the member itself")
	errHungUp = errors.New("it closed the connection: is it a member with the same encrypt secret?")
)

func (g *Gossip) markAsked() {
	g.mu.Lock()
	first := !g.asked
	g.asked = true
	g.mu.Unlock()
	if first {
		g.cfg.Changed()
	}
}

// Asked reports whether every address in Join and RetryJoin was tried once, and the members found
// there are confirmed. From then on, an empty member list does not just mean that it is too early.
func (g *Gossip) Asked() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	known := 0
	for _, m := range g.members {
		if m.Name != g.cfg.Name && m.Status == placement.MemberAlive {
			known++
		}
	}
	return g.asked && known >= len(g.alive)
}

// recordJoin records the result of asking a configured address.
func (g *Gossip) recordJoin(target string, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if err == nil {
		delete(g.joinErrors, target)
	} else {
		g.joinErrors[target] = err
	}
}

// Unanswered returns, for each address in Join and RetryJoin without an answer, the reason. The
// member's own address is only included if there is no other.
func (g *Gossip) Unanswered() []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	var others, own []string
	targets := slices.Concat(g.cfg.Join, g.cfg.RetryJoin)
	for _, target := range targets {
		switch err := g.joinErrors[target]; err {
		case nil:
		case errSelf:
			own = append(own, discover.Name(target)+": "+err.Error())
		default:
			others = append(others, discover.Name(target)+": "+err.Error())
		}
	}
	if len(own) == len(targets) {
		return own
	}
	return others
}

// verifyName asks other members whether this one owns its name, which also introduces it to them.
// It fails the member if another one has the name.
func (g *Gossip) verifyName() {
	asked := g.others()
	rand.Shuffle(len(asked), func(i, j int) { asked[i], asked[j] = asked[j], asked[i] })
	asked = asked[:min(maxAsked, len(asked))]
	if len(asked) == 0 { // perhaps the only other member claims the same name
		for _, target := range slices.Concat(g.cfg.Join, g.cfg.RetryJoin) {
			asked = append(asked, g.resolve(target, slog.LevelDebug)...)
		}
	}
	var v votes
	var heard []string
	for address, answers := range g.pingAll(asked) {
		if 2*v.here > len(asked) {
			break // the others cannot change the result
		}
		if !answers && len(heard) > 0 {
			continue
		}
		var err error
		elsewhere, here := g.claim.ask(func() { err = g.exchange(address) })
		if err == nil {
			heard = append(heard, address)
		}
		if other, ok := g.claim.other(); ok && other.String() == address {
			continue // its own claim does not count
		}
		if elsewhere {
			v.elsewhere++
		}
		if here {
			v.here++
		}
	}
	if other, ok := g.claim.other(); ok && v.here <= v.elsewhere {
		v.answers = g.ping(g.cfg.Name, other)
	}
	if g.leaving() {
		return
	}
	if err := g.claim.settle(v, g.cfg.Incarnation, g.cfg.Claim); err != nil {
		g.cfg.Failed(err)
	}
	if g.claim.unsettled() {
		return
	}
	if g.tags.take(tagNew) {
		g.introduce(heard)
	}
}

// introduce announces that this member's name is accepted. A broadcast reaches nearly all
// members, a direct exchange the rest.
func (g *Gossip) introduce(to []string) {
	if err := g.tags.apply(g.serf); err != nil && !g.leaving() {
		g.cfg.Log.Debug("gossip: the name's confirmation may not have reached all members yet", "error", err)
	}
	for _, address := range to {
		_ = g.exchange(address)
	}
}

// Introduce makes this member known to one that does not know it yet. It does not wait.
func (g *Gossip) Introduce(to string) {
	select {
	case g.introductions <- to:
	default: // enough introductions are queued, and those members pass the news on
	}
}

// introduceLoop handles the requests of Introduce.
func (g *Gossip) introduceLoop() {
	for {
		select {
		case name := <-g.introductions:
			if info, known := g.Member(name); known && g.claim.lostError() == nil {
				_ = g.exchange(info.Address)
			}
		case <-g.ctx.Done():
			return
		}
	}
}

// After a restart, a member also contacts the members that it knew before. So it finds the cluster
// even if none of the configured addresses still exists.
const (
	maxRemembered      = 64
	maxRememberedBytes = 16 << 10
)

// loadPeers reads the stored addresses of others. Invalid ones are skipped.
func (g *Gossip) loadPeers() []string {
	if g.cfg.Remember == "" {
		return nil
	}
	f, err := os.Open(g.cfg.Remember)
	if err != nil {
		return nil // usually the first start; this is optional
	}
	defer f.Close()
	var list []string
	for lines := bufio.NewScanner(io.LimitReader(f, maxRememberedBytes)); lines.Scan() && len(list) < maxRemembered; {
		if address, err := netip.ParseAddrPort(lines.Text()); err == nil {
			list = append(list, address.String())
		}
	}
	return list
}

// savePeers stores the addresses of the others. If all other members are gone, the last stored addresses are kept.
func (g *Gossip) savePeers(members []Info) {
	var text bytes.Buffer
	n := 0
	for _, m := range members {
		if m.Name != g.cfg.Name && m.Status == placement.MemberAlive && n < maxRemembered {
			text.WriteString(m.Address + "\n")
			n++
		}
	}
	g.peersMu.Lock() // so that it cannot undo forgetPeers
	defer g.peersMu.Unlock()
	g.mu.Lock()
	left := g.left
	g.mu.Unlock()
	if g.cfg.Remember == "" || n == 0 || left || slices.Equal(strings.Fields(text.String()), g.loadPeers()) {
		return
	}
	next := g.cfg.Remember + ".next"
	if os.WriteFile(next, text.Bytes(), 0o600) == nil { // this is optional
		_ = os.Rename(next, g.cfg.Remember)
	}
}

// forgetPeers deletes the stored addresses, so that a member that left does not return by itself.
func (g *Gossip) forgetPeers() {
	g.peersMu.Lock()
	defer g.peersMu.Unlock()
	_ = os.Remove(g.cfg.Remember)
}

// mergeGuard prevents two bootstrapped clusters from merging, after a wrong join address or when
// every server was configured to bootstrap. Their logs look alike to raft, which would treat them
// as one although their states differ. It is memberlist's delegate for the member list that is
// exchanged when joining.
type mergeGuard struct{ g *Gossip }

// otherClusterPhrase ends the error of mergeGuard, which memberlist returns only as text.
const otherClusterPhrase = "is a server of another cluster"

// errForeign is returned when joining another cluster.
var errForeign = errors.New("it belongs to another cluster, and this server already has one with its own state: " +
	"to join it, start with an empty data-dir, and keep the old one for its jobs; " +
	"but if this server has recovered from a lost quorum, keep its data, and restart that member if it is a worker")

// NotifyMerge implements [memberlist.MergeDelegate]. It ignores dead members and this member's
// earlier incarnation, which others may list for a day after a cluster was recovered without them.
func (k mergeGuard) NotifyMerge(members []*memberlist.Node) error {
	own := k.g.tags.get(tagCluster)
	for _, m := range members {
		gone := m.State == memberlist.StateDead || m.State == memberlist.StateLeft || m.Name == k.g.cfg.Name
		if of := tagsIn(m.Meta)[tagCluster]; own != "" && of != "" && of != own && !gone {
			return errors.New(m.Name + " " + otherClusterPhrase)
		}
	}
	return nil
}

// isForeign reports whether mergeGuard caused a join to fail.
func isForeign(err error) bool { return strings.Contains(err.Error(), otherClusterPhrase) }

// SetCluster sets the id of the cluster that this server's log belongs to. It will not join
// any other. "" means none.
func (g *Gossip) SetCluster(id string) {
	g.tags.set(tagCluster, id)
	wake(g.retag)
}
