package access

import (
	"fmt"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

func TestAScopeConfinesPlacement(t *testing.T) {
	shop := &Scope{Name: "shop", Members: map[string]string{"team": "shop"}, RunAs: []string{"shop", "admin"}}
	anyone := &Scope{Name: "shop", Members: shop.Members, RunAs: []string{AnyUser}}
	for name, c := range map[string]struct {
		scope  *Scope
		su     string
		member placement.Candidate
		want   string
	}{
		"no scope":      {nil, "", placement.Candidate{}, ""},
		"tags and user": {shop, "", placement.Candidate{Tags: shop.Members, RunAs: "web, shop"}, ""},
		"another team": {
			shop,
			"",
			placement.Candidate{Tags: map[string]string{"team": "bank"}, RunAs: "shop"},
			"in scope shop, no member has team=shop; m has team=bank",
		},
		"no run-as": {
			shop,
			"",
			placement.Candidate{Tags: shop.Members},
			"no matching member can run it: m lacks the user shop of scope shop in its run-as",
		},
		"only a further user": {
			shop,
			"",
			placement.Candidate{Tags: shop.Members, RunAs: "admin,shopper"},
			"no matching member can run it: m lacks the user shop of scope shop in its run-as",
		},
		"chosen by su": {shop, "admin", placement.Candidate{Tags: shop.Members, RunAs: "admin"}, ""},
		"su of another scope": {
			shop,
			"web",
			placement.Candidate{Tags: shop.Members, RunAs: "web"},
			"no matching member can run it: m lacks the user shop of scope shop in its run-as",
		},
		"any user": {anyone, "", placement.Candidate{Tags: shop.Members}, ""},
	} {
		j := job.Job{Executor: option.ExecutorShell, ExecutorConfig: map[string]string{"su": c.su}}
		p := j.Placement(job.ClusterConfig{})
		p.Confinement = c.scope.Confine(&j)
		c.member.Member = "m"
		members := []placement.Candidate{c.member}
		got := p.Shortfall(members)
		if got != c.want || (p.Choose(members, 0) != nil) != (c.want == "") ||
			(p.Against(c.member) == "") != (c.want == "") {
			t.Errorf("%s: %q, and it %s", name, got, p.Against(c.member))
		}
	}
}

func TestScopeProblems(t *testing.T) {
	user := []string{"shop"}
	for want, s := range map[string]Scope{
		"<nil>": {
			Name:  "shop",
			RunAs: []string{"shop", "www:web"},
			Roles: map[Role][]string{RoleRead: {Everyone}},
		},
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
