// Package agent assembles a member from the actors and the implementations of their ports. It
// imports all parts; none of them imports it.
package agent

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"runtime"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/gossip"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/link"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/cmd/internal/web"
)

// Options are the options of an agent.
type Options struct {
	Config  config.Config
	Version string
	Network network.Network  // nil: the system's
	Now     func() time.Time // the clock that jobs are scheduled by; nil: the system's
	Log     *slog.Logger
	Level   *slog.LevelVar // of Log, changed by reloads; nil: fixed
	Manual  web.Manual     // nil: none is served

	Reload <-chan config.Config // new configurations; nil: none
	Orders <-chan Order         // orders from the operator; nil: none
	Rejoin bool                 // rejoin on start if the member had left the cluster
	Ready  func(api string)     // called with the API's address when it is ready, or "" on a remote worker; may be nil

	// Health is given the health check of a remote worker, which has no API, at the start of each incarnation. It may
	// be nil.
	Health func(check func() api.Health)

	// Reloaded is called once for each configuration from Reload: with the keys that changed and
	// those that need a restart, or with the reason why nothing changed. It may be nil.
	Reloaded func(changed, needRestart []string, err error)

	// AwaitDisk is called before each test of the data-dir, and blocks while a simulated disk hangs. It may be nil.
	AwaitDisk func()

	Simulation Simulation // observes the agent in tests; nil in production
}

// Order is an operator's request that does not come through the API.
type Order uint8

const (
	Leave    Order = iota + 1 // leave the cluster permanently, and end all attempts
	HandOver                  // transfer leadership
)

// Run runs an agent until ctx ends, the member leaves, or an error prevents it from starting or
// continuing. Its attempts continue afterwards, unless configured otherwise. A member that has
// left stays idle until an operator makes it join again.
func Run(ctx context.Context, o Options) (err error) {
	if o.Network == nil {
		o.Network = network.System()
	}
	if o.Config.DataDir == "" {
		dir, err := os.MkdirTemp("", "orrery-dev-")
		if err != nil {
			return err
		}
		o.Config.DataDir = dir
		defer os.RemoveAll(dir) // after everything else is closed; errors do not matter
	}
	if joins, err := waitIfLeft(ctx, &o); err != nil || !joins {
		return err
	}
	for {
		err := runOnce(ctx, &o)
		if !errors.As(err, new(movedError)) &&
			!errors.As(err, new(link.Superseded)) &&
			!errors.Is(err, link.ErrReleased) &&
			!errors.Is(err, link.ErrElsewhere) &&
			!errors.Is(err, gossip.ErrSameIncarnation) {
			return err
		}
	}
}

// runOnce runs one incarnation of a member, and leaves its last configuration in o for the next.
func runOnce(ctx context.Context, o *Options) (err error) {
	var m *member
	if o.Config.IsRemote() {
		m = newRemoteWorker(*o).member
	} else {
		m = newClusterMember(*o).member
	}
	defer func() {
		o.Config = *m.current.Load()
		err = errors.Join(err, m.close())
	}()
	if err := m.kind.open(ctx); err != nil {
		return err
	}
	if err := m.start(ctx); err != nil {
		return err
	}
	if o.Ready != nil {
		o.Ready(m.kind.apiAddress())
	}
	return m.serve(ctx)
}

// serve handles operators' requests until the agent ends.
func (m *member) serve(ctx context.Context) error {
	for {
		var poll <-chan time.Time
		if m.file.get().Leaves {
			if m.mayLeave() {
				m.leave()
				return nil
			}
			poll = time.After(leavePollInterval)
		}
		select {
		case <-ctx.Done():
			m.stop()
			return nil
		case <-poll:
		case <-m.leaveChanged:
		case err := <-m.failures:
			if moved, is := err.(movedError); is {
				m.leaveFormerCluster(moved.cluster)
			}
			if errors.Is(err, link.ErrElsewhere) {
				return m.rehome(err)
			}
			return m.kind.prepareEnd(err)
		case order := <-m.opts.Orders:
			if order == Leave {
				m.requestLeave(true)
			} else {
				m.loops.Go(m.kind.handOver)
			}
		case cfg := <-m.opts.Reload:
			m.reload(cfg)
		}
	}
}

// fail stops the agent. Only the first error is reported, as others follow from it.
func (m *member) fail(err error) {
	select {
	case m.failures <- err:
	default:
	}
}

// stop stops the member in order: leadership is transferred, and attempts are left running,
// awaited or ended, as configured. Pods that have started are not awaited: the next agent takes them over.
func (m *member) stop() {
	m.log.Info("stopping")
	if m.disk.hangs() {
		m.log.Warn("the agent can exit only when its disk responds, since no signal interrupts a write that hangs")
	}
	m.drain()
	m.kind.handOver()
	if m.cfg.ConnectEphemeral {
		m.stopForGood()
		return
	}
	switch m.cfg.Stop {
	case "wait":
		began := time.Now()
		m.awaitDependent()
		m.awaitOutput(m.cfg.StopTimeout - time.Since(began))
	case "end":
		m.endAttempts()
		m.awaitOutput(lastOutputTimeout)
	default:
		m.outputs.sender.Flush()
		m.await(
			"the output of ended attempts to reach the archive",
			min(lastOutputTimeout, m.cfg.StopTimeout),
			func() bool { return m.outputs.sender.Backlog().Waiting == 0 },
		)
	}
}

// warnPrivateTmp warns if the agent's unit has PrivateTmp: systemd empties that /tmp when the agent
// stops, although jobs keep running.
func (m *member) warnPrivateTmp() {
	if runtime.GOOS != "linux" {
		return
	}
	if mounts, err := os.ReadFile("/proc/self/mountinfo"); err == nil && hasPrivateTmp(string(mounts)) {
		m.log.Warn("systemd deletes the files of running jobs in /tmp when this agent restarts: in its unit, replace PrivateTmp=yes with TemporaryFileSystem=/tmp:mode=1777 /var/tmp:mode=1777")
	}
}

// hasPrivateTmp reports from mountinfo whether /tmp is a directory that systemd removes with its unit.
func hasPrivateTmp(mounts string) bool {
	for line := range strings.Lines(mounts) {
		fields := strings.Fields(line)
		if len(fields) > 4 && fields[4] == "/tmp" && strings.Contains(fields[3], "/systemd-private-") {
			return true
		}
	}
	return false
}
