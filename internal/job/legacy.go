package job

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// Release 1.0.0 gave a meaning to some texts in options. A job with Legacy keeps their earlier one. Its
// definition stays as it was written, and is translated for each attempt. This file lists all such texts.

// LegacyChange is an option whose meaning depends on [Job.Legacy].
type LegacyChange struct {
	Option string // its path in a definition, such as executor_config.env
	Now    string // a clause that says what it means without Legacy; it shows no value
}

// LegacyChanges returns the options of a job whose meaning depends on Legacy, whether or not that is set.
func (j Job) LegacyChanges() (all []LegacyChange) {
	if _, differs := j.legacyVariables(); differs {
		all = append(all, LegacyChange{
			"executor_config.env",
			"export and the quotes around a value are removed, and commas in quotes do not split it",
		})
	}
	if j.legacyWithoutShell() {
		all = append(all, LegacyChange{"executor_config.command", "it runs in a shell, because it contains $$"})
	}
	var withParams []string
	for name, text := range j.ExecutorConfig {
		if option.MentionsParam(text) {
			withParams = append(withParams, name)
		}
	}
	slices.Sort(withParams)
	for _, name := range withParams {
		all = append(all, LegacyChange{"executor_config." + name, `{{param "NAME"}} refers to a parameter or the date`})
	}
	if j.legacyOctets() {
		all = append(all, LegacyChange{
			"processors.syslog.address", "messages end with a newline instead of beginning with their length",
		})
	}
	return all
}

// Translated returns a job with Legacy with options that mean the same in every release since 48d6b2b, and
// any other job unchanged. Only {{param "NAME"}} has no translation, so Legacy stays set: the caller must not
// fill in parameters. Translated does not modify j's maps, and is idempotent.
func (j Job) Translated() Job {
	if !j.Legacy {
		return j
	}
	if env, differs := j.legacyVariables(); differs {
		j.ExecutorConfig = withEntry(maps.Clone(j.ExecutorConfig), "env", env)
	}
	if j.legacyWithoutShell() {
		j.ExecutorConfig = withEntry(maps.Clone(j.ExecutorConfig), "shell", "false")
	}
	if j.legacyOctets() {
		options := withEntry(maps.Clone(j.Processors[option.ProcessorSyslog]), "framing", "octets")
		j.Processors = withEntry(maps.Clone(j.Processors), option.ProcessorSyslog, options)
	}
	return j
}

// legacyVariables returns the option env with its earlier meaning, if that differs.
func (j Job) legacyVariables() (env string, differs bool) {
	if j.Executor != option.ExecutorShell {
		return "", false
	}
	return option.LegacyVariables(j.ExecutorConfig["env"])
}

// legacyWithoutShell reports whether a command only needs a shell for its $$, which used to be plain text.
func (j Job) legacyWithoutShell() bool {
	command := j.ExecutorConfig["command"]
	if j.Executor != option.ExecutorShell || j.ExecutorConfig["shell"] != "" || !strings.Contains(command, "$$") {
		return false
	}
	for strings.Contains(command, "$$") { // the last $ may begin another expansion
		command = strings.ReplaceAll(command, "$$", "%$")
	}
	_, before := option.NeedsShell(command)
	_, now := option.NeedsShell(j.ExecutorConfig["command"])
	return now && !before
}

// legacyOctets reports whether the processor syslog has the one kind of address whose default framing changed.
func (j Job) legacyOctets() bool {
	options := j.Processors[option.ProcessorSyslog]
	return options["framing"] == "" && tcpPort514.MatchString(options["address"])
}

var tcpPort514 = regexp.MustCompile(`(?i)^\s*tcp://(?:\[[^\]]*\]|[^:/]*)(?::514)?(?:/.*)?\s*$`)

// checkedOptions returns the executor's options as validation should see them: with Legacy, they are
// translated, and nothing in them looks like a reference to a parameter.
func (j Job) checkedOptions() map[string]string {
	if !j.Legacy {
		return j.ExecutorConfig
	}
	options := maps.Clone(j.Translated().ExecutorConfig)
	for name, text := range options {
		options[name] = option.WithoutParams(text)
	}
	return options
}

func (j Job) checkLegacy(ClusterConfig) error {
	if j.Legacy && len(j.Params) > 0 {
		return check.Fieldf(
			"legacy", "such a job cannot have params: remove legacy; orrery job plan shows what that changes",
		)
	}
	return nil
}
