package gossip

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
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

	"github.com/orrery-scheduler/orrery/actors"
)

const (
	firstRetry = 200 * time.Millisecond // after the first try: servers started together find each other quickly
	askEvery   = time.Second            // until the others accept this member
	askMost    = 7                      // members to ask for that
)

// keepJoined looks for other members for ever: when none is left, and for missing ones in
// RetryJoin, as serf gives up on members that were lost for long.
func (g *Gossip) keepJoined() {
	known := g.remembered()
	g.join(g.cfg.Join, slog.LevelWarn)
	started, joined, pause := time.Now(), false, firstRetry
	for !g.gone() {
		if len(g.cfg.RetryJoin) == 0 || !g.alone() {
			g.haveAsked()
		}
		var wait time.Duration
		_, disputed := g.claim.other()
		switch {
		case disputed, !g.alone() && g.claim.open():
			g.contest()
			if g.claim.open() {
				wait = askEvery
			}
		case !g.alone():
			joined, pause = true, firstRetry
			g.join(g.cfg.RetryJoin, slog.LevelDebug)
			wait = g.cfg.RetryInterval
		case g.cfg.RetryMax > 0 && !joined && time.Since(started) > time.Duration(g.cfg.RetryMax)*g.cfg.RetryInterval:
			g.cfg.Failed(fmt.Errorf("retry-join: none of %s answered in %d times %v: check that one of them runs, with the same encrypt key",
				strings.Join(g.cfg.RetryJoin, ", "), g.cfg.RetryMax, g.cfg.RetryInterval))
			return
		default:
			wait = min(pause, g.cfg.RetryInterval)
			g.join(g.cfg.RetryJoin, slog.LevelDebug) // reported by Unanswered
			g.join(known, slog.LevelDebug)
			g.haveAsked()
			pause = 2 * wait
		}
		select {
		case <-time.After(wait*3/4 + rand.N(wait/2+1)): // so that members do not act in step
		case <-g.rejoin:
		case <-g.ctx.Done():
		}
	}
}

// gone reports whether the member is leaving.
func (g *Gossip) gone() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.left || g.ctx.Err() != nil
}

// join asks those targets for the cluster that are not known to be alive. Those that do not answer a ping
// are left out while others can confirm this member's name.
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
	for address, answers := range g.answering(addresses) {
		if g.gone() {
			return
		}
		if waits := !answers && !g.alone() && g.claim.open(); !waits && !slices.Contains(g.others(), address) {
			g.joinAt(names[address], address, level)
		}
	}
}

// joinAt asks the member at an address that a target resolved to.
func (g *Gossip) joinAt(target, address string, level slog.Level) {
	err := g.ask(address)
	if err != nil {
		err = reason(err)
	}
	g.note(target, err)
	if err == errForeign && !g.logs.saidLately(target) {
		g.cfg.Log.Error("not joining another cluster", "address", target, "error", err)
	}
	if err != nil && !g.gone() {
		g.cfg.Log.Log(g.ctx, level, "no member answers", "address", target, "error", err)
		return
	}
	g.refresh() // members found this way need not be asked again
	wake(g.dirty)
	if g.claim.open() {
		g.hurry()
	}
}

// ask asks one member for the cluster, and introduces this one.
func (g *Gossip) ask(address string) error {
	select {
	case g.joining <- struct{}{}:
	case <-g.ctx.Done():
		return g.ctx.Err()
	}
	defer func() { <-g.joining }()
	if g.gone() {
		return errGone
	}
	_, err := g.serf.Join([]string{address}, true)
	return err
}

var errGone = errors.New("this member leaves")

// reason extracts the cause from an error of memberlist or the network.
func reason(err error) error {
	var list *multierror.Error
	if errors.As(err, &list) && len(list.Errors) > 0 {
		err = list.Errors[len(list.Errors)-1]
	}
	text := err.Error()
	switch {
	case ofForeign(err):
		return errForeign
	case strings.Contains(text, "no installed keys could decrypt"), strings.Contains(text, "encryption is"):
		return errSecret
	case strings.HasSuffix(text, "EOF"), strings.HasSuffix(text, "connection reset by peer"):
		return errHungUp
	}
	for _, known := range []string{"connection refused", "i/o timeout", "no route to host", "network is unreachable"} {
		if strings.HasSuffix(text, known) {
			return errors.New(known)
		}
	}
	return err
}

var (
	errSecret = errors.New("it has another encrypt secret")
	errSelf   = errors.New("this is the member itself")
	errHungUp = errors.New("it hung up: is it a member with the same encrypt secret?")
)

func (g *Gossip) haveAsked() {
	g.mu.Lock()
	first := !g.asked
	g.asked = true
	g.mu.Unlock()
	if first {
		g.cfg.Changed()
	}
}

// Asked reports whether every address in Join and RetryJoin was asked once, or all members
// found that way are known: if there are no members then, it is not just too early.
func (g *Gossip) Asked() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	known := 0
	for _, m := range g.members {
		if m.Name != g.cfg.Name && m.Status == actors.MemberAlive {
			known++
		}
	}
	return g.asked && known >= len(g.alive)
}

// note records the result of asking a configured address.
func (g *Gossip) note(target string, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if err == nil {
		delete(g.silent, target)
	} else {
		g.silent[target] = err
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
		switch err := g.silent[target]; err {
		case nil:
		case errSelf:
			own = append(own, target+": "+err.Error())
		default:
			others = append(others, target+": "+err.Error())
		}
	}
	if len(own) == len(targets) {
		return own
	}
	return others
}

