package blackbox

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/sim/promise"
)

// cluster is the outside view of a cluster over time: which members work, which links are up, and which slots are free.
type cluster struct {
	fresh     time.Duration    // how long an unreachable member may still be chosen
	works     spans            // a majority of the servers is connected, and has had the time to settle
	timeless  spans            // most clocks are wrong; see wrongClocks
	lossy     spans            // the network loses frames
	reachable map[string]spans // by member: it works, and reaches every possible leader
	narrowed  map[string]spans // by member: only its small frames do, such as heartbeats
	limping   map[string]spans // by member: it is slow, or its disk or link is bad, and it may still be given work
	full      map[string]spans // by member: processes take all its slots
	available map[string]spans // by member: it has been there for a while, and has a free slot
}

const (
	// settle is the time for an election, and for members to find each other again, after something changed
	// among the servers, or for a member.
	settle = 10 * time.Second

	// stuck is how long a leader may reach the others with its heartbeats, and with no entries.
	stuck = 15 * time.Second

	// spare is how long a slot must have been free to count. Until then, other work may be on its way to it.
	spare = 2 * time.Second
)

func watch(h *promise.History, heartbeat time.Duration) *cluster {
	c := &cluster{reachable: map[string]spans{}, narrowed: map[string]spans{}, limping: map[string]spans{}, full: map[string]spans{}, available: map[string]spans{}}
	c.fresh = 4*max(heartbeat, time.Second) + time.Second
	changes := changesOf(h)
	since, among := time.Duration(0), "" // the last change among the servers
	before, ledBefore := &conditions{}, []string(nil)
	for i, at := range changes[:len(changes)-1] {
		until, now := changes[i+1], conditionsAt(h, at)
		if now.among != among {
			if since = at; strings.HasPrefix(among, wrongTime) {
				since += settle // it also has to find the time
			}
			among = now.among
		}
		if now.timeless {
			c.timeless = append(c.timeless, span{at, until})
		}
		if now.loss > 0 {
			c.lossy = append(c.lossy, span{at, until})
		}
		leaders := now.leaders()
		if len(leaders) > 0 {
			c.works = append(c.works, span{max(at, since+settle), until})
		}
		small := now.forSmallFrames() // a leader behind narrow links stays while its entries are small
		staying := small.leaders()
		for _, m := range h.Members {
			switch {
			case len(leaders) == 0 || now.broken[m.Name] || !small.reaches(m.Name, staying):
			case now.reaches(m.Name, leaders):
				c.reachable[m.Name] = append(c.reachable[m.Name], span{at, until})
			default:
				c.narrowed[m.Name] = append(c.narrowed[m.Name], span{at, until})
			}
			if now.limping[m.Name] && now.reaches(m.Name, leaders) {
				c.limping[m.Name] = append(c.limping[m.Name], span{at, until})
			}
			if slices.ContainsFunc(ledBefore, func(l string) bool { return !before.apart(m.Name, l) && now.apart(m.Name, l) }) {
				c.limping[m.Name] = append(c.limping[m.Name], span{at - 1, at}) // that server may be the leader
			}
		}
		before, ledBefore = now, leaders
	}
	c.works = join(c.works).without(stuckLeaders(h))
	for _, m := range h.Members {
		c.reachable[m.Name], c.limping[m.Name] = join(c.reachable[m.Name]), join(append(c.limping[m.Name], c.narrowed[m.Name]...))
		c.full[m.Name] = full(h, m)
		c.available[m.Name] = c.reachable[m.Name].after(settle).without(c.full[m.Name])
	}
	return c
}

// stuckLeaders returns when a leader behind narrow links was stuck, and was replaced. It may work until any time before
// that, as long as its entries are small.
func stuckLeaders(h *promise.History) spans {
	var all []span
	for _, l := range h.Leaders {
		if l.To < 0 {
			continue
		}
		if now := conditionsAt(h, l.To); !slices.Contains(now.leaders(), l.Member) && slices.Contains(now.forSmallFrames().leaders(), l.Member) {
			all = append(all, span{l.To - stuck, l.To + settle})
		}
	}
	return join(all)
}

