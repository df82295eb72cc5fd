package store

import (
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/restore"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/auth"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
)

// withAdmins returns a cluster with one admin of each kind. Only the names of tokens and pipelines are the same at all
// sites.
func withAdmins(t *testing.T, site string, lines ...string) (*script, map[string]*orrerypb.Author) {
	s := scripted(t, lines...)
	deploy := access.Pipeline{
		Name: "deploy", Issuer: "https://ci.test", Audience: site, Role: access.RoleAdmin,
		Claims: map[string]string{"repository": "acme/jobs"},
	}
	ops, bob := site+"-ops", "bob@"+site+".test"
	scope := access.Scope{
		Name: "*", Roles: map[access.Role][]string{access.RoleAdmin: {ops, bob}}, Pipelines: []access.Pipeline{deploy},
	}
	begins(t, s.send(nil, writeNamed(options{}, wire.FromScope(scope), &orrerypb.WriteNamed{})), "done")
	const admin = uint32(access.RoleAdmin)
	proxy := s.admit(&orrerypb.TokenRecord{Name: "gate", Scope: "*", Role: admin, Proxy: true})
	return s, map[string]*orrerypb.Author{
		"token":    s.admit(&orrerypb.TokenRecord{Name: "ci", Scope: "*", Role: admin}),
		"login":    s.logIn("iss ann", "ann", ops),
		"proxy":    {Way: WayProxy, Who: bob, Groups: []string{bob}, Proxy: proxy.Token},
		"pipeline": {Way: WayPipeline, Pipelines: []string{deploy.Reference("*")}},
	}
}

// adminsAfter returns the kinds of the authors of a state that are admins in a restored state.
func adminsAfter(restored, origin *script, authors map[string]*orrerypb.Author) (kinds []string) {
	var known auth.Kept
	origin.state.data.KV.View(func(t *kv.Tx) { known = auth.Keep(t, origin.state.Meta()) })
	restored.state.data.KV.View(func(t *kv.Tx) {
		for kind, author := range authors {
			if known.IsAdminIn(restored.state.data.Directory(t), author, ns(restored.now)) {
				kinds = append(kinds, kind)
			}
		}
	})
	slices.Sort(kinds)
	return kinds
}

func linesWith(plan []string, part string) []string {
	return slices.DeleteFunc(slices.Clone(plan), func(line string) bool { return !strings.Contains(line, part) })
}

func TestTheCallerOfARestoreStaysAnAdmin(t *testing.T) {
	production, theirs := withAdmins(t, "production", "put bill")
	staging, ours := withAdmins(t, "staging")
	for kind, kept := range map[string][]string{
		"token":    {"keep token */ci-2 caller"},
		"login":    {"keep login ann caller", "keep roles * caller"},
		"proxy":    {"keep roles * caller", "keep token */gate-2 caller"},
		"pipeline": {"keep roles * caller"},
	} {
		t.Run(kind, func(t *testing.T) {
			r := backUp(t, production)
			r.with.Caller = ours[kind]
			got, plan := r.into("NEW", staging)
			wantLines(t, linesWith(plan, "caller"), kept...)
			wantLines(t, adminsAfter(got, staging, ours), kind)
			if kind == "pipeline" { // it has replaced the one of its name
				wantLines(t, adminsAfter(got, production, theirs), "proxy", "token")
			} else {
				wantLines(t, adminsAfter(got, production, theirs), "pipeline", "proxy", "token")
			}

			r.with.Access = restore.AccessOfSnapshot
			got, _ = r.into("NEW", staging)
			wantLines(t, adminsAfter(got, staging, ours))
			if !r.locksOut {
				t.Error("the plan does not say that the caller is locked out")
			}

			r = backUp(t, scripted(t, "put bill")) // without tokens and scopes
			r.with.Caller = ours[kind]
			got, _ = r.into("NEW", staging)
			wantLines(t, adminsAfter(got, staging, ours), kind)
			scope := wire.FromScope(access.Scope{Name: "shop", RunAs: []string{"shop"}})
			begins(t, got.send(ours[kind], writeNamed(options{}, scope, &orrerypb.WriteNamed{})), "done")
			if r.locksOut {
				t.Error("the plan says that the caller is locked out")
			}
		})
	}
	staging.revoke(ours["login"])
	for name, caller := range map[string]*orrerypb.Author{
		"revoked during the upload": ours["login"],
		"anonymous":                 {Way: WayAnonymous, Role: uint32(access.RoleAdmin)},
	} {
		r := backUp(t, production)
		r.with.Caller = caller
		if _, plan := r.into("NEW", staging); !r.locksOut || len(linesWith(plan, "caller")) > 0 {
			t.Errorf("%s: the caller keeps its access: %q", name, plan)
		}
	}
}
