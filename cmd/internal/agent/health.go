package agent

import (
	"os"

	"github.com/orrery-scheduler/orrery/internal/health"
)

// currentHealth returns the member's health, as the Executor has last announced it.
func (m *member) currentHealth() health.State {
	state, _ := m.health.Load().(health.State)
	return state
}

// healthChanged records and logs an announcement of the Executor.
func (m *member) healthChanged(state health.State) {
	before := m.currentHealth()
	m.health.Store(state)
	if state.Trouble == before.Trouble {
		return
	}
	switch state.Trouble {
	case health.DiskHangs:
		m.log.Error("this member cannot write to its disk: a write does not return")
	case health.DiskFails:
		m.log.Error("this member cannot write to its disk: job output is lost, "+
			"and a server stops voting when its raft log cannot grow", "error", state.Cause)
	case health.TempFails:
		m.log.Error("jobs cannot store their results: this member's temporary directory "+state.Cause, "dir", os.TempDir())
	case health.StartsHang:
		m.log.Error("this member cannot start jobs: its supervisor does not answer")
	case health.EarlierHangs:
		m.log.Error("this member cannot manage some of its jobs: their supervisor does not answer", "supervisor", state.Cause)
	case health.StartsFail:
		m.log.Error("this member cannot start jobs", "error", state.Cause)
	default:
		m.log.Info("this member is healthy again")
	}
}