// changesOf lists the times at which a fault began or ended, from 0 to forever.
func changesOf(h *promise.History) []time.Duration {
	_, misled := h.Misled()
	times := []time.Duration{0, h.Healed, misled, forever}
	for _, f := range h.Faults {
		times = append(times, f.From, f.From+1, f.From+stuck, max(f.To, 0))
	}
	for _, c := range h.Clocks {
		times = append(times, c.At)
	}
	for _, c := range h.Crashes {
		times = append(times, c.At)
	}
	slices.Sort(times)
	return slices.Compact(times)
}

// conditions are those of the cluster at one time.
type conditions struct {
	servers  []string
	broken   map[string]bool  // members that do not work, or badly
	limping  map[string]bool  // those that work badly
	cuts     []*promise.Fault // links that are cut
	timeless bool             // most clocks are wrong; see wrongClocks
	loss     uint32           // the share of frames that the network loses, in millionths: faults add up
	delay    time.Duration    // the longest delay that faults add to a frame
	rough    bool             // too much is wrong to expect progress
	among    string           // names all faults that matter among the servers
	healed   []string         // members that no fault affects any more
}

const wrongTime = "time "

func conditionsAt(h *promise.History, at time.Duration) *conditions {
	now := &conditions{broken: map[string]bool{}, limping: map[string]bool{}, timeless: wrongClocks(h, at)}
	if now.timeless {
		now.rough, now.among = true, wrongTime
	}
	if at >= h.Healed && h.Healed > 0 {
		now.healed = h.Core
	}
	for _, m := range h.Members {
		if m.Server {
			now.servers = append(now.servers, m.Name)
		}
	}
	for i := range h.Faults {
		if f := &h.Faults[i]; at >= f.From && (f.To < 0 || at < max(f.To, f.From+1)) {
			if f.Verb == "tear" && !torn(h, f, at) {
				continue
			}
			if f.Verb == "disk-rot" {
				f = rotten(h, f, at)
			}
			now.apply(i, f, at)
		}
	}
	return now
}

// torn reports whether a tear has cut the power yet. It waits for the member's next write, which may never come.
func torn(h *promise.History, tear *promise.Fault, at time.Duration) bool {
	return slices.ContainsFunc(h.Crashes, func(c promise.Crash) bool {
		return c.PowerLost && slices.Contains(tear.Members, c.Member) && tear.From <= c.At && c.At <= at
	})
}

// rotten returns what a rotting disk amounts to at a time. A running agent does not read its disk, but one that has
// stopped meanwhile cannot start, as after a crash.
func rotten(h *promise.History, rot *promise.Fault, at time.Duration) *promise.Fault {
	down := slices.DeleteFunc(slices.Clone(rot.Members), func(m string) bool {
		return !slices.ContainsFunc(h.Faults, func(f promise.Fault) bool {
			return f.Restarts() && slices.Contains(f.Members, m) && f.From <= at && (f.To < 0 || f.To >= rot.From)
		})
	})
	if len(down) == 0 {
		return rot
	}
	return &promise.Fault{Verb: "crash", Members: down}
}

func (c *conditions) apply(i int, f *promise.Fault, at time.Duration) {
	hits := func(side []string) bool {
		return slices.ContainsFunc(side, func(m string) bool { return slices.Contains(c.servers, m) && !slices.Contains(c.healed, m) })
	}
	matters := hits(f.Members)
	switch f.Verb {
	case "namesake", "disk-rot", "skew", "jump", "drift": // a running member does not notice; for clocks see wrongClocks
		return
	case "drop", "duplicate", "corrupt", "delay":
		if f.Verb == "drop" || f.Verb == "corrupt" {
			c.loss += f.Chance
		}
		c.delay += f.Amount
		c.rough = c.rough || max(f.Chance, c.loss) > mildChance || c.delay > mildDelay
		matters = true
	case "partition", "clog", "narrow":
		c.cuts = append(c.cuts, f)
		matters = hits(f.Others) && matters
		c.rough = c.rough || matters && f.Verb == "narrow" && at < f.From+stuck
	case "transfer-leader":
		matters = true
	case "slow", "disk-slow", "disk-full", "disk-error":
		c.rough = c.rough || matters // it may be the leader
		for _, m := range f.Members {
			c.limping[m] = true
		}
		fallthrough
	default:
		for _, m := range f.Members {
			c.broken[m] = c.broken[m] || !slices.Contains(c.healed, m)
		}
	}
	if matters {
		c.among += fmt.Sprint(i, " ")
	}
}

// A network with less noise than this is a normal one.
const (
	mildChance = 50_000 // millionths of the frames
	mildDelay  = 100 * time.Millisecond
)

