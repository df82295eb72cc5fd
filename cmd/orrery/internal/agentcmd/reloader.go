package agentcmd

import (
	"context"
	"log/slog"
	"os"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
)

// reloadResult is the outcome of a reload.
type reloadResult struct {
	Changed     []string `json:"changed"`
	NeedRestart []string `json:"need_restart"`
	Refused     string   `json:"refused"` // why the configuration was rejected; "" on success
}

// reloader passes new configurations to the agent, one at a time.
type reloader struct {
	load     func() (config.Config, []string, error)
	log      *slog.Logger
	requests chan func(reloadResult) // from orrery reload; each request is a callback for the result
	configs  chan config.Config
	outcomes chan reloadResult
}

func (r reloader) run(ctx context.Context, hangups <-chan os.Signal) {
	for {
		answer := func(reloadResult) {}
		select {
		case <-hangups:
		case answer = <-r.requests:
		case <-ctx.Done():
			return
		}
		answer(r.reload(ctx))
	}
}

func (r reloader) reload(ctx context.Context) reloadResult {
	next, _, err := r.load()
	if err != nil {
		r.log.Error("configuration not reloaded: nothing has changed", "error", err)
		return reloadResult{Refused: err.Error()}
	}
	select {
	case r.configs <- next:
		return <-r.outcomes
	case <-ctx.Done():
		return reloadResult{Refused: "the agent is stopping"}
	}
}

// done receives the result of a reload from the agent, and passes it to the waiting call of reload.
func (r reloader) done(changed, needRestart []string, err error) {
	outcome := reloadResult{Changed: changed, NeedRestart: needRestart}
	if err != nil {
		outcome.Refused = err.Error()
	}
	r.outcomes <- outcome
}
