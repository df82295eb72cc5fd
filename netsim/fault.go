package netsim

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// Any, as an end of a fault's [Link], matches every endpoint except the other end, including endpoints that
// come up later.
const Any = "*"

// Link is one direction between two endpoints.
type Link struct{ From, To string }

// Everywhere is every link.
var Everywhere = Link{Any, Any}

// Across returns the links from one set of endpoints to another, in one direction.
func Across(from, to []string) []Link {
	links := make([]Link, 0, len(from)*len(to))
	for _, a := range from {
		for _, b := range to {
			if a != b {
				links = append(links, Link{a, b})
			}
		}
	}
	return links
}

// Among returns the links between the endpoints of one set, in both directions.
func Among(names ...string) []Link { return Across(names, names) }

// Noise is a random fault. Drop, Duplicate and Corrupt are in parts per million. Several noises on one link
// add up.
type Noise struct {
	Drop      uint32 // frames lost
	Duplicate uint32 // frames that arrive twice
	Corrupt   uint32 // copies with a flipped bit
	Delay     Range  // added to the latency of each copy
}

func (a Noise) plus(b Noise) Noise {
	return Noise{
		a.Drop + b.Drop,
		a.Duplicate + b.Duplicate,
		a.Corrupt + b.Corrupt,
		Range{a.Delay.Lo + b.Delay.Lo, a.Delay.Hi + b.Delay.Hi},
	}
}

func (a Noise) minus(b Noise) Noise {
	return Noise{
		a.Drop - b.Drop,
		a.Duplicate - b.Duplicate,
		a.Corrupt - b.Corrupt,
		Range{a.Delay.Lo - b.Delay.Lo, a.Delay.Hi - b.Delay.Hi},
	}
}

// fault affects a set of links. Faults have names, so that overlapping ones can end independently.
type fault struct {
	name      string
	cut       bool
	clog      bool
	thin      bool
	noise     Noise
	links     []pair // existing links, without duplicates
	wildcards []Link // links with Any, which also match new endpoints
}

// Cut drops every frame that is sent or would arrive on the links, until [Net.EndFault] is called with name. It
// panics if the name is in use.
func (n *Net) Cut(name string, links ...Link) { n.begin(&fault{name: name, cut: true}, links) }

// Partition cuts all links between different sides in both directions, until [Net.EndFault] is called with name.
// Endpoints on no side are not affected.
func (n *Net) Partition(name string, sides ...[]string) {
	var links []Link
	for i, a := range sides {
		for j, b := range sides {
			if i != j {
				links = append(links, Across(a, b)...)
			}
		}
	}
	n.Cut(name, links...)
}

// Clog holds every frame that would arrive on the links, until [Net.EndFault] is called with name and returns them.
// It panics if the name is in use.
func (n *Net) Clog(name string, links ...Link) { n.begin(&fault{name: name, clog: true}, links) }

// MaxThin is the size in bytes of the largest frame that passes a narrowed link: a typical tunnel MTU.
const MaxThin = 1400

// Narrow drops every frame larger than [MaxThin] that is sent on the links, like an MTU black hole, until
// [Net.EndFault] is called with name. It panics if the name is in use.
func (n *Net) Narrow(name string, links ...Link) { n.begin(&fault{name: name, thin: true}, links) }

// Disturb adds noise to the links until [Net.EndFault] is called with name. It panics if the name is in use or noise
// is invalid.
func (n *Net) Disturb(name string, noise Noise, links ...Link) {
	noise.Delay.check("delay")
	if max(noise.Drop, noise.Duplicate, noise.Corrupt) > Million {
		panic(fmt.Sprintf("netsim: invalid noise %+v: want probabilities of at most %d", noise, Million))
	}
	n.begin(&fault{name: name, noise: noise}, links)
}

// EndFault ends the fault called name, of any kind, and appends to dst the frames that are no longer held, due now.
// It is a no-op if there is no such fault, because it may have been healed already.
func (n *Net) EndFault(dst []Delivery, now time.Duration, name string) []Delivery {
	i := slices.IndexFunc(n.faults, func(f *fault) bool { return f.name == name })
	if i < 0 {
		return dst
	}
	f := n.faults[i]
	n.faults = slices.Delete(n.faults, i, i+1)
	for _, on := range f.links {
		dst = n.lift(dst, now, f, on)
	}
	return dst
}

