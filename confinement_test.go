package orrery

import "testing"

func TestAScopeConfinesPlacement(t *testing.T) {
	shop := &Scope{Name: "shop", Members: map[string]string{"team": "shop"}, RunAs: []string{"shop", "admin"}}
	anyone := &Scope{Name: "shop", Members: shop.Members, RunAs: []string{AnyUser}}
	for name, c := range map[string]struct {
		scope  *Scope
		su     string
		member Candidate
		want   string
	}{
		"no scope":            {nil, "", Candidate{NoParams: true}, ""},
		"tags and user":       {shop, "", Candidate{Tags: shop.Members, RunAs: "web, shop"}, ""},
		"another team":        {shop, "", Candidate{Tags: map[string]string{"team": "bank"}, RunAs: "shop"}, "in scope shop, no member has team=shop; m has team=bank"},
		"no run-as":           {shop, "", Candidate{Tags: shop.Members}, "no matching member can run it: m lacks the user shop of scope shop in its run-as"},
		"only a further user": {shop, "", Candidate{Tags: shop.Members, RunAs: "admin,shopper"}, "no matching member can run it: m lacks the user shop of scope shop in its run-as"},
		"chosen by su":        {shop, "admin", Candidate{Tags: shop.Members, RunAs: "admin"}, ""},
		"su of another scope": {shop, "web", Candidate{Tags: shop.Members, RunAs: "web"}, "no matching member can run it: m lacks the user shop of scope shop in its run-as"},
		"any user":            {anyone, "", Candidate{Tags: shop.Members}, ""},
		"an older release":    {anyone, "", Candidate{Tags: shop.Members, NoParams: true}, "no matching member can run it: m must be upgraded to run jobs of scope shop"},
	} {
		job := Job{Executor: ExecutorShell, ExecutorConfig: map[string]string{"su": c.su}}
		p := job.Placement(ClusterConfig{})
		p.Confinement, c.member.Member = c.scope.Confine(&job), "m"
		members := []Candidate{c.member}
		if got := p.Shortfall(members); got != c.want || (p.Choose(members, 0) != nil) != (c.want == "") || (p.Against(c.member) == "") != (c.want == "") {
			t.Errorf("%s: %q, and it %s", name, got, p.Against(c.member))
		}
	}
}
