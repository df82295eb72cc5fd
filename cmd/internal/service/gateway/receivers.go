package gateway

import (
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/receiver"
)

// PutReceiver creates a receiver, or replaces its address and whether it gets incidents. The error is Conflict if the name is
// that of another service, or if there are too many.
func (c *Client) PutReceiver(id receiver.ID, address string) error {
	all, err := c.receivers()
	former, exists := all[id.Name]
	base := func(id receiver.ID) string { return strings.TrimSuffix(id.Service, receiver.IncidentsSuffix) }
	switch {
	case err != nil:
		return err
	case exists && base(former) != base(id):
		return check.Errorf(check.Conflict, "receiver %s is for %s: delete it first, or choose another name",
			id.Name, base(former))
	case !exists && len(all) >= receiver.Max:
		return check.Errorf(check.Conflict, "the cluster has %d receivers, the maximum: delete one", len(all))
	case exists && former != id: // the option is part of the secret's name
		if err := c.Part("/former").RemoveSecret(former.SecretName(), false); err != nil {
			return err
		}
	}
	return c.PutSecret(id.SecretName(), api.SecretValue{Value: address, Admin: true, Scope: access.AllScopes})
}

// DeleteReceiver deletes a stored receiver.
func (c *Client) DeleteReceiver(name string) error {
	all, err := c.receivers()
	if err != nil {
		return err
	}
	id, exists := all[name]
	if !exists {
		c = c.Unless(check.Errorf(check.NotFound, "the cluster stores no receiver %q", name))
	}
	return c.RemoveSecret(id.SecretName(), false)
}

// receivers returns the stored receivers by name, from the leader.
func (c *Client) receivers() (map[string]receiver.ID, error) {
	request := secretsRequest(nil, false)
	request.GetListSecrets().Prefix = receiver.SecretPrefix
	response, err := c.readFromLeader(request)
	all := map[string]receiver.ID{}
	for _, secret := range response.GetSecrets() {
		if id, ok := receiver.Of(secret); ok {
			all[id.Name] = id
		}
	}
	return all, err
}
