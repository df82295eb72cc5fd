package job

import (
	"cmp"
	"maps"
	"strconv"
	"strings"
	"time"

	"github.com/kballard/go-shellquote"

	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// This file translates Dkron's implicit defaults into our settings, so that little else needs to
// know Dkron's rules. The exceptions are Placement, which also has an older setting, and the run
// counters in package store.

// asDkron reports whether the job follows Dkron's rules.
func (j Job) asDkron(cfg ClusterConfig) bool {
	return cmp.Or(j.Compat, cfg.Compat) == schedule.CompatDkron
}

// ignoresTimezone reports whether the job's Timezone has no effect on its schedule: Dkron only
// applies it to fields.
func (j Job) ignoresTimezone(cfg ClusterConfig) bool {
	return j.asDkron(cfg) && strings.HasPrefix(j.Schedule, "@")
}

// withDkronDefaults sets unset fields to Dkron's defaults.
func (j Job) withDkronDefaults() Job {
	setDefault(&j.Retry.Node, RetrySame)
	setDefault(&j.Retry.Backoff, Backoff{Initial: 500 * time.Millisecond, Max: 10 * time.Second, Jitter: -1})
	if defaults := dkronOptions[j.Executor]; defaults != nil {
		options := maps.Clone(defaults)
		for name, value := range j.ExecutorConfig {
			if value != "" || defaults[name] == "" {
				options[name] = value
			}
		}
		j.ExecutorConfig = options
	}
	if j.Executor == option.ExecutorShell {
		j.splitAsDkron()
		if env, differs := option.DkronVariables(j.ExecutorConfig["env"]); differs {
			j.ExecutorConfig["env"] = env
		}
	}
	return j
}

// dkronOptions are the option values that reproduce the defaults of Dkron's executors.
var dkronOptions = map[string]map[string]string{
	option.ExecutorShell: {"shell": "false", "keep_children": "true"},
	option.ExecutorHTTP:  {"expectCode": "100-599", "redirectPost": "true"},
}

// splitAsDkron requotes a command that runs without a shell, so that it has the arguments that
// Dkron would pass. A command that Dkron cannot split is left unchanged.
func (j *Job) splitAsDkron() {
	shell := j.ExecutorConfig["shell"]
	if on, _ := strconv.ParseBool(shell); on || shell == option.ShellScript || shell == option.DefaultShell {
		return
	}
	j.ExecutorConfig["shell"] = "false"
	if words, ok := option.DkronSplit(j.ExecutorConfig["command"]); ok && len(words) > 0 {
		j.ExecutorConfig["command"] = shellquote.Join(words...)
	}
}

// warnSplit warns of a command that was probably meant for a shell.
func (j Job) warnSplit() []string {
	operator, ok := option.NeedsShell(j.ExecutorConfig["command"])
	if !ok || j.Executor != option.ExecutorShell || j.withDkronDefaults().ExecutorConfig["shell"] != "false" {
		return nil
	}
	return []string{
		"executor_config: command: contains " + operator +
			" but runs without a shell, as in Dkron; write shell: true to use one",
	}
}
