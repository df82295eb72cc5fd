package orrerytest

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// guarded is a session with a cluster that requires tokens. Its own commands use the token admin.
type guarded struct {
	session
	url     string // without a token
	program string // the built orrery
}

// newGuarded starts a cluster of one server. It has a token for each role, which is the role's name.
func newGuarded(t *testing.T, roles ...string) guarded {
	longtest.Only(t)
	t.Parallel()
	programs, err := live.Build{}.Make(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var tokens []string
	for _, role := range append(roles, "admin") {
		tokens = append(tokens, auth.TokenLine(role, role, role))
	}
	cluster, err := live.New(live.Options{
		Programs: programs,
		Servers:  1,
		Direct:   true,
		Settings: map[string]any{"api-token": tokens},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cluster.Close() })
	if err := cluster.Start(); err != nil {
		t.Fatal(err)
	}
	address := cluster.Members()[0].URL()
	g := guarded{session{t, strings.Replace(address, "://", "://x:admin@", 1), t.TempDir()}, address, programs.Agent}
	g.until("health")
	g.apply("{calendar: first, dates: [01-01]}") // waits until the new cluster has raised the version of its state
	return g
}
