package httpapi

import (
	"errors"
	"net/http"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text/yaml"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// namedRoutes returns the routes that all kinds of [api.Named] have in common.
func namedRoutes(kind string) []operation {
	list := "/v1/" + kind + "s"
	one := "/v1/" + kind + "s/{name}"
	id := strings.ToUpper(kind[:1]) + kind[1:]
	changes := map[string]requirement{
		api.KindCalendar: writeScope,
		api.KindPause:    writeScope,
		api.KindResource: writeScope,
		api.KindScope:    adminScope,
	}[kind]
	all := []operation{{
		method:   "GET",
		path:     list,
		id:       "list" + id + "s",
		summary:  "list " + kind + "s",
		needs:    readScope,
		common:   prettyRead,
		response: typeOf[[]api.NamedView](),
		handler:  plain(listNamed),
	}, {
		method:   "GET",
		path:     one,
		id:       "show" + id,
		summary:  "get a " + kind,
		needs:    readScope,
		common:   prettyRead,
		response: typeOf[api.NamedView](),
		handler:  plain(getNamed),
	}, {
		method:   "PUT",
		path:     one,
		id:       "put" + id,
		summary:  "create or replace a " + kind + ", and report its effect on jobs",
		needs:    changes,
		common:   conditionalWrite,
		body:     bodyNamed,
		response: typeOf[api.Change](),
		handler:  withParams(putNamed),
	}, {
		method:   "DELETE",
		path:     one,
		id:       "delete" + id,
		summary:  "delete a " + kind + " that nothing refers to",
		needs:    changes,
		common:   conditionalWrite,
		response: typeOf[api.NamedView](),
		handler:  plain(deleteNamed),
	}, {
		method:  "GET",
		path:    one + "/definition",
		id:      "definitionOf" + id,
		summary: "a " + kind + " in YAML",
		needs:   readScope,
		common:  plainRead,
		media:   "text/yaml",
		handler: withParams(showNamedDefinition),
	}, {
		method:   "GET",
		path:     one + "/versions",
		id:       "versionsOf" + id,
		summary:  "the latest twenty versions of a " + kind + ", current one first",
		needs:    readScope,
		common:   prettyRead,
		response: typeOf[[]api.NamedView](),
		handler:  plain(listNamedVersions),
	}}
	for i := range all {
		all[i].kind = kind
	}
	return all
}

// readNamed reads the definition in the path and sets its ETag. With former, its former versions follow.
func readNamed(c *call, former bool) ([]api.NamedView, error) {
	all, err := c.client().Named(c.op.kind, c.r.PathValue("name"), former)
	if err == nil {
		c.setETag(all[0].Version)
	}
	return all, err
}

// replyNamed is reply for a named definition.
func (c *call) replyNamed(view api.NamedView, err error) error {
	if err == nil {
		c.setETag(view.Version)
	}
	return c.reply(view, err)
}

func listNamed(c *call) error {
	all, err := c.client().Named(c.op.kind, "", false)
	return c.replyList(all, len(all), err)
}

func listNamedVersions(c *call) error {
	all, err := readNamed(c, true)
	return c.replyList(all, len(all), err)
}

func getNamed(c *call) error {
	all, err := readNamed(c, false)
	if err != nil {
		return err
	}
	return c.json(http.StatusOK, all[0])
}

func showNamedDefinition(c *call, q keysParams) error {
	all, err := readNamed(c, false)
	if err != nil {
		return err
	}
	text, err := yaml.Marshal(api.Keys(q.Keys).Named(all[0].Definition))
	if err != nil {
		return err
	}
	return c.yaml(text)
}

func putNamed(c *call, q dryRunParams) error {
	body, err := c.body()
	if err != nil {
		return err
	}
	change, err := c.api.planner.ReadNamed(c.client(), body, c.op.kind, c.r.PathValue("name"), !q.DryRun)
	if err == nil && change.Named != nil && !q.DryRun {
		err = writeNamed(c, &orrerypb.WriteNamed{Named: change.Named})
		change.SkipRepeats()
	}
	return c.reply(change.Change, err)
}

func deleteNamed(c *call) error {
	kind, name := c.op.kind, c.r.PathValue("name")
	all, err := readNamed(c, false)
	if err != nil && check.CodeOf(err) != check.NotFound { // the leader may know it, or this may be a retry
		return err
	}
	view := append(all, api.NamedView{Kind: kind, Name: name})[0]
	err = writeNamed(c, &orrerypb.WriteNamed{Named: &orrerypb.Named{Kind: kind, Name: name}, Delete: true})
	if _, precondition := errors.AsType[httpError](err); check.CodeOf(err) == check.Conflict && !precondition {
		return inUse(err, view.Users)
	}
	return c.reply(view, err)
}

// inUse adds to the refusal of a deletion what depends on its object.
func inUse(err error, dependents []string) error {
	return &gateway.Refusal{Cause: check.Errorf(check.Conflict, "%s", err), Dependents: dependents}
}

// writeNamed makes a write under the condition in the request's headers.
func writeNamed(c *call, w *orrerypb.WriteNamed) error {
	cond, err := c.conditionOn(func() (uint64, error) {
		k, err := c.client().LatestCatalog()
		return k.Record(w.Named.Kind, w.Named.Name).GetVersion(), err
	})
	if err != nil {
		return err
	}
	w.CheckVersion = cond.version
	return cond.explainConflict(c.client().WriteNamed(w))
}
