package actors

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/actors/internal/actortest"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// tagSink is a gossip that only notes the tags.
type tagSink struct{ tags map[string]string }

func (s *tagSink) SetTags(tags map[string]string) { s.tags = tags }
func (s *tagSink) Leave()                         {}

func newTestRoster(server bool) *actortest.Env {
	env := newFakeEnv("m1")
	self := Member{
		Name:        "m1",
		Incarnation: 1,
		Status:      placement.MemberAlive,
		Server:      server,
		Tags:        map[string]string{"role": "web"},
	}
	env.Actor = NewRoster(env, &tagSink{}, RosterBoot{Member: self})
	env.Give(Start{})
	env.Taken()
	return env
}

func roster(env *actortest.Env) []Member {
	env.Taken()
	env.Give(RosterWanted{ReplyTo: "asker"})
	return env.Taken()[0].Msg.(RosterRead).Members
}

func TestRosterStarts(t *testing.T) {
	for name, test := range map[string]struct {
		server   bool
		reported []string
		timers   int
	}{
		"a server, which learns of leaders from its log": {
			true, []string{DispatcherName, GatewayName, ExecutorName}, 0,
		},
		"an agent, which has to ask": {false, []string{GatewayName, ExecutorName}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			env, gossip := newFakeEnv("m1"), &tagSink{}
			self := Member{Name: "m1", Incarnation: 1, Server: test.server, Tags: map[string]string{"a": "b"}}
			env.Actor = NewRoster(env, gossip, RosterBoot{Member: self})
			env.Give(Start{})
			var reported []string
			for _, s := range env.Taken() {
				reported = append(reported, s.To.Actor)
			}
			if !slices.Equal(reported, test.reported) || len(env.Armed) != test.timers || gossip.tags["a"] != "b" {
				t.Fatalf("sent %v, %d timers, tags %v", reported, len(env.Armed), gossip.tags)
			}
		})
	}
}

func TestRosterIgnoresStaleUpdates(t *testing.T) {
	alive := func(incarnation uint64) Member {
		return Member{Name: "m2", Incarnation: incarnation, Tags: map[string]string{"a": "b"}}
	}
	with := func(m Member, s placement.MemberStatus) Member { m.Status = s; return m }
	for name, test := range map[string]struct {
		news     []Member
		want     Member
		reported int
	}{
		"a member is new":                     {[]Member{alive(5)}, alive(5), 1},
		"a repeated update is published once": {[]Member{alive(5), alive(5)}, alive(5), 1},
		"it has no tags, which were not known first": {
			[]Member{{Name: "m2", Incarnation: 5}, {Name: "m2", Incarnation: 5, Tags: map[string]string{}}},
			Member{Name: "m2", Incarnation: 5, Tags: map[string]string{}},
			2,
		},
		"an older incarnation changes nothing":         {[]Member{alive(5), with(alive(4), placement.MemberFailed)}, alive(5), 1},
		"a newer one replaces, its failure unreported": {[]Member{alive(5), alive(6)}, alive(6), 2},
		"a newer one after left": {
			[]Member{alive(5), with(alive(5), placement.MemberLeft), alive(6)}, alive(6), 3,
		},
		"suspicion is taken back": {
			[]Member{alive(5), with(alive(5), placement.MemberSuspect), alive(5)}, alive(5), 3,
		},
		"a failure is taken back, for networks heal": {
			[]Member{alive(5), with(alive(5), placement.MemberFailed), alive(5)}, alive(5), 3,
		},
		"nothing follows left within an incarnation": {
			[]Member{alive(5), with(alive(5), placement.MemberLeft), alive(5)}, with(alive(5), placement.MemberLeft), 2,
		},
		"tags that the gossip forgot are remembered": {
			[]Member{alive(5), {Name: "m2", Incarnation: 5, Status: placement.MemberSuspect}}, with(alive(5), placement.MemberSuspect), 2,
		},
		"tags of another incarnation are not": {
			[]Member{alive(5), {Name: "m2", Incarnation: 6}}, Member{Name: "m2", Incarnation: 6}, 2,
		},
		"an agent that is a server after all": {
			[]Member{alive(5), {Name: "m2", Incarnation: 5, Server: true, Tags: map[string]string{"a": "b"}}},
			Member{Name: "m2", Incarnation: 5, Server: true, Tags: map[string]string{"a": "b"}},
			2,
		},
		"tags that were taken away are": {
			[]Member{alive(5), {Name: "m2", Incarnation: 5, Tags: map[string]string{}}},
			Member{Name: "m2", Incarnation: 5, Tags: map[string]string{}},
			2,
		},
	} {
		t.Run(name, func(t *testing.T) {
			env := newTestRoster(false)
			for _, m := range test.news {
				env.Give(MemberChanged{Member: m})
			}
			if reported := len(actortest.SentTo(env.Taken(), "", GatewayName)); reported != test.reported {
				t.Errorf("sent %d times, want %d", reported, test.reported)
			}
			got := roster(env)[1]
			if !sameMember(got, test.want) {
				t.Errorf("knows %+v, want %+v", got, test.want)
			}
		})
	}
	t.Run("of itself a member knows best", func(t *testing.T) {
		env := newTestRoster(false)
		env.Give(MemberChanged{Member: Member{Name: "m1", Incarnation: 9, Status: placement.MemberFailed}})
		if m := roster(env)[0]; m.Status != placement.MemberAlive || m.Incarnation != 1 {
			t.Fatalf("believed %+v", m)
		}
	})
	t.Run("but its tags may be changed", func(t *testing.T) {
		env := newTestRoster(true)
		env.Taken()
		env.Give(MemberChanged{
			Member: Member{
				Name: "m1", Incarnation: 1, Status: placement.MemberFailed, Server: true, Tags: map[string]string{"role": "db"},
			},
		})
		if reported := actortest.SentTo(env.Taken(), "", DispatcherName); len(reported) != 1 {
			t.Errorf("the Dispatcher received %v", reported)
		}
		if m := roster(env)[0]; m.Status != placement.MemberAlive || m.Tags["role"] != "db" {
			t.Errorf("knows %+v", m)
		}
		env.Taken()
		for _, tags := range []map[string]string{nil, {"role": "db"}} { // lost, then reported again
			env.Give(MemberChanged{Member: Member{Name: "m1", Incarnation: 1, Tags: tags}})
		}
		if reported := env.Taken(); len(reported) != 0 {
			t.Errorf("then it sent %v", reported)
		}
	})
}

