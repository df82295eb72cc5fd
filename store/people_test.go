package store

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/access"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/auth"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// logIn stores a login as a member does, and returns its holder. One of an earlier release has no person.
func (s *script) logIn(person, name string, groups ...string) *orrerypb.Author {
	return s.admitBy(&orrerypb.Author{Who: name, Person: person}, &orrerypb.TokenRecord{Name: name, Groups: groups})
}

func (s *script) revokeBy(author *orrerypb.Author, who string) string {
	return s.send(author, writeToken(&orrerypb.WriteToken{Change: &orrerypb.WriteToken_RevokeBy{RevokeBy: who}}))
}

func TestWhatAnEntryWithAnAtSignMatches(t *testing.T) {
	const x = "x@example.com"
	for name, c := range map[string]struct {
		before, after string // the entry before and after the upgrade; "": there is none, or it stays
		person, group bool
	}{
		"an address":                 {after: "X@example.com", person: true},
		"an address with its prefix": {after: "user:" + x, person: true},
		"a group":                    {after: "group:X@example.com", group: true},
		"a released entry":           {before: x, person: true, group: true},
		"which survives an edit":     {before: x, after: x, person: true, group: true},
		"until it gets a prefix":     {before: x, after: "user:" + x, person: true},
		"and does not spread":        {before: "y@example.com", after: x, person: true},
	} {
		t.Run(name, func(t *testing.T) {
			s := scripted(t, "put a scope=shop")
			s.define("shop", slices.DeleteFunc([]string{c.before}, func(e string) bool { return e == "" })...)
			s.forgetAddresses("shop")
			holders := map[*orrerypb.Author]bool{
				s.logIn("", x, x): c.person,
				s.logIn("", "eve@example.com", x, "eve@example.com"): c.group,
			}
			if c.after != "" {
				s.define("shop", c.after, "others")
			}
			holders[s.logIn("i#x", x, x)] = c.person
			holders[s.logIn("i#m", x+" (account 1)", x)] = c.group
			holders[&orrerypb.Author{Way: WayProxy, Who: "X@example.com", Groups: []string{"X@example.com"}}] = c.person
			holders[&orrerypb.Author{Way: WayProxy, Who: "eve", Groups: []string{x}}] = c.group
			holders[&orrerypb.Author{Way: WayProxy, Who: "eve", Groups: []string{"user:" + x, "group:" + x}}] = false
			for holder, may := range holders {
				if got := s.as(holder, "run a"); (got[:4] == "done") != may {
					t.Errorf("%v: %s", holder, got)
				}
			}
			got := AmbiguousEntries(defs.Current(s.state.data.Catalog, defs.RefOf(wire.KindScope, "shop")))
			if (len(got) > 0) != (c.person && c.group) {
				t.Errorf("ambiguous: %q", got)
			}
		})
	}
}

func TestTheLatestLoginDecides(t *testing.T) {
	const ann = "ann@example.com"
	s := scripted(t, "put a scope=shop")
	s.define("shop", "devs")
	ofRelease, ofImpostor := s.logIn("", ann, "devs", ann), s.logIn("", ann)
	older, namesake := s.logIn("i#1", ann, "devs", ann), s.logIn("j#1", "ann (account 2)", "devs")
	begins(t, s.as(ofRelease, "run a"), "done")
	begins(t, s.as(ofImpostor, "run a"), "not_found") // a name gives nothing

	s.logIn("i#1", ann, ann)
	begins(t, s.as(older, "run a"), "not_found")
	begins(t, s.as(ofRelease, "run a"), "not_found")
	begins(t, s.as(namesake, "run a"), "done")

	end := func() *orrerypb.Command {
		return writeToken(&orrerypb.WriteToken{Change: &orrerypb.WriteToken_EndLogins{EndLogins: true}})
	}
	begins(t, s.send(namesake, end()), "forbidden: only members")
	begins(t, s.send(&orrerypb.Author{Who: ann, Person: "i#1"}, end()), "done")
	begins(t, s.as(older, "run a"), "forbidden")
	begins(t, s.as(ofRelease, "run a"), "forbidden")
	begins(t, s.as(namesake, "run a"), "done")
}

func TestANamesakeDisplacesNoLogin(t *testing.T) {
	s := scripted(t, "put a scope=shop")
	s.define("shop", access.Everyone)
	ann, first := s.logIn("i#1", "ann"), s.logIn("i#2", "ann")
	for i := range auth.LoginsKept {
		s.logIn("i#2", pick.If(i%2 == 0, "ann", fmt.Sprint("name", i)))
	}
	begins(t, s.as(ann, "run a"), "done")
	begins(t, s.as(first, "run a"), "forbidden")
}

func TestAnyNameOfAPersonRevokesAll(t *testing.T) {
	for _, who := range []string{"Old@example.com", "between", "between (account 1)", "new@example.com", "i#1"} {
		s := scripted(t, "put a scope=shop")
		s.send(nil, writeNamed(options{}, wire.FromScope(access.Scope{
			Name:  "shop",
			RunAs: []string{"shop"},
			Roles: map[access.Role][]string{access.RoleAdmin: {"*"}},
		}), &orrerypb.WriteNamed{}))
		ofRelease := s.logIn("", "old@example.com")
		old := s.logIn("i#1", "old@example.com")
		other := s.logIn("i#2", "bob")
		ci := s.admitBy(old, &orrerypb.TokenRecord{Name: "ci", Scope: "shop", Role: uint32(access.RoleRun)})
		s.revoke(old)
		s.revoke(s.logIn("i#1", "between (account 1)"))
		latest := s.logIn("i#1", "new@example.com")
		begins(t, s.as(ci, "run a"), "done")
		begins(t, s.revokeBy(nil, ""), "not_found")
		begins(t, s.revokeBy(nil, who), "done")
		for _, holder := range []*orrerypb.Author{ofRelease, ci, latest} {
			begins(t, s.as(holder, "run a"), "forbidden")
		}
		begins(t, s.as(other, "run a"), "done")
	}
}

func TestAProxyVouchesWhileItsTokenIsValid(t *testing.T) {
	s := scripted(t, "put a scope=shop")
	s.define("shop", "devs")
	proxy := s.admit(&orrerypb.TokenRecord{
		Name:  "gate",
		Scope: access.AllScopes,
		Role:  uint32(access.RoleAdmin),
		Proxy: true,
	})
	bob := &orrerypb.Author{Way: WayProxy, Who: "bob", Groups: []string{"devs"}, Proxy: proxy.Token}
	begins(t, s.as(bob, "run a"), "done")
	s.revoke(proxy)
	begins(t, s.as(bob, "run a"), "forbidden: the token of the proxy")
}

// forgetAddresses stores a scope as release 1.0.0 did, which did not record which of its entries name people.
func (s *script) forgetAddresses(scope string) {
	s.within(func(tx *txn.Tx) {
		record := defs.Current(tx.State.Catalog, defs.RefOf(wire.KindScope, scope))
		record.Addresses = nil
		tx.KV.Put(records.Named.Key(string(defs.RefOf(wire.KindScope, scope)), record.Version), records.Encode(record))
	})
	must(s.state.Restore(bytes.NewReader(written(s.state, pieceWritten))))
}
