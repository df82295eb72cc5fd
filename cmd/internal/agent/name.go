package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/raftlog"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/transport"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// A member's name belongs to its data, not to its host: a server's vote and its running attempts are tied to it. So a
// recreated container with another host name keeps its name.

func (m *clusterMember) openName(context.Context) error {
	given, stored := m.cfg.NodeName, m.file.get().Name
	host, err := m.hostName()
	if err != nil {
		return err
	}
	if stored == "" && m.cfg.Server && !m.cfg.Dev {
		stored, err = m.nameInLog(given, host)
		if err != nil {
			return err
		}
	}
	if isRenamed(given, stored) {
		return fmt.Errorf("node-name %q: %s has the data of member %q: expected that name, or none, or another data-dir. "+
			"To rename a member, run orrery member leave, start it under the new name, then run orrery member join",
			given, m.cfg.DataDir, stored)
	}
	return m.chooseName(stored, host)
}

// openName accepts a new name until the worker is admitted, since its first name may have been taken.
func (m *remoteWorker) openName(context.Context) error {
	given, was := m.cfg.NodeName, m.file.get()
	host, err := m.hostName()
	if err != nil {
		return err
	}
	if isRenamed(given, was.Name) && was.Cluster != "" {
		return fmt.Errorf("node-name %q: %s has the data of member %q: expected that name, or none, or an empty data-dir",
			given, m.cfg.DataDir, was.Name)
	}
	return m.chooseName(was.Name, host)
}

func isRenamed(given, stored string) bool { return given != "" && stored != "" && given != stored }

// hostName returns the name of the machine. If that is not available, it fails only if the member has no other name.
func (m *member) hostName() (string, error) {
	host, err := os.Hostname()
	if err != nil && m.cfg.NodeName == "" && m.file.get().Name == "" {
		return "", fmt.Errorf("node-name: missing, and the host name is not available: %w", err)
	}
	return host, nil
}

// chooseName sets and saves the member's name: the configured one, or else the stored one, or else that of the host.
func (m *member) chooseName(stored, host string) error {
	m.name = cmp.Or(m.cfg.NodeName, stored, host)
	if m.cfg.NodeName == "" && host != "" && host != m.name {
		m.log.Info("this member keeps the name stored in its data directory",
			"member", m.name, "host", host, "data_dir", m.cfg.DataDir)
	}
	if err := check.MemberName(m.name); err != nil {
		return fmt.Errorf("node-name %q: %w", m.name, err)
	}
	m.save("the member's name will change with the host name", func(n *memberState) { n.Name = m.name })
	return nil
}

// nameInLog returns the name of the server that owns a log written by a release that did not
// store names, or "" if it is unknown.
func (m *clusterMember) nameInLog(given, host string) (string, error) {
	servers, err := raftlog.ServersIn(filepath.Join(m.cfg.DataDir, "raft"))
	if err != nil || len(servers) == 0 || slices.Contains(servers, given) ||
		(given == "" && slices.Contains(servers, host)) {
		return "", err
	}
	if len(servers) == 1 {
		return servers[0], nil
	}
	m.log.Warn("this server is not among the raft servers in its data directory: if its host name has changed, set node-name to the old one",
		"servers", strings.Join(servers, ", "), "host", host, "data_dir", m.cfg.DataDir)
	return "", nil
}

// rejection returns an error while another member has the same name, or the leader refuses this one.
func (m *clusterMember) rejection() error {
	if err := m.gossip.NameConflict(); err != nil {
		return err
	}
	return m.transport.Refusal(m.leader.get())
}

// supersededGrace is how long the leader must reject this incarnation before the agent exits: long
// enough to replace a leader that was wrong.
const supersededGrace = 10 * time.Second

// exitIfSuperseded stops an incarnation that the leader rejects permanently, for example because
// another machine used the name while this one was suspended. Only a new incarnation is accepted.
func exitIfSuperseded(ctx context.Context, rejection func() error, fail func(error)) {
	tick := time.Tick(time.Second)
	accepted := time.Now()
	for {
		select {
		case now := <-tick:
			err := rejection()
			if !errors.Is(err, transport.ErrOver) {
				accepted = now
			} else if now.Sub(accepted) > supersededGrace {
				fail(fmt.Errorf("%w: %w", err, transport.ErrOver))
				return
			}
		case <-ctx.Done():
			return
		}
	}
}
