package agent

import (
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
	"github.com/orrery-scheduler/orrery/cmd/internal/config"
)

// openName determines the member's name. It belongs to the data, not to the host: a server's
// vote and its running attempts are tied to it. So a recreated container with another host name
// keeps its name.
func (m *member) openName(context.Context) error {
	given, was := m.cfg.NodeName, m.memo.get()
	host, err := os.Hostname()
	if given == "" && was.Name == "" && err != nil {
		return fmt.Errorf("node-name: missing, and the host does not tell its name: %w", err)
	}
	if was.Name == "" && m.cfg.Server && !m.cfg.Dev {
		if was.Name, err = m.nameInLog(given, host); err != nil {
			return err
		}
	}
	switch {
	case given != "" && was.Name != "" && given != was.Name:
		return fmt.Errorf("node-name %q: %s has the data of member %q: expected that name, or none, or another data-dir. "+
			"To rename a member, run orrery leave, start it under the new name, then run orrery member join",
			given, m.cfg.DataDir, was.Name)
	case given != "":
		m.name = given
	case was.Name != "":
		m.name = was.Name
		if host != "" && host != m.name {
			m.log.Info("this member keeps the name stored in its data directory", "member", m.name, "host", host, "data_dir", m.cfg.DataDir)
		}
	default:
		m.name = host
	}
	if err := config.CheckName(m.name); err != nil {
		return fmt.Errorf("node-name %q: %w", m.name, err)
	}
	m.note("until it is, the member's name follows the host's", func(n *noted) { n.Name = m.name })
	return nil
}

// nameInLog returns the name of the server that owns a log written by a release that did not
// store names, or "" if it is unknown.
func (m *member) nameInLog(given, host string) (string, error) {
	servers, err := raftlog.ServersIn(filepath.Join(m.cfg.DataDir, "raft"))
	if err != nil || len(servers) == 0 || slices.Contains(servers, given) || given == "" && slices.Contains(servers, host) {
		return "", err
	}
	if len(servers) == 1 {
		return servers[0], nil
	}
	m.log.Warn("the log in the data directory does not name this server: if it was one of them under another host name, set that as node-name",
		"servers", strings.Join(servers, ", "), "host", host, "data_dir", m.cfg.DataDir)
	return "", nil
}

// unheard returns an error while another member has the same name, or the leader refuses this
// one.
func (m *member) unheard() error {
	if err := m.gossip.NameConflict(); err != nil {
		return err
	}
	return m.transport.Refusal(m.leader.get())
}

// overFor is how long the leader must consider this life over before it ends: long enough to
// replace a leader that was wrong.
const overFor = 10 * time.Second

// outlive ends a life that the leader considers over for good, for example because another
// machine used the name while this one was suspended: only its next life is accepted again.
func outlive(ctx context.Context, unheard func() error, fail func(error)) {
	tick := time.Tick(time.Second)
	heard := time.Now()
	for {
		select {
		case now := <-tick:
			err := unheard()
			if !errors.Is(err, transport.ErrOver) {
				heard = now
			} else if now.Sub(heard) > overFor {
				fail(fmt.Errorf("%w: %w", err, transport.ErrOver))
				return
			}
		case <-ctx.Done():
			return
		}
	}
}
