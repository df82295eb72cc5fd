package agent

import (
	"context"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/docker"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/status"
)

const (
	// engineInterval is how often a member tests a container engine that works. It is long, because a test wakes an
	// engine that systemd starts on demand.
	engineInterval = 30 * time.Second

	// engineRetry is the pause after a failed test. Only the second failure in a row is reported.
	engineRetry = 2 * time.Second

	// engineTimeout bounds a test. Even a busy engine answers it much sooner.
	engineTimeout = 10 * time.Second
)

// watchEngine tests the member's container engine until ctx ends, if it has one. While other members take the containers
// that this one refuses, nothing else shows that the engine is down.
func (m *member) watchEngine(ctx context.Context) {
	if m.cfg.Docker == "" {
		return
	}
	for failures := 0; ; {
		err, pause := m.pingEngine(ctx), engineRetry
		switch {
		case ctx.Err() != nil:
			return
		case err == nil:
			failures = 0
			pause = engineInterval
			if m.engineError.Swap(nil) != nil {
				m.log.Info("the container engine answers again")
			}
		default:
			failures++
			if failures > 1 && m.engineError.Swap(&err) == nil {
				m.log.Error("this member cannot reach its container engine", "docker", m.cfg.Docker, "error", err)
			}
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return
		}
	}
}

func (m *member) pingEngine(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, engineTimeout)
	defer cancel()
	return docker.Ping(ctx, m.cfg.Docker, m.cfg.RunAs)
}

var _, _ status.EngineUser = backend{}, workerBackend{}

// EngineError implements [status.EngineUser].
func (m *member) EngineError() error {
	if err := m.engineError.Load(); err != nil {
		return *err
	}
	return nil
}
