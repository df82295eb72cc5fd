package agent

import (
	"log/slog"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

const (
	// The agent's memory is short from shortFrom percent of its limit, until it is below shortUntil percent. The gap
	// keeps each garbage collection from ending the problem.
	shortFrom  = 80
	shortUntil = 70

	// memoryReadEvery is how long a reading is used. Requests ask for it far more often.
	memoryReadEvery = 2 * time.Second
)

// memoryGauge notices that the agent nears its memory limit. The zero value is ready, and safe for concurrent use.
type memoryGauge struct {
	mu     sync.Mutex
	readAt time.Time
	short  *api.MemoryUse
}

// shortage returns the agent's use of memory if that is near the limit, and otherwise nil. It logs when a shortage
// begins. read returns bytes, and a limit of 0 if there is none.
func (g *memoryGauge) shortage(now time.Time, read func() (used, limit int64), log *slog.Logger) *api.MemoryUse {
	g.mu.Lock()
	defer g.mu.Unlock()
	if now.Sub(g.readAt) < memoryReadEvery {
		return g.short
	}
	g.readAt = now
	used, limit := read()
	wasShort := g.short != nil
	g.short = nil
	if limit > 0 && (100*used >= shortFrom*limit || (wasShort && 100*used >= shortUntil*limit)) {
		g.short = &api.MemoryUse{Used: used, Limit: limit}
	}
	if g.short != nil && !wasShort {
		log.Warn("the agent is near its memory limit", "used_bytes", used, "limit_bytes", limit)
	}
	return g.short
}