// resolve returns all addresses of a target except this member's.
func (g *Gossip) resolve(target string, level slog.Level) []string {
	host, port, err := splitAddress(target, g.port)
	var ips []netip.Addr
	if err == nil {
		ips, err = lookup(g.ctx, host)
	}
	if err != nil {
		if !g.gone() {
			g.note(target, err)
			g.cfg.Log.Log(g.ctx, level, "cannot resolve an address to join", "address", target, "error", err)
		}
		return nil
	}
	var list []string
	for _, ip := range ips {
		if a := netip.AddrPortFrom(ip, uint16(port)); a != g.wire.advertise {
			list = append(list, a.String())
		}
	}
	if len(list) == 0 {
		g.note(target, errSelf)
	}
	return list
}

// contest asks others whether this member owns its name, which also introduces it to them. It
// stops if another member has the name.
func (g *Gossip) contest() {
	asked := g.others()
	rand.Shuffle(len(asked), func(i, j int) { asked[i], asked[j] = asked[j], asked[i] })
	asked = asked[:min(askMost, len(asked))]
	if len(asked) == 0 { // perhaps the only other member claims the same name
		for _, target := range slices.Concat(g.cfg.Join, g.cfg.RetryJoin) {
			asked = append(asked, g.resolve(target, slog.LevelDebug)...)
		}
	}
	var v votes
	var heard []string
	for address, answers := range g.answering(asked) {
		if 2*v.here > len(asked) {
			break // the others cannot change the result
		}
		if !answers && len(heard) > 0 {
			continue
		}
		var err error
		elsewhere, here := g.claim.ask(func() { err = g.ask(address) })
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
	if g.gone() {
		return
	}
	if err := g.claim.settle(v, g.cfg.Incarnation, g.cfg.Claim); err != nil {
		g.cfg.Failed(err)
	}
	if !g.claim.open() && g.tags.take(tagNew) {
		g.introduce(heard)
	}
}

// introduce announces that this member's name is accepted. A broadcast reaches nearly all
// members, a direct exchange the rest.
func (g *Gossip) introduce(to []string) {
	if err := g.tags.apply(g.serf); err != nil && !g.gone() {
		g.cfg.Log.Debug("gossip: that the name is confirmed may not have reached the others yet", "error", err)
	}
	for _, address := range to {
		_ = g.ask(address)
	}
}

// Introduce makes this member known to one that does not know it yet. It does not wait.
func (g *Gossip) Introduce(to string) {
	select {
	case g.strangers <- to:
	default: // enough are queued, and they pass it on
	}
}

// meet handles the requests of Introduce.
func (g *Gossip) meet() {
	for {
		select {
		case name := <-g.strangers:
			if info, known := g.Member(name); known && g.claim.lost() == nil {
				_ = g.ask(info.Address)
			}
		case <-g.ctx.Done():
			return
		}
	}
}

// After a restart, a member also asks those that it knew before. So it finds the cluster even
// if the configuration names no member that still exists.
const (
	maxRemembered      = 64
	maxRememberedBytes = 16 << 10
)

// remembered reads the stored addresses of others. Invalid ones are skipped.
func (g *Gossip) remembered() []string {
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

// remember stores the addresses of the others. If all are gone, the last ones are kept.
func (g *Gossip) remember(members []Info) {
	var text bytes.Buffer
	n := 0
	for _, m := range members {
		if m.Name != g.cfg.Name && m.Status == actors.MemberAlive && n < maxRemembered {
			text.WriteString(m.Address + "\n")
			n++
		}
	}
	g.remembering.Lock() // so that it cannot follow forget
	defer g.remembering.Unlock()
	g.mu.Lock()
	left := g.left
	g.mu.Unlock()
	if g.cfg.Remember == "" || n == 0 || left || slices.Equal(strings.Fields(text.String()), g.remembered()) {
		return
	}
	next := g.cfg.Remember + ".next"
	if os.WriteFile(next, text.Bytes(), 0o600) == nil { // this is optional
		_ = os.Rename(next, g.cfg.Remember)
	}
}

// forget deletes the stored addresses, so that a member that left does not return by itself.
func (g *Gossip) forget() {
	g.remembering.Lock()
	defer g.remembering.Unlock()
	_ = os.Remove(g.cfg.Remember)
}

// kin prevents two clusters that each have a state from merging, after a wrong address to join,
// or if every server was told to start a cluster. Their logs look alike to raft, which would
// continue with both as one, although their states differ. It is memberlist's delegate for the
// member list that is exchanged when joining.
type kin struct{ g *Gossip }

const foreign = "is a server of another cluster"

// errForeign is returned when joining another cluster.
var errForeign = errors.New("it belongs to another cluster, and this server has its own with its own state: " +
	"to join it, start with an empty data-dir")

// NotifyMerge implements [memberlist.MergeDelegate]. Members that are gone do not count, nor this one's earlier life: the
// others may list them for a day after a cluster was recovered without them.
func (k kin) NotifyMerge(members []*memberlist.Node) error {
	own := k.g.tags.get(tagCluster)
	for _, m := range members {
		gone := m.State == memberlist.StateDead || m.State == memberlist.StateLeft || m.Name == k.g.cfg.Name
		if of := tagsIn(m.Meta)[tagCluster]; own != "" && of != "" && of != own && !gone {
			return errors.New(m.Name + " " + foreign)
		}
	}
	return nil
}

// ofForeign reports whether a join failed because of kin.
func ofForeign(err error) bool { return strings.Contains(err.Error(), foreign) }

// SetCluster sets the id of the cluster that this server's log belongs to. It will not join
// any other. "" means none.
func (g *Gossip) SetCluster(id string) {
	g.tags.set(tagCluster, id)
	wake(g.retag)
}