// apart reports whether two members cannot talk to each other, in one direction at least.
func (c *conditions) apart(a, b string) bool {
	if slices.Contains(c.healed, a) && slices.Contains(c.healed, b) {
		return false
	}
	return slices.ContainsFunc(c.cuts, func(f *promise.Fault) bool {
		return slices.Contains(f.Members, a) && slices.Contains(f.Members, b) && slices.Contains(f.Others, a) != slices.Contains(f.Others, b)
	})
}

// reaches reports whether a member can talk to each of the others.
func (c *conditions) reaches(member string, others []string) bool {
	return !slices.ContainsFunc(others, func(o string) bool { return c.apart(member, o) })
}

// forSmallFrames returns the conditions without narrow links.
func (c conditions) forSmallFrames() *conditions {
	c.cuts = slices.DeleteFunc(slices.Clone(c.cuts), func(f *promise.Fault) bool { return f.Verb == "narrow" })
	return &c
}

// leaders returns the servers that can talk to a majority, so that they may lead. There are none unless a
// majority works and is connected among itself.
func (c *conditions) leaders() (able []string) {
	majority := len(c.servers)/2 + 1
	if c.rough || !c.connected(nil, c.servers, majority) {
		return nil
	}
	for _, s := range c.servers {
		reached := 0
		for _, o := range c.servers {
			if !c.broken[o] && !c.apart(s, o) {
				reached++
			}
		}
		if !c.broken[s] && reached >= majority {
			able = append(able, s)
		}
	}
	return able
}

// connected reports whether some and n others can all talk to each other.
func (c *conditions) connected(some, others []string, n int) bool {
	if n == 0 {
		return true
	}
	for i, s := range others {
		joins := !c.broken[s] && !slices.ContainsFunc(some, func(o string) bool { return c.apart(s, o) })
		if joins && c.connected(append(slices.Clone(some), s), others[i+1:], n-1) {
			return true
		}
	}
	return false
}

// mildOffset is how far a clock may be off and still count as correct.
const mildOffset = time.Second

// wrongClocks reports whether most servers, or most members, have a wrong clock, so that the time is unknown.
// Half of the members are enough if one was wrong before the first leader: a new cluster has nothing to break a tie.
func wrongClocks(h *promise.History, at time.Duration) bool {
	servers, members := 0, 0 // those with a wrong clock, less those with a correct one
	fromTheStart := false
	for _, m := range h.Members {
		off := false
		for _, c := range h.Clocks {
			if c.Member == m.Name && c.At <= at {
				off = c.Offset.Abs() > mildOffset || c.PPM > 1000 || c.PPM < -1000
				fromTheStart = fromTheStart || off && len(h.Leaders) > 0 && c.At <= h.Leaders[0].From+spare
			}
		}
		vote := -1
		if off {
			vote = 1
		}
		if members += vote; m.Server {
			servers += vote
		}
	}
	from, to := h.Misled()
	return servers > 0 || members > 0 || members == 0 && fromTheStart || from <= at && at < to
}

// full returns when all slots of a member are taken by processes that really run there, or were until just now.
func full(h *promise.History, m promise.Member) spans {
	if m.Slots == 0 {
		return nil
	}
	var ran []span
	for _, p := range h.Processes {
		if p.Member == m.Name {
			if p.Ended < 0 {
				p.Ended = forever - spare
			}
			ran = append(ran, span{p.Started, p.Ended + spare})
		}
	}
	return overlapping(ran, m.Slots)
}

// free returns when at least n of some members had room, while the cluster worked. Each may lack resources at times.
func (c *cluster) free(members []string, n int, lacking map[string]spans) spans {
	var room []span
	for _, m := range members {
		room = append(room, c.available[m].without(lacking[m])...)
	}
	return overlapping(room, n).within(c.works)
}

// absence returns the longest absence of a member that began in a period; 0 if there was none.
func (c *cluster) absence(members []string, from, to time.Duration) (longest time.Duration) {
	for _, m := range members {
		for _, away := range always.without(c.reachable[m]) {
			began := func(at time.Duration) bool { return from <= at && at <= to && away.from <= at && at < away.to }
			if began(away.from) || slices.ContainsFunc(c.limping[m], func(s span) bool { return began(s.to) }) {
				longest = max(longest, away.to-away.from)
			}
		}
	}
	return longest
}
