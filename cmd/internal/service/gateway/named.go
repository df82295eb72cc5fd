package gateway

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Named describes all definitions of a kind, or the one with a name. With former, its former versions
// follow, latest first.
func (c *Client) Named(kind, name string, former bool) ([]api.NamedView, error) {
	k, err := c.Catalog()
	if err != nil {
		return nil, err
	}
	var views []*orrerypb.NamedView
	if k.records != nil || name != "" {
		views, err = c.namedViews(&orrerypb.ListNamedRequest{Kind: kind, Name: name, Former: former})
	}
	var usages map[string]*api.Usage
	if err == nil && kind == api.KindResource {
		usages, err = c.Usages(slices.DeleteFunc(k.Resources(), func(resource string) bool {
			return name != "" && resource != name
		}))
	}
	var quotas map[string][]api.QuotaUse
	if err == nil && kind == api.KindScope && len(views) > 0 {
		quotas, _, err = c.Fills()
	}
	c.ReportIndex()
	all := []api.NamedView{}
	for _, v := range views {
		view := k.view(v)
		view.Quotas = quotas[view.Name]
		if u := usages[view.Name]; u != nil {
			view.Text = fmt.Sprintf("%d of %d used, %d waiting", u.Used, u.Capacity, u.AllWaiting) +
				ofScope(view.Definition)
			view.Usage = u
		}
		all = append(all, view)
		for _, record := range v.GetFormer() {
			all = append(all, k.View(record))
		}
	}
	return all, err
}

// CalendarUser returns one of the jobs or pauses that use a calendar. used is false if there is none, or the calendar
// is gone.
func (c *Client) CalendarUser(name string) (user string, used bool, err error) {
	views, err := c.namedViews(&orrerypb.ListNamedRequest{Kind: api.KindCalendar, Name: name})
	if check.CodeOf(err) == check.NotFound {
		return "", false, nil
	} else if len(views) == 0 {
		return "", false, err
	}
	users := usersOf(views[0])
	return cmp.Or(users...), len(users) > 0, err
}

// usersOf returns the first jobs that use a definition, and all pauses that do.
func usersOf(v *orrerypb.NamedView) []string {
	users := slices.Clone(v.GetJobs())
	for _, pause := range v.GetPauses() {
		users = append(users, "pause "+pause)
	}
	return users
}

// namedViews reads all pages of a list of definitions.
func (c *Client) namedViews(r *orrerypb.ListNamedRequest) (all []*orrerypb.NamedView, err error) {
	for {
		response, err := c.read(&orrerypb.Request{Body: &orrerypb.Request_ListNamed{ListNamed: r}})
		all = append(all, response.GetNamed()...)
		if err != nil || !response.GetCut() {
			return all, err
		}
		last := all[len(all)-1].GetRecord().GetNamed()
		r = &orrerypb.ListNamedRequest{Kind: r.Kind, After: last.GetKind() + "/" + last.GetName()}
	}
}

// WriteNamed puts, deletes or resumes a named definition. Each is a part of its own: see [Client.Part].
func (c *Client) WriteNamed(w *orrerypb.WriteNamed) error {
	kind, name := w.GetNamed().GetKind(), w.GetNamed().GetName()
	_, err := c.Part("/" + kind + "/" + name).write(change{
		action: "put_" + kind, target: name,
		body: &orrerypb.Request{Body: &orrerypb.Request_WriteNamed{WriteNamed: w}},
	})
	return err
}

// ResourceUse returns who holds and who waits for resources.
func (c *Client) ResourceUse(r *orrerypb.ResourceUseRequest) ([]*orrerypb.ResourceUse, error) {
	response, err := c.read(&orrerypb.Request{Body: &orrerypb.Request_ResourceUse{ResourceUse: r}})
	return response.GetResources(), err
}

// Usages is ResourceUse by name, as the API shows it, for any number of resources.
func (c *Client) Usages(names []string) (map[string]*api.Usage, error) {
	all := map[string]*api.Usage{}
	for some := range slices.Chunk(names, store.MaxResourcesAsked) {
		uses, err := c.ResourceUse(&orrerypb.ResourceUseRequest{Names: some})
		if err != nil {
			return nil, err
		}
		for _, r := range uses {
			all[r.GetName()] = &api.Usage{
				Capacity:   r.GetCapacity(),
				Used:       r.GetUsed(),
				Holders:    claims(r.GetHolders()),
				Waiting:    claims(r.GetWaiters()),
				AllWaiting: int(r.GetWaiting()),
			}
		}
	}
	return all, nil
}

func claims(of []*orrerypb.ResourceUser) []api.Claim {
	all := make([]api.Claim, len(of))
	for i, c := range of {
		all[i] = api.Claim{
			Job:       c.GetJob(),
			Execution: api.FormatID(c.GetExecution()),
			Amount:    c.GetAmount(),
			Test:      c.GetTest(),
		}
	}
	return all
}
