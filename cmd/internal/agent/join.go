package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/raftlog"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/vault"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// waitIfLeft keeps the agent of a member that has left its cluster running but idle, until its
// operator makes it join again. joins is false if ctx ended first. For other members it returns
// immediately. A configuration reloaded in the meantime is stored in o.
//
// The agent does not exit: systemd with Restart=always or Docker with unless-stopped would
// restart it in a loop, even after exit code 0.
func waitIfLeft(ctx context.Context, o *Options) (joins bool, err error) {
	for {
		file, err := openMemberFile(persistentDir(o.Config))
		if err != nil || file.get().Left.IsZero() {
			return err == nil, err
		}
		if o.Rejoin || o.Config.IsRemote() { // a remote worker has no API through which to ask for that
			return true, file.join(o.Config)
		}
		next, err := awaitJoin(ctx, *o, file)
		if err != nil || ctx.Err() != nil {
			return false, err
		}
		if next != nil {
			o.Config = *next
		}
	}
}

// persistentDir returns the data directory, or "" if the member persists nothing.
func persistentDir(c config.Config) string {
	if c.Dev {
		return ""
	}
	return c.DataDir
}

// join records that the member has joined again. The member may have a new name, unless it is the
// only server: no other could remove the old name from the log.
func (m *memberFile) join(c config.Config) error {
	was := m.get().Name
	name := cmp.Or(c.NodeName, was)
	if name != was && c.Server {
		servers, err := raftlog.ServersIn(filepath.Join(c.DataDir, "raft"))
		if err != nil {
			return err
		}
		if slices.Equal(servers, []string{was}) {
			return fmt.Errorf("node-name %q: the raft log in %s has only one server, %q, so no other can admit a new name: expected that name", name, c.DataDir, was)
		}
	}
	return m.update(func(n *memberState) {
		n.Name = name
		n.Left = time.Time{}
	})
}

// awaitJoin serves the API until the member may join, ctx ends, or the configuration changes.
func awaitJoin(ctx context.Context, o Options, file *memberFile) (next *config.Config, err error) {
	m := newClusterMember(o)
	m.name = file.get().Name
	m.file = file
	m.vault = vault.New(nil)
	m.key, err = o.Config.Key()
	if err != nil {
		return nil, fmt.Errorf("encrypt %w", err)
	}
	out := leftBackend{self: m.name, left: file.get().Left, join: make(chan struct{}, 1)}
	defer func() { err = errors.Join(err, m.close()) }()
	if err := m.openDir(); err != nil { // locks the data
		return nil, err
	}
	if err := m.serveAPI(ctx, out, out.Ready()); err != nil {
		return nil, err
	}
	m.web.start(m.fail)
	m.log.Warn("this member has left its cluster; to bring it back: orrery member join",
		"member", m.name, "left", out.left, "api", m.apiAddress())
	if o.Ready != nil {
		o.Ready(m.apiAddress())
	}
	select {
	case <-out.join:
		m.log.Info("this member is rejoining its cluster", "member", m.name)
		return nil, file.join(o.Config)
	case cfg := <-o.Reload: // an idle member starts over, so all keys apply
		applied, others := config.Changes(o.Config, cfg)
		o.reloaded(append(applied, others...), nil, nil)
		return &cfg, nil
	case err := <-m.failures:
		return nil, err
	case <-ctx.Done():
		return nil, nil
	}
}

// leftBackend is the API's backend for a member that has left. The API uses no other methods.
type leftBackend struct {
	httpapi.Backend
	self string
	left time.Time
	join chan struct{}
}

func (a leftBackend) Self() gateway.Self    { return gateway.Self{Name: a.self} }
func (a leftBackend) Leader() string        { return "" }
func (a leftBackend) Members() []api.Member { return nil }

func (a leftBackend) Ready() error {
	return check.Errorf(check.Unavailable, "%s left its cluster on %s; to bring it back: orrery member join",
		a.self, a.left.Format(time.RFC3339))
}

func (a leftBackend) Standing() gateway.Standing {
	return gateway.Standing{Since: a.left, Waits: a.Ready().Error()}
}

func (a leftBackend) Join(context.Context) error {
	wake(a.join)
	return nil
}
