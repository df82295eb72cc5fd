//go:build linux

package engine

import (
	"context"
	"os"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// machine is a member whose faults are applied one at a time.
type machine struct {
	*live.Member
	world *world

	mu       sync.Mutex
	onStart  []func() // called when the agent has started
	onResume []func()

	namesake *live.Member // another machine that uses its name; nil: none so far
}

// stopTimeout is how long an agent may take to shut down.
const stopTimeout = 60 * time.Second

// start starts the agent if it is down.
func (m *machine) start() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.Up() {
		if err := m.Start(); err != nil {
			m.world.fail(err)
			return
		}
	}
	m.callAll(&m.onStart)
}

func (m *machine) callAll(waiting *[]func()) {
	for _, f := range *waiting {
		f()
	}
	*waiting = nil
}

func (m *machine) crash() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.world.crashed(m.Name, false)
	m.Kill()
}

func (m *machine) losePower() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.world.crashed(m.Name, true)
	if err := m.PowerLoss(); err != nil {
		m.world.fail(err)
	}
	m.world.lostPower(m.Name)
}

func (m *machine) pause() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.Pause()
}

func (m *machine) resume() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.Resume()
	m.callAll(&m.onResume)
}

// stop shuts the agent down. If that takes too long, it records a bug and kills the agent.
func (m *machine) stop() { m.shutDown(m.Stop) }

func (m *machine) leave() { m.shutDown(m.Leave) }

func (m *machine) shutDown(how func(context.Context) error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.world.crashed(m.Name, false)
	m.Resume() // a paused agent could not shut down
	ctx, cancel := context.WithTimeout(m.world.ctx, stopTimeout)
	defer cancel()
	if err := how(ctx); err != nil && m.world.ctx.Err() == nil {
		m.world.panicked(m.Name, "graceful shutdown failed: "+err.Error())
		m.Kill()
	}
}

// upgrade shuts the agent down; the next one is the new build.
func (m *machine) upgrade() {
	m.stop()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.Upgrade(m.world.opts.Upgrade.Agent)
}

// whenBack calls f once the member has recovered from a fault of the given verb.
func (m *machine) whenBack(v scenario.Verb, f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if v == scenario.Pause {
		m.onResume = append(m.onResume, f)
	} else {
		m.onStart = append(m.onStart, f)
	}
}

func (m *machine) fillDisk() { m.world.fail(m.FillDisk()) }
func (m *machine) freeDisk() { m.world.fail(m.FreeDisk()) }

// startNamesake starts another agent with the member's name, without any data.
func (m *machine) startNamesake() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.namesake == nil {
		other, err := m.world.cluster.Namesake(m.Member)
		if err != nil {
			m.world.fail(err)
			return
		}
		other.Server, m.namesake = false, other
	}
	m.namesake.Kill()
	err := os.RemoveAll(m.namesake.DataDir())
	if err == nil {
		err = m.namesake.Start()
	}
	if err != nil {
		m.world.fail(err)
	}
}

func (m *machine) endNamesake() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.namesake != nil {
		m.namesake.Kill()
	}
}

// heal ends all faults of the member.
func (m *machine) heal() {
	m.resume()
	if m.Outdated() {
		m.crash()
	}
	m.start()
	m.freeDisk()
}
