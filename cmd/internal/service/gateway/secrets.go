package gateway

import (
	"slices"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/vault"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Values of secrets are never returned. They are encrypted here, before they are sent to the cluster, and errors never
// contain them.

func secretsRequest(names []string, sealed bool) *orrerypb.Request {
	return &orrerypb.Request{
		Body: &orrerypb.Request_ListSecrets{ListSecrets: &orrerypb.ListSecretsRequest{Names: names, Sealed: sealed}},
	}
}

// Secrets describes those of the named secrets that are set or, without names, all.
func (c *Client) Secrets(names ...string) ([]*orrerypb.SecretView, error) {
	response, err := c.read(secretsRequest(names, false))
	return response.GetSecrets(), err
}

// SecretsOfOtherKeys returns the secrets that were not encrypted with the cluster's present key, with their sealed values:
// those that a former key in this member's configuration opens, and the others.
func (c *Client) SecretsOfOtherKeys() (former, unreadable []*orrerypb.SecretView, _ error) {
	request := secretsRequest(nil, false)
	request.GetListSecrets().WithoutMark = c.gateway.vault.Mark()
	response, err := c.read(request)
	if len(response.GetSecrets()) == 0 {
		return nil, nil, err
	}
	var names []string
	for _, secret := range response.GetSecrets() {
		names = append(names, secret.GetName())
	}
	all, err := c.SealedSecrets(names)
	for _, secret := range all {
		if _, err := c.gateway.vault.Open(secret.GetName(), secret.GetSealed()); err == nil {
			former = append(former, secret)
		} else {
			unreadable = append(unreadable, secret)
		}
	}
	return former, unreadable, err
}

// ResealSecrets encrypts the secrets of former keys with the present one, after which members need not know those keys.
func (c *Client) ResealSecrets() error {
	former, _, err := c.SecretsOfOtherKeys()
	for _, secret := range former {
		put := &orrerypb.PutSecret{Name: secret.GetName(), Replaces: secret.GetSealed()}
		put.Sealed = c.gateway.vault.Reseal(c.gateway.vault, put.Name, put.Replaces)
		body := &orrerypb.Request{Body: &orrerypb.Request_PutSecret{PutSecret: put}}
		if _, err := c.write(change{action: store.ActionSetSecret, target: put.Name, body: body}); err != nil {
			return err
		}
	}
	return err
}

// SealedSecrets is Secrets with their encrypted values.
func (c *Client) SealedSecrets(names []string) ([]*orrerypb.SecretView, error) {
	response, err := c.read(secretsRequest(names, true))
	return response.GetSecrets(), err
}

// LatestSealedSecrets is SealedSecrets from the leader. See also [CheckSealed].
func (c *Client) LatestSealedSecrets(names []string) ([]*orrerypb.SecretView, error) {
	response, err := c.readFromLeader(secretsRequest(names, true))
	return response.GetSecrets(), err
}

// PutSecret creates or replaces a secret. One that is or becomes reserved for admins needs an admin of
// the whole cluster.
func (c *Client) PutSecret(name string, v api.SecretValue) error {
	if err := c.mayChangeSecret(name, v.Admin); err != nil {
		return err
	}
	if err := c.checkKey(name, v.Value); err != nil {
		return err
	}
	sealed, err := c.gateway.vault.Seal(name, v.Value)
	if err != nil {
		return err
	}
	_, err = c.write(change{
		action: store.ActionSetSecret, target: name,
		body: &orrerypb.Request{
			Body: &orrerypb.Request_PutSecret{
				PutSecret: &orrerypb.PutSecret{Name: name, Sealed: sealed, Admin: v.Admin, Scope: v.Scope},
			},
		},
	})
	return err
}

// RemoveSecret removes a secret that no job refers to or, with force, any.
func (c *Client) RemoveSecret(name string, force bool) error {
	if err := c.mayChangeSecret(name, false); err != nil {
		return err
	}
	_, err := c.write(change{
		action: store.ActionRemoveSecret, target: name,
		body: &orrerypb.Request{
			Body: &orrerypb.Request_RemoveSecret{RemoveSecret: &orrerypb.RemoveSecret{Name: name, Force: force}},
		},
	})
	return err
}

// mayChangeSecret rejects changes of admin secrets by other callers. The state checks this again, since the
// secret may have changed.
func (c *Client) mayChangeSecret(name string, admin bool) error {
	if c.Caller().IsAdmin() {
		return nil
	}
	known, err := c.Secrets(name)
	if err != nil {
		return err
	}
	if admin || slices.ContainsFunc(known, (*orrerypb.SecretView).GetAdmin) {
		return check.Errorf(
			check.Forbidden,
			"secret %q is reserved for jobs written by admins and needs the role admin in the whole cluster; %s",
			name,
			c.Caller().Describe(),
		)
	}
	return nil
}

// Seal checks the values of parameters and encrypts the secret ones, which the leader can no longer check.
func (c *Client) Seal(params job.Params, values map[string]string) (*orrerypb.Values, error) {
	if err := params.Check(job.Given{Values: values}); err != nil {
		return nil, err
	}
	given, err := c.SealUnchecked(params, values)
	return wire.FromGiven(given), err
}

// SealUnchecked is Seal for values that the caller has checked.
func (c *Client) SealUnchecked(params job.Params, values map[string]string) (job.Given, error) {
	return params.Seal(values, c.gateway.vault.Seal)
}

// SealResults hides the results at the secret paths, and returns their values sealed. A cluster without a key keeps
// them as they are.
func (c *Client) SealResults(
	results map[string]string, secret []string,
) (shown map[string]string, sealed map[string][]byte, err error) {
	key := c.gateway.vault.ResultsKey()
	if key == nil {
		return results, nil, nil
	}
	shown, hidden := job.HideResults(results, secret, task.Masks(nil).ApplyWith)
	sealed, err = vault.SealResults(key, hidden)
	return shown, sealed, err
}
