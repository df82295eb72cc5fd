package httpapi

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Values of secrets are never returned. They are encrypted here, before they are sent to the cluster, and
// errors never contain them.

func (a *API) secrets(ctx context.Context, names ...string) ([]*orrerypb.SecretView, error) {
	response, err := a.ask(ctx, &orrerypb.Request{Body: &orrerypb.Request_ListSecrets{ListSecrets: &orrerypb.ListSecretsRequest{
		Names: names,
	}}})
	return response.GetSecrets(), err
}

func (a *API) listSecrets(c *call) error {
	secrets, err := a.secrets(c.r.Context())
	if err != nil {
		return err
	}
	c.setIndex(freshnessOf(c.r.Context()).minIndex.Load())
	all := []api.Secret{}
	for _, s := range secrets {
		all = append(all, api.FromSecret(s))
	}
	return c.list(len(all), all)
}

func (a *API) setSecret(c *call) error {
	name := c.r.PathValue("name")
	if err := orrery.CheckSecretName(name); err != nil {
		return err
	}
	value, err := c.secretValue(name)
	if err != nil {
		return err
	}
	if err := c.mayChangeSecret(name, value.Admin); err != nil {
		return err
	}
	sealed, err := a.opts.Vault.Seal(name, value.Value)
	if err != nil {
		return err
	}
	put := &orrerypb.PutSecret{Name: name, Sealed: sealed, Admin: value.Admin, Scope: value.Scope}
	if _, err := c.write("", &orrerypb.Request{Body: &orrerypb.Request_PutSecret{PutSecret: put}}); err != nil {
		return err
	}
	return c.json(http.StatusOK, "secret "+name+" is set")
}

// secretValue reads the body. Its errors never quote it.
func (c *call) secretValue(name string) (v api.SecretValue, err error) {
	body, err := c.body()
	if err != nil {
		return v, err
	}
	if json.Unmarshal(body, &v) != nil || v.Value == "" {
		return v, orrery.Invalidf(`secret %q: expected {"value": "…"} with a non-empty string`, name)
	}
	if len(v.Value) > actors.MaxSecret {
		return v, orrery.Invalidf("secret %q: the value has %d bytes: expected at most %d", name, len(v.Value), actors.MaxSecret)
	}
	return v, nil
}

// mayChangeSecret rejects changes of admin secrets by other callers. The state checks this again, since the
// secret may have changed.
func (c *call) mayChangeSecret(name string, admin bool) error {
	if c.require(adminCluster) == nil {
		return nil
	}
	known, err := c.api.secrets(c.r.Context(), name)
	if err != nil {
		return err
	}
	if admin || slices.ContainsFunc(known, (*orrerypb.SecretView).GetAdmin) {
		return orrery.Errorf(orrery.Forbidden, "secret %q is reserved for jobs written by admins and needs the role admin in the whole cluster; %s", name, c.who.describe())
	}
	return nil
}

type removeSecretParams struct {
	Force bool `query:"force" doc:"remove it even if jobs refer to it; their next runs fail"`
}

func (a *API) removeSecret(c *call, q removeSecretParams) error {
	name := c.r.PathValue("name")
	if err := c.mayChangeSecret(name, false); err != nil {
		return err
	}
	remove := &orrerypb.RemoveSecret{Name: name, Force: q.Force}
	if _, err := c.write("", &orrerypb.Request{Body: &orrerypb.Request_RemoveSecret{RemoveSecret: remove}}); err != nil {
		return err
	}
	return c.json(http.StatusOK, "secret "+name+" is removed")
}

// missingSecrets warns about secrets that a job refers to but that are not set. They may be set later, but
// until then its runs fail.
func (a *API) missingSecrets(job orrery.Job) (warnings []string) {
	names := job.SecretNames()
	if len(names) == 0 {
		return nil
	}
	known, err := a.secrets(context.Background(), names...)
	if err != nil {
		return nil // the write reports the error
	}
	for _, name := range names {
		if !slices.ContainsFunc(known, func(s *orrerypb.SecretView) bool { return s.GetName() == name }) {
			warnings = append(warnings, "secret "+name+" is not set, so runs will fail: set it with orrery secret set "+name)
		}
	}
	return warnings
}

// checkSecrets rejects a list with jobs that refer to secrets that the caller may not use. The state checks this
// again. Callers without the role write are exempt: they only plan the list.
func (c *call) checkSecrets(changes []jobChange) error {
	jobs := map[string][]jobChange{}
	for _, d := range changes {
		if !d.writes() {
			continue
		}
		for _, name := range d.job.SecretNames() {
			jobs[name] = append(jobs[name], d)
		}
	}
	if len(jobs) == 0 || c.require(writeScope) != nil || c.require(adminCluster) == nil {
		return nil
	}
	secrets, err := c.api.secrets(c.r.Context(), slices.Sorted(maps.Keys(jobs))...)
	if err != nil {
		return err
	}
	var invalid []api.Mistake
	for _, secret := range secrets {
		for _, d := range jobs[secret.GetName()] {
			if secret.GetAdmin() {
				invalid = append(invalid, d.source.Mistake(d.name, orrery.Invalidf("secret %q is reserved for jobs written by admins: %s", secret.GetName(), c.who.describe())))
			}
		}
	}
	if len(invalid) > 0 {
		return invalidJobs(invalid)
	}
	return nil
}
