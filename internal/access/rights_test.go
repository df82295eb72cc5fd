package access

import (
	"fmt"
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
	got := fmt.Sprint(r.Narrow(RoleRead, "data"), r.Narrow(RoleRun, "data"), r.Narrow(RoleRun, ""))
	if got != "map[data:read] map[] map[shop:write]" {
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
