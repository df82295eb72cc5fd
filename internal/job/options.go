package job

import (
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// CheckOptions checks the options of a job's executor and processors. The error has code
// Invalid. Unknown executors and processors are not checked: a member may offer them. It is
// only for new definitions: jobs stored before options were checked may fail it, and still run.
func (j Job) CheckOptions() error {
	for err := range j.optionProblems() {
		return err
	}
	return nil
}

// OptionProblems returns the errors that CheckOptions would report one after another.
func (j Job) OptionProblems() []error { return slices.Collect(j.optionProblems()) }

func (j Job) optionProblems() iter.Seq[error] {
	return func(yield func(error) bool) {
		if j.Executor == option.ExecutorHTTP {
			if _, err := option.ParseCall(j.ExecutorConfig["url"]); err == nil { // as in Dkron's documentation of grpc
				yield(check.Fieldf("executor", "the url names a gRPC method, which http cannot call: expected grpc"))
				return
			}
		}
		if set, ok := option.OfExecutor(j.Executor); ok {
			config := j.ExecutorConfig
			if j.Compat == schedule.CompatDkron && !RunsPods(&j) { // Dkron has no pods
				config, _ = option.EffectiveInDkron(set, config)
			}
			for err := range option.Problems(set, config) {
				if !yield(check.Within("executor_config", err)) {
					return
				}
			}
		}
		if err := j.checkParamsInOptions(); err != nil && !yield(err) {
			return
		}
		if err := j.checkArguments(); err != nil && !yield(check.Within("executor_config", err)) {
			return
		}
		for _, name := range check.SortedKeys(j.Processors) {
			if set, ok := option.OfProcessor(name); ok {
				for err := range option.Problems(set, j.Processors[name]) {
					if !yield(check.Within("processors", check.Within(name, err))) {
						return
					}
				}
			}
		}
	}
}

// OptionWarnings lists, one per line, options of a valid job that are probably mistakes or have
// no effect.
func (j Job) OptionWarnings() (all []string) {
	for _, name := range check.SortedKeys(j.Processors) {
		if set, ok := option.OfProcessor(name); !ok || set.Later {
			all = append(all,
				"processors: "+check.Quote(name)+
					" is not built in: it only works on members with a plugin of that name")
		}
	}
	set, ok := option.OfExecutor(j.Executor)
	if !ok {
		return all
	}
	if j.Compat == schedule.CompatDkron {
		_, without := option.EffectiveInDkron(set, j.ExecutorConfig)
		for _, name := range without {
			all = append(all,
				"executor_config: "+check.Quote(name)+" is ignored, as in Dkron: "+
					set.Name+" has no such option or value")
		}
	}
	for _, name := range check.SortedKeys(set.Ignored) {
		if value, why := j.ExecutorConfig[name], set.Ignored[name]; value != "" && value != "0" && why != "" {
			all = append(all, "executor_config: "+name+" is ignored: "+why)
		}
	}
	for _, warning := range option.WarnReferences(set, j.ExecutorConfig) {
		all = append(all, "executor_config: "+warning)
	}
	config := j.ExecutorConfig
	if j.Compat == schedule.CompatDkron {
		all = append(all, j.warnSplit()...)
		config = j.withDkronDefaults().ExecutorConfig
	}
	if _, ok := option.NeedsShellWith(config["command"], j.Params.Names()); ok &&
		len(j.Params) > 0 && j.Executor == option.ExecutorShell && config["shell"] == "" {
		config = withEntry(maps.Clone(config), "shell", "true") // variables are how commands get values
	}
	for _, warning := range option.WarnValues(set, config) {
		all = append(all, "executor_config: "+warning)
	}
	return all
}

// CheckOptionsOfEdit is CheckOptions for a job that replaces stored. It accepts the errors that
// stored has too.
func (j Job) CheckOptionsOfEdit(stored Job) error {
	had := stored.OptionProblems()
	for err := range j.optionProblems() {
		if !slices.ContainsFunc(had, func(old error) bool { return old.Error() == err.Error() }) {
			return err
		}
	}
	return nil
}

// OuterVariables returns the sorted names of the variables that a shell job expands without setting them:
// it expects them from the agent. Parameters, ORRERY_* and the shell's own variables do not count.
//
// This is an estimate from the job's text. It cannot see what programs and script files read, and it stops
// where the command sources a file or calls eval, which may set anything.
func (j Job) OuterVariables() []string {
	if j.Executor != option.ExecutorShell ||
		(!strings.Contains(j.ExecutorConfig["command"], "$") && !strings.Contains(j.ExecutorConfig["env"], "$")) {
		return nil
	}
	return option.OuterVariables(j.ExecutorConfig, j.Params.Names())
}

// CallsWithEffect reports whether a job makes an HTTP request that is not safe to repeat, such as a POST.
func CallsWithEffect(j Job) bool {
	set, known := option.OfExecutor(j.Executor)
	if j.Executor != "http" || !known {
		return false
	}
	return !slices.Contains([]string{"GET", "HEAD", "OPTIONS"}, option.HTTPMethod(set.Read(j.ExecutorConfig)))
}
