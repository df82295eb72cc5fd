package httpapi

import (
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/definition"
	"github.com/orrery-scheduler/orrery/cmd/internal/text/yaml"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// namedOperations returns the routes that all kinds of [api.Named] have in common.
func namedOperations(kind string) []operation {
	list, one, id := "/v1/"+kind+"s", "/v1/"+kind+"s/{name}", strings.ToUpper(kind[:1])+kind[1:]
	changes := map[string]access{api.KindCalendar: writeScope, api.KindPause: writeScope, api.KindResource: writeCluster, api.KindScope: adminScope}[kind]
	all := []operation{
		{method: "GET", path: list, id: "list" + id + "s", summary: "list " + kind + "s", needs: readScope, response: typeOf[[]api.NamedView](), common: prettyRead, handler: plain((*API).listNamed)},
		{method: "GET", path: one, id: "show" + id, summary: "get a " + kind, needs: readScope, response: typeOf[api.NamedView](), common: prettyRead, handler: plain((*API).getNamed)},
		{method: "PUT", path: one, id: "put" + id, summary: "create or replace a " + kind + ", and report its effect on jobs", needs: changes, body: bodyNamed, response: typeOf[api.Change](), common: conditionalWrite, handler: withParams((*API).putNamed)},
		{method: "DELETE", path: one, id: "delete" + id, summary: "delete a " + kind + " that nothing refers to", needs: changes, response: typeOf[api.NamedView](), common: conditionalWrite, handler: plain((*API).deleteNamed)},
		{method: "GET", path: one + "/definition", id: "definitionOf" + id, summary: "a " + kind + " in YAML", needs: readScope, media: "text/yaml", common: plainRead, handler: plain((*API).namedDefinition)},
		{method: "GET", path: one + "/versions", id: "versionsOf" + id, summary: "the latest twenty versions of a " + kind + ", current one first", needs: readScope, response: typeOf[[]api.NamedView](), common: prettyRead, handler: plain((*API).namedVersions)},
	}
	for i := range all {
		all[i].kind = kind
	}
	return all
}

// view describes a definition.
func (k catalog) view(v *orrerypb.NamedView) api.NamedView {
	record, named, now := v.GetRecord(), k.redact(v.GetRecord().GetNamed()), time.Now()
	view := api.NamedView{
		Kind: named.GetKind(), Name: named.GetName(), Definition: api.FromNamed(named),
		Version: record.GetVersion(), Written: wire.Time(record.GetUpdatedNs()), By: record.GetAuthor().GetWho(),
	}
	if view.Kind == api.KindScope {
		view.Text = api.DescribeScope(wire.ToScope(named))
		return view
	}
	if view.Kind == api.KindPause {
		if plan, err := orrery.ParsePause(wire.ToPause(named), k.cfg); err == nil { // a former version may name a deleted calendar
			view.Text, view.Warnings = plan.DescribeCovered()+", "+plan.Describe(), plan.Warnings(k.cfg, now)
			for _, w := range k.windows(orrery.Pauses{plan}, now, time.Time{}, 1) {
				view.Window = &w
			}
		}
		return view
	}
	view.Text, view.Warnings = "capacity "+string(view.Definition.Capacity), view.Definition.Warnings(k.cfg, now)
	if view.Kind == api.KindCalendar {
		view.Text = orrery.NewCalendars(wire.ToCalendar(named)).Describe(view.Name, k.today())
	}
	view.Users, view.AllUsers = slices.Clone(v.GetJobs()), int(v.GetUses())+len(v.GetPauses())
	for _, pause := range v.GetPauses() {
		view.Users = append(view.Users, "pause "+pause)
	}
	return view
}

// named reads all definitions of a kind, or one by name. For one, it sets the ETag, and appends the former versions if
// they are requested.
func (c *call) named(r *orrerypb.ListNamedRequest) ([]api.NamedView, error) {
	k, err := c.api.catalog(c.r.Context())
	if err != nil {
		return nil, err
	}
	var views []*orrerypb.NamedView
	if k.records != nil || r.Name != "" { // servers of an older release have none, and do not know the request
		views, err = c.api.namedViews(c.r.Context(), r)
	}
	var usages map[string]*api.Usage
	if err == nil && r.Kind == api.KindResource {
		usages, err = c.api.usages(c.r.Context(), slices.DeleteFunc(sortedKeys(k.capacities), func(name string) bool { return r.Name != "" && name != r.Name }))
	}
	c.setIndex(freshnessOf(c.r.Context()).minIndex.Load())
	all := []api.NamedView{}
	for _, v := range views {
		view := k.view(v)
		if view.Usage = usages[view.Name]; view.Usage != nil {
			view.Text = describeUsage(view.Usage)
		}
		all = append(all, view)
		for _, former := range v.GetFormer() {
			all = append(all, k.view(&orrerypb.NamedView{Record: former}))
		}
	}
	if err == nil && r.Name != "" {
		c.w.Header().Set("ETag", strconv.Quote(strconv.FormatUint(all[0].Version, 10)))
	}
	return all, err
}

// namedOfPath is the request for the kind and the name in the path.
func (c *call) namedOfPath() *orrerypb.ListNamedRequest {
	return &orrerypb.ListNamedRequest{Kind: c.op.kind, Name: c.r.PathValue("name")}
}

func (a *API) listNamed(c *call) error { return c.showAllNamed(c.namedOfPath()) }
func (a *API) getNamed(c *call) error  { return c.showNamed(c.namedOfPath()) }

func (a *API) namedVersions(c *call) error {
	r := c.namedOfPath()
	r.Former = true
	return c.showAllNamed(r)
}

func (c *call) showAllNamed(r *orrerypb.ListNamedRequest) error {
	all, err := c.named(r)
	if err != nil {
		return err
	}
	return c.list(len(all), all)
}

func (c *call) showNamed(r *orrerypb.ListNamedRequest) error {
	all, err := c.named(r)
	if err != nil {
		return err
	}
	return c.json(http.StatusOK, all[0])
}

func (a *API) namedDefinition(c *call) error {
	all, err := c.named(c.namedOfPath())
	if err != nil {
		return err
	}
	text, err := yaml.Marshal(all[0].Definition)
	if err != nil {
		return err
	}
	c.w.Header().Set("Content-Type", "text/yaml; charset=utf-8")
	return c.send(http.StatusOK, text)
}

func (a *API) putNamed(c *call, q dryRunParams) error {
	body, err := c.body()
	if err != nil {
		return err
	}
	done, err := c.acquireYAMLParser(body)
	if err != nil {
		return err
	}
	name := c.r.PathValue("name")
	read, err := definition.DecodeNamed(body, c.op.kind, name)
	if done(); err != nil {
		return parseError(err)
	}
	if read.Named.Kind() != c.op.kind || read.Name() != name {
		return orrery.Invalidf("the body defines the %s %q: expected the %s %q, as in the path", read.Named.Kind(), read.Name(), c.op.kind, name)
	}
	k, err := a.latestCatalog(c.r.Context())
	if err != nil {
		return err
	}
	after, invalid := c.withNamed(k, []*definition.Definition{read})
	if invalid != nil && !q.DryRun && c.earlier(namedPart(c.op.kind, name)) != nil {
		return c.json(http.StatusOK, api.Change{Kind: c.op.kind, Name: name, Action: api.ActionNone})
	} else if invalid != nil {
		return &httpError{cause: orrery.Invalidf("%s", joinErrors(mistakeLines(invalid))), status: http.StatusBadRequest, mistakes: invalid}
	}
	changes, err := c.planNamed(k, after, []*definition.Definition{read}, nil)
	if err != nil {
		return err
	}
	if !q.DryRun {
		if err := c.writeNamedIf(&orrerypb.WriteNamed{Named: changes[0].named}); err != nil {
			return err
		}
	}
	return c.json(http.StatusOK, changes[0].Change)
}

func (a *API) deleteNamed(c *call) error {
	r := c.namedOfPath()
	all, err := c.named(r)
	if err != nil && orrery.CodeOf(err) != orrery.NotFound { // the leader may know it, or this may be a retry
		return err
	}
	view := append(all, api.NamedView{Kind: r.Kind, Name: r.Name})[0]
	err = c.writeNamedIf(&orrerypb.WriteNamed{Named: &orrerypb.Named{Kind: r.Kind, Name: r.Name}, Delete: true})
	if precondition := new(httpError); orrery.CodeOf(err) == orrery.Conflict && !errors.As(err, &precondition) {
		return &httpError{cause: orrery.Errorf(orrery.Conflict, "%s", err), status: http.StatusConflict, dependents: view.Users}
	} else if err != nil {
		return err
	}
	return c.json(http.StatusOK, view)
}

// writeNamedIf is writeNamed under the condition in the request's headers.
func (c *call) writeNamedIf(w *orrerypb.WriteNamed) error {
	cond, err := c.conditionOn(func() (uint64, error) {
		k, err := c.api.latestCatalog(c.r.Context())
		return k.records[namedKey{w.Named.Kind, w.Named.Name}].GetVersion(), err
	})
	if err != nil {
		return err
	}
	w.CheckVersion = cond.version
	return cond.explainConflict(c.writeNamed(w))
}

func (c *call) writeNamed(w *orrerypb.WriteNamed) error {
	_, err := c.write(namedPart(w.Named.Kind, w.Named.Name), &orrerypb.Request{Body: &orrerypb.Request_WriteNamed{WriteNamed: w}})
	return err
}

// namedPart returns the suffix of the idempotency key for the write of a named definition.
func namedPart(kind, name string) string { return "/" + kind + "/" + name }
