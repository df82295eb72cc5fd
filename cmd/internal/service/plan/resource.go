package plan

import (
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/access"
)

// assignResourceScope gives a resource the scope that it lacks: that of the existing one, or else the home of its
// author. The scope "*" stands for none. That of its list does not count, since lists of several scopes may
// define one lock.
func assignResourceScope(c *gateway.Client, n *api.Named, k gateway.Catalog) (err error) {
	switch current := k.Record(api.KindResource, n.Name()); {
	case n.Kind() != api.KindResource:
	case n.Scope == access.AllScopes:
		n.Scope = ""
	case n.Scope != "":
	case current != nil:
		n.Scope = current.GetNamed().GetScope()
	default:
		n.Scope, err = c.Caller().Rights.Home()
	}
	return err
}