// TestRosterForgetsTheOrderOfIncarnations: whatever the order in which two rosters hear
// of incarnations, they believe the same one in the end.
func TestRosterForgetsTheOrderOfIncarnations(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		news := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) Member {
			return Member{
				Name:        rapid.SampledFrom([]string{"m2", "m3"}).Draw(t, "name"),
				Incarnation: rapid.Uint64Range(1, 5).Draw(t, "incarnation"),
				Status:      placement.MemberStatus(rapid.IntRange(0, 3).Draw(t, "status")),
				Server:      rapid.Bool().Draw(t, "server"),
			}
		}), 1, 20).Draw(t, "news")
		env, other := newTestRoster(true), newTestRoster(false)
		for _, m := range news {
			env.Give(MemberChanged{Member: m})
		}
		for _, m := range rapid.Permutation(news).Draw(t, "other order") {
			other.Give(MemberChanged{Member: m})
		}
		one, two := map[string]uint64{}, map[string]uint64{}
		for i, m := range roster(env) {
			one[m.Name] = m.Incarnation
			if i > 0 && roster(env)[i-1].Name >= m.Name {
				t.Fatal("the list is not by name")
			}
		}
		for _, m := range roster(other) {
			two[m.Name] = m.Incarnation
		}
		if !maps.Equal(one, two) {
			t.Fatalf("%v and %v", one, two)
		}
	})
}

