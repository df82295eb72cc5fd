package orrery

import (
	"fmt"
	"strings"
	"testing"
)

func TestRights(t *testing.T) {
	r := Rights{AllScopes: RoleRead, "shop": RoleWrite}
	for scope, want := range map[string]Role{"shop": RoleWrite, "data": RoleRead, "": RoleRead, AllScopes: RoleRead} {
		if !r.May(want, scope) || r.May(want+1, scope) {
			t.Errorf("the role in %q is not %s", scope, want)
		}
	}
	if Rights(nil).May(RolePing, "") || (Rights{"shop": RoleAdmin}).May(RoleRead, "") {
		t.Error("what has no scope is open to others than the cluster's readers")
	}
	if got := fmt.Sprint(r.Narrow(RoleRead, "data"), r.Narrow(RoleRun, "data"), r.Narrow(RoleRun, "")); got != "map[data:read] map[] map[shop:write]" {
		t.Errorf("narrowed to %s", got)
	}
}

func TestRightsHome(t *testing.T) {
	for want, r := range map[string]Rights{
		"shop<nil>":                             {AllScopes: RoleRun, "shop": RoleWrite},
		"data<nil>":                             {"data": RoleRead},
		"<nil>":                                 {AllScopes: RoleWrite, "shop": RoleAdmin},
		"scope: missing: expected data or shop": {"data": RoleWrite, "shop": RoleAdmin},
	} {
		if home, err := r.Home(); home+fmt.Sprint(err) != want {
			t.Errorf("%v: %q, %v, want %s", r, home, err, want)
		}
	}
}

func TestScopeProblems(t *testing.T) {
	user := []string{"shop"}
	for want, s := range map[string]Scope{
		"<nil>":                 {Name: "shop", RunAs: []string{"shop", "www:web"}, Roles: map[Role][]string{RoleRead: {Everyone}}},
		"is the name of a role": {Name: "write", RunAs: user},
		"run_as: missing":       {Name: "shop"},
		"run_as: any includes":  {Name: "shop", RunAs: []string{"shop", AnyUser}},
		"one in each entry":     {Name: "shop", RunAs: []string{"shop,www"}},
		"only takes admin":      {Name: AllScopes, RunAs: user},
		"an entry is empty":     {Name: "shop", RunAs: user, Roles: map[Role][]string{RoleRun: {""}}},
		"expected read, run":    {Name: "shop", RunAs: user, Roles: map[Role][]string{RolePing: {"devs"}}},
	} {
		if got := fmt.Sprint(s.Validate()); !strings.Contains(got, want) {
			t.Errorf("%+v: %s, want %s", s, got, want)
		}
	}
}
