package gossip

import (
	"errors"
	"fmt"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"
)

// round is the result of one round of queries, after a delay.
type round struct {
	after time.Duration
	votes
}

// The owner of a name follows from the votes, their duration, and whether the rival answers.
func TestNameOwnership(t *testing.T) {
	const limit = time.Minute
	here := votes{here: 2, elsewhere: 1}
	there := votes{here: 1, elsewhere: 2, answers: true}
	tie := votes{here: 1, elsewhere: 1}
	silent := votes{here: 1, elsewhere: 2}
	for name, c := range map[string]struct {
		incarnation uint64 // of this one; the other's is 5
		rounds      []round
		mine, gone  bool
	}{
		"more know it here":                           {9, []round{{0, here}}, true, false},
		"as many do, and it was first":                {4, []round{{0, tie}}, true, false},
		"as many do, and it was later":                {6, []round{{0, tie}}, false, false},
		"no votes":                                    {4, []round{{0, votes{}}}, false, false},
		"only the rival, which is younger":            {4, []round{{0, votes{answers: true}}}, true, false},
		"more know it there, where the rival answers": {4, []round{{0, there}, {shutdownGrace, there}}, false, false},
		"the rival keeps answering": {
			4, []round{{0, there}, {shutdownGrace + 1, there}}, false, true,
		},
		"the rival was silent in between": {
			4, []round{{0, there}, {shutdownGrace, silent}, {shutdownGrace, there}}, false, false,
		},
		"more know it there, where the rival is silent": {4, []round{{0, silent}, {limit, silent}}, false, false},
		"for longer than the limit":                     {4, []round{{0, silent}, {limit + 1, silent}}, false, true},
		"the silent rival has the same incarnation":     {5, []round{{0, silent}}, false, true},
		"so has one that fewer know":                    {5, []round{{0, here}}, true, false},
		"giving up is final": {
			4, []round{{0, silent}, {limit + 1, silent}, {0, here}}, false, true,
		},
		"it had the name, and lost it":       {4, []round{{0, here}, {0, there}}, false, false},
		"it lost the name, and has it again": {4, []round{{0, there}, {shutdownGrace, here}}, true, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			woken := 0
			var cl claim
			cl.init("m", netip.MustParseAddrPort("127.0.0.1:1"), func() { woken++ })
			hear := func(port uint16) {
				err := cl.NotifyAlive(&memberlist.Node{
					Name: "m",
					Addr: []byte{127, 0, 0, 1},
					Port: port,
					Meta: encodeTags(t, map[string]string{tagIncarnation: "5"}),
				})
				if err != nil {
					t.Error(err)
				}
			}
			var failed error
			for _, r := range c.rounds {
				hear(2)
				time.Sleep(r.after)
				if err := cl.settle(r.votes, c.incarnation, limit); err != nil {
					failed = err
				}
			}
			accepted := cl.wait(ended(t)) == nil
			if accepted != c.mine || cl.gaveUp != c.gone || (failed != nil) != c.gone || woken == 0 {
				t.Errorf("%s: the name is its own: %t; it gave up: %t, %v", name, accepted, cl.gaveUp, failed)
			}
			if _, disputed := cl.other(); disputed == c.mine {
				t.Errorf("%s: it is disputed: %t", name, disputed)
			}
			hear(2) // a repeated report does not revoke the name
			if lost := cl.lostError(); (lost == nil) != c.mine {
				t.Errorf("%s: lost() = %v", name, lost)
			}
		})
	}
}

// A dispute expires if it is not repeated and the rival does not answer.
func TestNameDisputeExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cl claim
		cl.init("m", netip.MustParseAddrPort("127.0.0.1:1"), func() {})
		if err := cl.NotifyAlive(&memberlist.Node{Name: "m", Addr: []byte{127, 0, 0, 1}, Port: 2}); err != nil {
			t.Fatal(err)
		}
		for _, disputed := range []bool{true, false} {
			time.Sleep(time.Minute)
			if err := cl.settle(votes{}, 1, time.Minute+1); err != nil {
				t.Error(err)
			}
			if _, is := cl.other(); is != disputed {
				t.Errorf("the name is disputed: %t, want %t", is, disputed)
			}
		}
	})
}

// A query is answered by the reports that arrive during it; "here" outweighs "elsewhere".
func TestNameQuery(t *testing.T) {
	var cl claim
	cl.init("m", netip.MustParseAddrPort("127.0.0.1:1"), func() {})
	for name, c := range map[string]struct {
		ports           []uint16
		elsewhere, here bool
	}{
		"nowhere": {nil, false, false},
		"here":    {[]uint16{1}, false, true},
		"there":   {[]uint16{2}, true, false},
		"both":    {[]uint16{2, 1}, false, true},
	} {
		elsewhere, here := cl.ask(func() {
			_ = cl.NotifyAlive(&memberlist.Node{Name: "another", Addr: []byte{127, 0, 0, 1}, Port: 2})
			for _, port := range c.ports {
				_ = cl.NotifyAlive(&memberlist.Node{Name: "m", Addr: []byte{127, 0, 0, 1}, Port: port})
			}
		})
		if elsewhere != c.elsewhere || here != c.here {
			t.Errorf("%s: elsewhere %t, here %t", name, elsewhere, here)
		}
	}
}

// Unanswered gives a short reason for each address.
func TestUnanswered(t *testing.T) {
	for text, want := range map[string]string{
		"dial tcp 10.0.0.1:1: connect: connection refused": "connection refused",
		"dial tcp 10.0.0.1:1: i/o timeout":                 "i/o timeout",
		"read tcp 10.0.0.1:1: connection reset by peer":    errHungUp.Error(),
		"unexpected EOF": errHungUp.Error(),
		"no installed keys could decrypt the message":                errSecret.Error(),
		"encryption is configured but remote state is not encrypted": errSecret.Error(),
		"member s9 " + otherClusterPhrase:                            errForeign.Error(),
		"something else":                                             "something else",
	} {
		if got := reason(errors.New(text)); got.Error() != want {
			t.Errorf("%s: %v, want %s", text, got, want)
		}
	}
	g := &Gossip{joinErrors: map[string]error{}}
	g.cfg.Join = []string{"a"}
	g.cfg.RetryJoin = []string{"b", "c"}
	for _, c := range []struct {
		target string
		err    error
		want   string
	}{
		{"a", errSelf, "[]"},
		{"b", errHungUp, "[b: " + errHungUp.Error() + "]"},
		{"b", nil, "[]"},
		{"b", errSelf, "[]"},
		{"c", errSelf, fmt.Sprintf("[a: %[1]v b: %[1]v c: %[1]v]", errSelf)}, // no other address is configured
	} {
		g.recordJoin(c.target, c.err)
		if fmt.Sprint(g.Unanswered()) != c.want {
			t.Errorf("after %s with %v: %v, want %s", c.target, c.err, g.Unanswered(), c.want)
		}
	}
}
