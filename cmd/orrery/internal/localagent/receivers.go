package localagent

import (
	"errors"
	"os"
	"strings"

	"github.com/spf13/pflag"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
	"github.com/orrery-scheduler/orrery/cmd/internal/notify"
)

// receiverErrors drops configuration errors that do not concern notifications. Other settings, such as
// the cluster's secret, may be readable only by the agent.
func receiverErrors(err error) error {
	var problems, ours config.Problems
	if !errors.As(err, &problems) {
		return err
	}
	for _, p := range problems {
		if p.Key == "" || p.Key == "config" || p.Key == "notify" ||
			p.Key == "external-url" || p.Key == "cronitor-endpoint" ||
			strings.HasPrefix(p.Key, "mail-") || strings.Contains(p.Key, "webhook-") {
			ours = append(ours, p)
		}
	}
	if len(ours) == 0 {
		return nil
	}
	return ours
}

// Receivers returns the receivers of notifications that the local agent's configuration file and the environment
// define. flags are those of the running command, whose --config can name the file.
func Receivers(flags *pflag.FlagSet) (notify.Hooks, error) {
	cfg, _, err := config.Load(config.Source{Flags: flags, Environ: os.Environ()})
	if err := receiverErrors(err); err != nil {
		return notify.Hooks{}, err
	}
	return cfg.Hooks()
}
