package agent

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/agent/observe"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/gossip"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/link"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/status"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// uplink implements [peers] for a remote worker, with its links to the servers.
type uplink struct {
	*link.Worker
	m *member
}

func (m *member) openUplink(context.Context) (err error) {
	m.executors = executor.Kinds(m.executorOptions(m.cfg))
	was := m.file.get()
	cfg := link.WorkerConfig{
		Proxy: http.ProxyFromEnvironment, Network: m.opts.Network, Log: m.logger("link"),
		Name: m.name, Incarnation: m.incarnation, Key: m.workerKey, Token: m.cfg.WorkerToken,
		Profile:   link.Profile{Executors: m.executors, Slots: m.capacity(), Version: m.opts.Version, Draining: m.isDraining()},
		Admission: link.Admission{Cluster: was.Cluster, ID: was.Admission}, Admitted: m.admitted,
		Post: m.fromServer, HTTP: httpapi.WorkerHandler(workerBackend{backend{m}}, task.Withheld(os.Environ(), m.cfg.JobEnv)),
	}
	if cfg.URL, err = m.cfg.ConnectURL(); err != nil {
		return fmt.Errorf("connect: %w", err)
	}
	if cfg.Roots, err = text.ReadRoots(m.cfg.ConnectCAFile); err != nil {
		return fmt.Errorf("connect-ca-file: %w", err)
	}
	if cfg.Profile.Tags, err = m.workerTags(m.cfg.Tags); err != nil {
		return err
	}
	worker := link.NewWorker(cfg)
	m.peers = uplink{worker, m}
	m.observer.Metrics.Collect(func(set observe.Set) { measureLinks(worker.Stats(), set) })
	return cfg.Profile.Check()
}

// fromServer handles a message from a link.
func (m *member) fromServer(to string, msg any) {
	if known, ok := msg.(*orrerypb.LeaderKnown); ok {
		m.onLeader(known.GetTerm(), known.GetLeader())
	}
	m.host.Post(to, msg)
}

// workerTags adds the tags that gossip would.
func (m *member) workerTags(own map[string]string) (map[string]string, error) {
	return gossip.Config{Tags: own, Datacenter: m.cfg.Datacenter, Region: m.cfg.Region, Version: m.opts.Version}.VisibleTags()
}

func (p uplink) liveServers() []string { return p.Servers() }

func (p uplink) tags() map[string]string { return p.Profile().Tags }

func (p uplink) CheckTags(own map[string]string) (err error) {
	profile := p.Profile()
	if profile.Tags, err = p.m.workerTags(own); err != nil {
		return err
	}
	return profile.Check()
}

func (p uplink) SetTags(own map[string]string) {
	if all, err := p.m.workerTags(own); err == nil { // otherwise the Roster repeats them, with the built-in ones
		p.Worker.SetTags(all)
	}
}

func (p uplink) CheckExecutors(names []string) error {
	profile := p.Profile()
	profile.Executors = names
	return profile.Check()
}

func (p uplink) SetExecutors(names []string) {
	p.Update(func(profile *link.Profile) { profile.Executors = names })
}

func (p uplink) setDrainTag(value string) {
	p.Update(func(profile *link.Profile) { profile.Draining = value != "" })
}

func (p uplink) start(ctx context.Context) {
	m := p.m
	if m.file.get().Removed { // it may have been stopped before its attempts had ended
		m.fail(link.ErrRemoved)
		return
	}
	m.log.Info("agent started", "member", m.name, "incarnation", m.incarnation, "version", m.opts.Version, "connect", m.cfg.Connect)
	if m.opts.Health != nil {
		m.opts.Health(status.New(workerBackend{backend{m}}, nil, nil).Health)
	}
	m.loops.Go(func() {
		if err := p.Run(ctx); err != nil {
			m.fail(err)
		}
	})
}

// workerBackend is a remote worker as [httpapi.WorkerHandler] sees it.
type workerBackend struct{ backend }

func (b workerBackend) Self() gateway.Self {
	return gateway.Self{Name: b.name, Version: b.opts.Version}
}

func (b workerBackend) Ready() error {
	switch servers := b.peers.liveServers(); {
	case len(servers) == 0:
		return orrery.Errorf(orrery.Unavailable, "%s has no link to a server at %s: its log says why", b.name, b.cfg.Connect)
	case !slices.Contains(servers, b.Leader()):
		return orrery.Errorf(orrery.Unavailable, "%s has links to %s, but none to a leader", b.name, joinNames(servers))
	}
	return nil
}

func (b workerBackend) Standing() gateway.Standing {
	s := gateway.Standing{CaughtUp: true, ClockAhead: b.observer.ClockAhead(), Unsent: b.outputs.unsent()}
	if err := b.unwritable(); err != nil {
		s.Unwritable = err.Error()
	}
	return s
}