// Heal removes every fault from the links, and returns held frames like [Net.EndFault]. The faults remain on other
// links, keep their names until they are ended, and still apply to new endpoints if they are on [Any].
func (n *Net) Heal(dst []Delivery, now time.Duration, links ...Link) []Delivery {
	healed, _ := n.resolve(links)
	for _, f := range n.faults {
		f.links = slices.DeleteFunc(f.links, func(on pair) bool {
			_, found := slices.BinarySearchFunc(healed, on, comparePairs)
			if found {
				dst = n.lift(dst, now, f, on)
			}
			return found
		})
	}
	return dst
}

// HealAll ends all faults. Endpoints that are down stay down.
func (n *Net) HealAll(dst []Delivery, now time.Duration) []Delivery {
	for len(n.faults) > 0 {
		dst = n.EndFault(dst, now, n.faults[0].name)
	}
	return dst
}

// Faults returns the names of the current faults, oldest first.
func (n *Net) Faults() []string {
	names := make([]string, len(n.faults))
	for i, f := range n.faults {
		names[i] = f.name
	}
	return names
}

// Held returns the number of frames held by clogs.
func (n *Net) Held() int { return n.held }

// Connected reports whether both endpoints are up and no cut separates them in this direction.
func (n *Net) Connected(from, to string) bool {
	return n.IsUp(from) && n.IsUp(to) && n.link(pair{n.index[from], n.index[to]}).cuts == 0
}

// Narrowed reports whether [Net.Narrow] applies to the link between two endpoints.
func (n *Net) Narrowed(from, to string) bool {
	i, knownFrom := n.index[from]
	j, knownTo := n.index[to]
	return knownFrom && knownTo && n.link(pair{i, j}).thins > 0
}

func (n *Net) begin(f *fault, links []Link) {
	if slices.Contains(n.Faults(), f.name) {
		panic(fmt.Sprintf("netsim: fault %q is already active: end it first or use another name", f.name))
	}
	f.links, f.wildcards = n.resolve(links)
	for _, on := range f.links {
		n.apply(f, on)
	}
	n.faults = append(n.faults, f)
}

// apply applies f to one link; lift removes it.
func (n *Net) apply(f *fault, on pair) {
	l := n.link(on)
	if f.cut {
		l.cuts++
	}
	if f.clog {
		l.clogs++
	}
	if f.thin {
		l.thins++
	}
	l.noise = l.noise.plus(f.noise)
}

func (n *Net) lift(dst []Delivery, now time.Duration, f *fault, on pair) []Delivery {
	l := n.link(on)
	if f.cut {
		l.cuts--
	}
	if f.clog {
		l.clogs--
	}
	if f.thin {
		l.thins--
	}
	l.noise = l.noise.minus(f.noise)
	if l.clogs == 0 {
		n.held -= len(l.held)
		dst = l.release(dst, now)
	}
	return dst
}

// resolve returns the existing links, sorted and without duplicates, and the links with Any.
func (n *Net) resolve(links []Link) (known []pair, wildcards []Link) {
	for _, l := range links { // first pass: naming an endpoint may add it, and a wildcard must match it
		for _, name := range [...]string{l.From, l.To} {
			if name != Any {
				n.intern(name)
			}
		}
	}
	for _, l := range links {
		if l.From == Any || l.To == Any {
			wildcards = append(wildcards, l)
		}
		for _, i := range n.matching(l.From) {
			for _, j := range n.matching(l.To) {
				if i != j || (l.From == l.To && l.From != Any) {
					known = append(known, pair{i, j})
				}
			}
		}
	}
	slices.SortFunc(known, comparePairs)
	return slices.Compact(known), wildcards
}

// matching returns the endpoints that match name.
func (n *Net) matching(name string) []int32 {
	if name != Any {
		return []int32{n.index[name]}
	}
	all := make([]int32, len(n.ends))
	for i := range all {
		all[i] = int32(i)
	}
	return all
}

// extend applies a fault on Any to the links of a new endpoint.
func (n *Net) extend(f *fault, added int32) {
	all, _ := n.resolve(f.wildcards)
	for _, on := range all {
		if on.from == added || on.to == added {
			n.apply(f, on)
			f.links = append(f.links, on)
		}
	}
}

func comparePairs(a, b pair) int {
	return cmp.Or(cmp.Compare(a.from, b.from), cmp.Compare(a.to, b.to))
}
