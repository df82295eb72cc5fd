package scenario

import (
	"slices"
	"strings"
	"time"
)

// Remote makes a worker a remote worker: it is outside gossip, and dials the servers once its token has admitted it.
// Each [Tag] of that member is then one that it claims itself.
type Remote struct {
	Member string
	Tags   []Place // of its token; at least one
	Scope  string  // of its token; "": it takes jobs of any scope
	Line   int

	ForgetAfter time.Duration // of its token; 0: never
	Ephemeral   bool          // it gives up its key when its agent stops
}

// MayBeReleased reports whether the worker may be forgotten or give up its key.
func (r Remote) MayBeReleased() bool { return r.ForgetAfter > 0 || r.Ephemeral }

// RemoteOf returns what makes a member a remote worker. ok is false for other members.
func (s *Scenario) RemoteOf(member string) (r Remote, ok bool) {
	if i := slices.IndexFunc(s.Remotes, func(r Remote) bool { return r.Member == member }); i >= 0 {
		return s.Remotes[i], true
	}
	return Remote{}, false
}

// Gossiping returns the names of the members that are no remote workers, servers first.
func (s *Scenario) Gossiping() []string {
	return slices.DeleteFunc(s.Members.Names(), func(name string) bool { _, remote := s.RemoteOf(name); return remote })
}

// Topic is what a remote worker can lie about.
type Topic string

// The topics of lies.
const (
	AboutResults  Topic = "results"  // it reports the ends of others' attempts
	AboutAttempts Topic = "attempts" // it claims to hold, to have started or to refuse them
	AboutNames    Topic = "names"    // it speaks under the names of others
	AboutClocks   Topic = "clocks"   // its heartbeats have a wrong time
	AboutRole     Topic = "role"     // they say that it is a server
	AboutTags     Topic = "tags"     // it claims other values for the tags of its token
	AboutBookings Topic = "bookings" // it books jobs whose triggers it was not given
	AboutRequests Topic = "requests" // it reads and writes as a client
	AboutMessages Topic = "messages" // it sends what only servers may send
)

var topics = vocabulary[Topic]{
	kind: "topic",
	words: []Topic{
		AboutResults, AboutAttempts, AboutNames, AboutClocks, AboutRole,
		AboutTags, AboutBookings, AboutRequests, AboutMessages,
	},
}

// Topics returns all topics of lies.
func Topics() []Topic { return slices.Clone(topics.words) }

// HitsRemotes reports whether v hits only remote workers.
func HitsRemotes(v Verb) bool { return kindOf(v).remote }

var remoteOptions = []option[Remote]{
	places("tags", (*line).tagPair, func(r *Remote) *[]Place { return &r.Tags }),
	plain("scope", "a scope", func(r *Remote) *string { return &r.Scope }),
	duration("forget-after", func(r *Remote) *time.Duration { return &r.ForgetAfter }),
	bare("ephemeral", func(r *Remote) *bool { return &r.Ephemeral }),
}

func (p *parser) remote(l *line) {
	members, r := unique(l, list(l, l.member)), Remote{Line: l.no}
	readOptions(l, "a remote worker", remoteOptions, &r)
	if l.ok() && len(r.Tags) == 0 {
		l.failf("the tags of the token are missing, such as: remote %s tags site=berlin", strings.Join(members, ", "))
	}
	for _, r.Member = range members {
		p.s.Remotes = append(p.s.Remotes, r)
	}
}

// remotes checks that each remote worker is a worker, with one token, whose scope exists from the start.
func (c *checker) remotes() {
	lines := map[string]int{}
	for _, r := range c.s.Remotes {
		c.member(r.Line, r.Member)
		switch before, twice := lines[r.Member]; {
		case c.full():
		case twice:
			c.failf(r.Line, "%s is already remote on line %d", r.Member, before)
		case memberNumber(r.Member) <= c.s.Members.Servers:
			c.failf(r.Line, "%s is a server; only workers can be remote", r.Member)
		case r.MayBeReleased() && c.s.UsesRestores():
			c.failf(r.Line, "forget-after and ephemeral do not work with snapshots; use separate scenarios")
		case r.Scope != "" &&
			!slices.ContainsFunc(c.s.Definitions, func(d Definition) bool {
				return d.Kind == KindScope && d.Name == r.Scope
			}):
			c.failf(r.Line, "there is no scope %s; define it on a line that begins with scope", quote(r.Scope))
		}
		lines[r.Member] = r.Line
	}
}

// remoteFault fails if a fault needs remote workers and can find none.
func (c *checker) remoteFault(f Fault) {
	needs := HitsRemotes(f.Verb) || slices.ContainsFunc(f.Among, HitsRemotes) ||
		slices.Contains(f.Targets, ARemote) || slices.Contains(f.Others, ARemote)
	if needs && len(c.s.Remotes) == 0 {
		c.failf(f.Line, "there is no remote worker; add a line such as: remote m4 tags site=berlin")
		return
	}
	if (f.does(Clone) || f.does(Drain)) && c.s.UsesRestores() {
		c.failf(f.Line, "clone and drain do not work with snapshots; use separate scenarios")
	}
	if !HitsRemotes(f.Verb) {
		return
	}
	for _, t := range f.Targets {
		_, remote := c.s.RemoteOf(string(t))
		if !remote && !t.Aimed() && !slices.Contains([]Target{ARemote, AnAgent, Any, All, It}, t) {
			c.failf(f.Line, "%s hits only remote workers, not %s; name one, or write: %[1]s remote", f.Verb, t)
		}
	}
}
