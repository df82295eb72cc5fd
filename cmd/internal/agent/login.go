package agent

import (
	"fmt"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/login"
)

// prepareLogin gives the API its identity provider, if one is configured. That needs no connection.
func (m *clusterMember) prepareLogin(next config.Config) (func(), error) {
	provider, err := next.Login()
	if err != nil {
		return nil, fmt.Errorf("oidc-ca-file: %w", err)
	}
	return func() {
		if provider.Issuer != "" {
			m.api.Auth.SetProvider(login.New(provider, m.opts.Network), next.ExternalURL, next.LoginLasts)
		}
	}, nil
}