func TestRosterKnowsTheLeader(t *testing.T) {
	known := func(term uint64, leader string) any { return &orrerypb.LeaderKnown{Term: term, Leader: leader} }
	log := func(term uint64, leader string) any { return store.LeaderChanged{Term: term, Leader: leader} }
	for name, test := range map[string]struct {
		news []any
		want []LeaderHeard
	}{
		"from its log":                  {[]any{log(3, "m2")}, []LeaderHeard{{3, "m2"}}},
		"from another member":           {[]any{known(3, "m2")}, []LeaderHeard{{3, "m2"}}},
		"a duplicate is published once": {[]any{known(3, "m2"), known(3, "m2")}, []LeaderHeard{{3, "m2"}}},
		"an older term changes nothing": {
			[]any{known(3, "m2"), known(2, "m3"), log(1, "m1")}, []LeaderHeard{{3, "m2"}},
		},
		"a newer term replaces": {
			[]any{known(3, "m2"), known(4, "m3")}, []LeaderHeard{{3, "m2"}, {4, "m3"}},
		},
		"its log reports no leader": {
			[]any{log(3, "m2"), log(3, "")}, []LeaderHeard{{3, "m2"}, {3, ""}},
		},
		"its log says it twice":                      {[]any{log(3, "m2"), log(3, "m2")}, []LeaderHeard{{3, "m2"}}},
		"an older leader does not fill a later term": {[]any{log(3, ""), known(2, "m2")}, []LeaderHeard{{3, ""}}},
		"another member cannot clear the leader":     {[]any{known(3, "m2"), known(4, "")}, []LeaderHeard{{3, "m2"}}},
		"a leader is learned within the term": {
			[]any{log(3, ""), known(3, "m2")}, []LeaderHeard{{3, ""}, {3, "m2"}},
		},
		"a leader's announcement corrects the log": {
			[]any{log(3, "m2"), known(3, "m3")}, []LeaderHeard{{3, "m2"}, {3, "m3"}},
		},
		"its log corrects itself": {
			[]any{log(3, "m2"), log(3, "m3")}, []LeaderHeard{{3, "m2"}, {3, "m3"}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			env := newTestRoster(true)
			env.Give(test.news...)
			sent := env.Taken()
			for _, actor := range []string{GatewayName, ExecutorName} {
				var got []LeaderHeard
				for _, m := range actortest.SentTo(sent, "", actor) {
					got = append(got, m.(LeaderHeard))
				}
				if !slices.Equal(got, test.want) {
					t.Errorf("%s heard %v, want %v", actor, got, test.want)
				}
			}
		})
	}
}

// TestAgentsAskServersInRotation while they know no leader that is alive.
func TestAgentsAskServersInRotation(t *testing.T) {
	env := newTestRoster(false)
	env.Pass(askEvery)
	if sent := env.Taken(); len(sent) != 0 {
		t.Fatalf("without a known server it sent: %v", sent)
	}
	for i := range 3 {
		env.Give(MemberChanged{Member: Member{Name: fmt.Sprint("s", i), Incarnation: 1, Server: true}})
	}
	env.Give(MemberChanged{Member: Member{Name: "a1", Incarnation: 1}})
	asked := func(d time.Duration) (names []string) {
		env.Taken()
		env.Pass(d)
		for _, s := range env.Taken() {
			if ask, ok := s.Msg.(*orrerypb.AskLeader); ok && ask.GetMember() == "m1" && s.To.Actor == RosterName {
				names = append(names, s.To.Member)
			}
		}
		return names
	}
	got := asked(3 * askEvery)
	slices.Sort(got)
	if !slices.Equal(got, []string{"s0", "s1", "s2"}) {
		t.Fatalf("asked %v", got)
	}
	env.Give(&orrerypb.LeaderKnown{Term: 1, Leader: "s1"})
	if got := asked(5 * askEvery); len(got) != 0 {
		t.Fatalf("asked %v, and knows the leader", got)
	}
	env.Give(MemberChanged{Member: Member{Name: "s1", Incarnation: 1, Server: true, Status: placement.MemberFailed}})
	got = asked(4 * askEvery)
	slices.Sort(got)
	if !slices.Equal(got, []string{"s0", "s0", "s2", "s2"}) {
		t.Fatalf("with the leader failed it asked %v", got)
	}
	env.Give(MemberChanged{Member: Member{Name: "s0", Incarnation: 1, Server: true, Status: placement.MemberFailed}})
	env.Give(MemberChanged{Member: Member{Name: "s2", Incarnation: 1, Server: true, Status: placement.MemberLeft}})
	got = asked(2 * askEvery)
	slices.Sort(got)
	if !slices.Equal(got, []string{"s0", "s1"}) {
		t.Fatalf("with none alive it asked %v", got)
	}
}

// The member's name determines which server it asks first.
func TestNotAllAgentsAskTheSameServerFirst(t *testing.T) {
	first := map[string]bool{}
	for i := range 10 {
		env := newFakeEnv(fmt.Sprint("a", i))
		env.Actor = NewRoster(env, &tagSink{}, RosterBoot{Member: Member{Name: env.Name, Incarnation: 1}})
		env.Give(Start{})
		for _, server := range []string{"s1", "s2", "s3"} {
			env.Give(MemberChanged{Member: Member{Name: server, Incarnation: 1, Server: true}})
		}
		env.Taken()
		env.Pass(askEvery)
		first[env.Taken()[0].To.Member] = true
	}
	if len(first) != 3 {
		t.Fatalf("ten agents asked %v first", first)
	}
}

