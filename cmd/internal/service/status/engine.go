package status

import "github.com/orrery-scheduler/orrery/cmd/internal/api"

// EngineUser is a [Member] that can run containers.
type EngineUser interface {
	// EngineError returns why it keeps failing to reach its container engine. It is nil if that works, or the executor
	// is off.
	EngineError() error
}

func engineErrorOf(m Member) string {
	user, ok := m.(EngineUser)
	if !ok {
		return ""
	}
	if err := user.EngineError(); err != nil {
		return api.PlainClause(err.Error())
	}
	return ""
}

// checkEngines reports the members that cannot reach their container engine.
func checkEngines(s *api.Status, members []api.Member, health []api.Health) {
	for i, m := range members {
		if health[i].EngineError != "" {
			memberTrouble.report(s, subject{name: m.Name + ":docker"},
				"%s cannot reach its container engine: %s; %s", m.Name, health[i].EngineError, cureForEngine)
		}
	}
}

const cureForEngine = "start Docker or Podman there, or correct the setting docker"
