package gossip

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"testing"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/message"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

// of returns serf's record of an incarnation of a member.
func of(incarnation uint64, status serf.MemberStatus, tags ...string) serf.Member {
	m := serf.Member{
		Name: "m", Addr: net.IPv4(127, 0, 0, 1), Port: uint16(incarnation), Status: status,
		Tags: map[string]string{tagIncarnation: strconv.FormatUint(incarnation, 36)},
	}
	for _, tag := range tags {
		m.Tags[tag] = "1"
	}
	return m
}

// However late serf's updates are, no incarnation is reported after a later one, or after it has left.
func TestStaleUpdatesAreIgnored(t *testing.T) {
	alive, failed := of(1, serf.StatusAlive), of(1, serf.StatusFailed)
	left, removed := of(1, serf.StatusLeft, tagLeft), of(1, serf.StatusLeft)
	next, unconfirmed := of(2, serf.StatusAlive), of(2, serf.StatusAlive, tagNew)
	for name, test := range map[string]struct {
		said []serf.Member
		want []string // "1 alive", as reported to the Roster
		log  []string // for people
	}{
		"it comes, fails and is back": {
			[]serf.Member{alive, failed, alive}, []string{"1 alive", "1 failed", "1 alive"},
			[]string{"member joined", "member failed", "member is back"},
		},
		"it is about to leave": {
			[]serf.Member{alive, of(1, serf.StatusLeaving), left}, []string{"1 alive", "1 left"},
			[]string{"member joined", "member left"},
		},
		"alive, reported after it has left": {
			[]serf.Member{alive, left, alive}, []string{"1 alive", "1 left"},
			[]string{"member joined", "member left"},
		},
		"it failed, heard after it has left": {
			[]serf.Member{alive, left, failed, alive}, []string{"1 alive", "1 left"},
			[]string{"member joined", "member left"},
		},
		"it comes back after it has left": {
			[]serf.Member{left, next}, []string{"1 left", "2 alive"},
			[]string{"member left", "member restarted"},
		},
		"an old incarnation, reported after the new one": {
			[]serf.Member{next, alive, failed, left}, []string{"2 alive"},
			[]string{"member joined"},
		},
		"its next incarnation is not confirmed": {
			[]serf.Member{alive, unconfirmed, next}, []string{"1 alive", "2 alive"},
			[]string{"member joined", "member restarted"},
		},
		"its next incarnation fails before it is": {
			[]serf.Member{alive, of(2, serf.StatusFailed, tagNew), unconfirmed}, []string{"1 alive", "1 failed"},
			[]string{"member joined", "member failed"},
		},
		"its next incarnation leaves before it is": {
			[]serf.Member{alive, of(2, serf.StatusLeft, tagNew, tagLeft)}, []string{"1 alive", "2 left"},
			[]string{"member joined", "member left"},
		},
		"it is not confirmed yet": {
			[]serf.Member{unconfirmed, next}, []string{"2 alive"},
			[]string{"member joined"},
		},
		"others say that it left": {
			[]serf.Member{alive, removed}, []string{"1 alive", "1 failed", "forgotten"},
			[]string{"member joined", "member forgotten"},
		},
		"others say so after it failed": {
			[]serf.Member{alive, failed, removed, next}, []string{"1 alive", "1 failed", "forgotten", "2 alive"},
			[]string{"member joined", "member failed", "member forgotten", "member joined"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			var reported []string
			var lines bytes.Buffer
			changed := 0
			words := map[placement.MemberStatus]string{
				placement.MemberAlive:  "alive",
				placement.MemberFailed: "failed",
				placement.MemberLeft:   "left",
			}
			g := &Gossip{
				ctx: context.Background(), members: map[string]Info{}, rejoin: make(chan struct{}, 1),
				cfg: Config{
					Name: "self", Changed: func() { changed++ }, Log: slog.New(slog.NewJSONHandler(&lines, nil)),
					Deliver: func(_ string, msg any) {
						if _, forgotten := msg.(message.MemberForgotten); forgotten {
							reported = append(reported, "forgotten")
							return
						}
						m := msg.(actors.MemberChanged).Member
						reported = append(reported, fmt.Sprint(m.Incarnation, " ", words[m.Status]))
					},
				},
			}
			for _, m := range test.said {
				g.adopt([]serf.Member{m})
				if answers := m.Status == serf.StatusAlive || m.Status == serf.StatusLeaving; answers == g.alone() {
					t.Errorf("%+v answers, and yet it is alone: %t", m, answers)
				}
				g.report()
				g.report() // nothing is reported twice
			}
			if !slices.Equal(reported, test.want) {
				t.Errorf("reported %q, want %q", reported, test.want)
			}
			var logged []string
			for log := json.NewDecoder(&lines); log.More(); {
				var line struct{ Msg string }
				if err := log.Decode(&line); err != nil {
					t.Fatal(err)
				}
				logged = append(logged, line.Msg)
			}
			if !slices.Equal(logged, test.log) || changed != len(test.log) {
				t.Errorf("the log says %q, want %q; %d changes were reported", logged, test.log, changed)
			}
		})
	}
}

// Two bootstrapped clusters do not merge, whichever joins the other.
func TestTwoClustersStayApart(t *testing.T) {
	for name, c := range map[string]struct {
		own, other string
		member     memberlist.Node
		apart      bool
	}{
		"two":                        {"one", "two", memberlist.Node{}, true},
		"one":                        {"one", "one", memberlist.Node{}, false},
		"a server that has none yet": {"", "two", memberlist.Node{}, false},
		"an agent comes":             {"one", "", memberlist.Node{}, false},
		"it is suspected":            {"one", "two", memberlist.Node{State: memberlist.StateSuspect}, true},
		"it has failed":              {"one", "two", memberlist.Node{State: memberlist.StateDead}, false},
		"it has left":                {"one", "two", memberlist.Node{State: memberlist.StateLeft}, false},
		"it was this member once":    {"one", "two", memberlist.Node{Name: "self"}, false},
	} {
		g := &Gossip{
			cfg:   Config{Name: "self"},
			tags:  newTagSet(map[string]string{}, nil),
			retag: make(chan struct{}, 1),
		}
		g.SetCluster(c.own)
		tags := map[string]string{}
		if c.other != "" {
			tags[tagCluster] = c.other
		}
		c.member.Meta = encodeTags(t, tags)
		err := mergeGuard{g}.NotifyMerge([]*memberlist.Node{&c.member})
		if (err != nil) != c.apart || (err != nil && !isForeign(err)) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// encodeTags is how serf sends tags.
func encodeTags(t *testing.T, tags map[string]string) []byte {
	b := bytes.NewBuffer([]byte{255})
	if err := codec.NewEncoder(b, &codec.MsgpackHandle{}).Encode(tags); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// An empty member list counts only once all addresses were tried and all members found are confirmed.
func TestAsked(t *testing.T) {
	other := map[string]Info{"self": {Name: "self"}, "m": {Name: "m", Status: placement.MemberAlive}}
	for name, test := range map[string]struct {
		g    *Gossip
		want bool
	}{
		"no address was tried":            {&Gossip{members: other, alive: []string{"m:1"}}, false},
		"the members found are confirmed": {&Gossip{members: other, alive: []string{"m:1"}, asked: true}, true},
		"one that was found is not known": {&Gossip{members: other, alive: []string{"m:1", "n:1"}, asked: true}, false},
		"no member was found":             {&Gossip{asked: true}, true},
	} {
		test.g.cfg.Name = "self"
		if got := test.g.Asked(); got != test.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}