// Other servers forward the question, once per term.
func TestOnlyTheLeaderAnswersAskLeader(t *testing.T) {
	ask := func(term uint64) *orrerypb.AskLeader { return &orrerypb.AskLeader{Term: term, Member: "a1"} }
	for name, test := range map[string]struct {
		heard store.LeaderChanged
		asked *orrerypb.AskLeader
		to    string
		want  proto.Message // nil: nothing is said
	}{
		"a server without a leader is silent": {store.LeaderChanged{Term: 3}, ask(0), "", nil},
		"the leader says so": {
			store.LeaderChanged{Term: 3, Leader: "m1"}, ask(0), "a1", &orrerypb.LeaderKnown{Term: 3, Leader: "m1"},
		},
		"also when another passed it on": {
			store.LeaderChanged{Term: 3, Leader: "m1"}, ask(3), "a1", &orrerypb.LeaderKnown{Term: 3, Leader: "m1"},
		},
		"a follower passes it on": {store.LeaderChanged{Term: 3, Leader: "m2"}, ask(2), "m2", ask(3)},
		"but not in a circle":     {store.LeaderChanged{Term: 3, Leader: "m2"}, ask(3), "", nil},
	} {
		t.Run(name, func(t *testing.T) {
			env := newTestRoster(true)
			env.Give(test.heard)
			env.Taken()
			env.Give(test.asked)
			sent := env.Taken()
			if test.want == nil && len(sent) == 0 {
				return
			}
			if len(sent) != 1 || sent[0].To != (Address{Member: test.to, Actor: RosterName}) ||
				!proto.Equal(sent[0].Msg.(proto.Message), test.want) {
				t.Errorf("said %v, want %v to %s", sent, test.want, test.to)
			}
		})
	}
}

func TestRosterRemembersThePreviousLeader(t *testing.T) {
	env := newFakeEnv("m1")
	env.Actor = NewRoster(env, &tagSink{}, RosterBoot{Member: Member{Name: env.Name, Incarnation: 1, Server: true}})
	led := func() string {
		env.Taken()
		env.Give(RosterWanted{ReplyTo: DispatcherName})
		return actortest.OfType[RosterRead](env.Taken())[0].Led
	}
	if got := led(); got != "" {
		t.Errorf("before any leader: %q", got)
	}
	for _, heard := range []store.LeaderChanged{{Term: 1, Leader: "m2"}, {Term: 2}, {Term: 2, Leader: "m1"}} {
		env.Give(heard)
		if got := led(); got != "m2" {
			t.Errorf("after %v: %q, want m2", heard, got)
		}
	}
}

func TestAServerKeepsTheTagsThatGossipLoses(t *testing.T) {
	env := newTestRoster(true)
	env.Give(MemberChanged{Member: Member{
		Name: "m2", Incarnation: 1, Server: true, Tags: map[string]string{"role": "web"},
	}})
	for i, name := range []string{"m1", "m2"} {
		env.Give(MemberChanged{Member: Member{Name: name, Incarnation: 1, Tags: map[string]string{"server": "true"}}})
		if m := roster(env)[i]; !m.Server || m.Tags["role"] != "web" {
			t.Errorf("%s has become %+v", name, m)
		}
	}
}

func TestARouteIsCheckedInBothDirections(t *testing.T) {
	next := actortest.Message{
		To:  Address{Member: "s2", Actor: RosterName},
		Msg: &orrerypb.CheckRoute{Leader: "s1", Server: "s2", Worker: "w1"},
	}
	for _, want := range []Address{
		{Member: "w1", Actor: RosterName}, {Member: "s2", Actor: RosterName}, {Member: "s1", Actor: DispatcherName},
	} {
		env := newFakeEnv(next.To.Member)
		env.Actor = NewRoster(env, &tagSink{}, RosterBoot{Member: Member{Name: env.Name}})
		env.Give(next.Msg)
		next = env.Taken()[0]
		if next.To != want {
			t.Fatalf("%s passed it to %v, want %v", env.Name, next.To, want)
		}
	}
}
