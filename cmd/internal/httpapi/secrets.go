package httpapi

import (
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/option"
)

var secretRoutes = []operation{{
	method:   "GET",
	path:     "/v1/secrets",
	id:       "listSecrets",
	summary:  "the secrets that jobs can refer to, without their values",
	needs:    writeScope,
	common:   prettyRead,
	response: typeOf[[]api.Secret](),
	handler:  plain(listSecrets),
}, {
	method:   "PUT",
	path:     "/v1/secrets/{name}",
	id:       "setSecret",
	summary:  "create or replace a secret; one that is reserved for admins needs the role admin",
	needs:    writeScope,
	common:   plainWrite,
	body:     bodySecret,
	response: typeOf[string](),
	handler:  plain(setSecret),
}, {
	method:   "DELETE",
	path:     "/v1/secrets/{name}",
	id:       "removeSecret",
	summary:  "remove a secret that no job refers to",
	needs:    writeScope,
	common:   plainWrite,
	response: typeOf[string](),
	handler:  withParams(removeSecret),
}}

func listSecrets(c *call) error {
	client := c.client()
	secrets, err := client.Secrets()
	if err != nil {
		return err
	}
	client.ReportIndex()
	all := []api.Secret{}
	for _, s := range secrets {
		all = append(all, api.FromSecret(s))
	}
	return c.replyList(all, len(all), nil)
}

// setSecret never quotes the body in its errors.
func setSecret(c *call) error {
	name := c.r.PathValue("name")
	if err := option.CheckSecretName(name); err != nil {
		return err
	}
	body, err := c.body()
	if err != nil {
		return err
	}
	var v api.SecretValue
	if decodeWhole(body, &v) != nil || v.Value == "" {
		return check.Invalidf(`secret %q: expected {"value": "…"} with a non-empty string, and no other keys than admin, scope and short`, name)
	}
	if len(strings.TrimSpace(v.Value)) < option.MinMasked && !v.Short {
		return check.Invalidf("secret %q: is too short to be masked, so a job that prints it would reveal it: "+
			"expected at least %d bytes, or --short to accept that", name, option.MinMasked)
	}
	if len(v.Value) > option.MaxSecret {
		return check.Invalidf("secret %q: the value has %d bytes: expected at most %d",
			name, len(v.Value), option.MaxSecret)
	}
	return c.reply("secret "+name+" is set", c.client().PutSecret(name, v))
}

type removeSecretParams struct {
	Force bool `query:"force" doc:"remove it even if jobs refer to it; their next executions fail"`
}

func removeSecret(c *call, q removeSecretParams) error {
	name := c.r.PathValue("name")
	return c.reply("secret "+name+" is removed", c.client().RemoveSecret(name, q.Force))
}
