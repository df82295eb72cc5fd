package job

import (
	"strings"

	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// optionFeatures has the options that an earlier release ignores, by executor or processor. A whole processor has the
// option "".
var optionFeatures = map[[2]string]placement.Features{
	{option.ExecutorShell, "keep_children"}: placement.EarlyOptions,
	{option.ExecutorShell, "success_codes"}: placement.Scripts,
	{"syslog", ""}:                          placement.EarlyOptions,
	{"fluent", ""}:                          placement.EarlyOptions,
	{option.ExecutorHTTP, "idempotencyKey"}: placement.DeliveryOptions,
	{option.ExecutorHTTP, "redirectPost"}:   placement.DeliveryOptions,
	{"syslog", "framing"}:                   placement.DeliveryOptions,
	{"fluent", "sharedKeyFile"}:             placement.DeliveryOptions,
}

// variableFeatures has the variables that the first release does not set.
var variableFeatures = map[string]placement.Features{
	"ORRERY_DATE":    placement.RunVariables,
	"ORRERY_CLUSTER": placement.RunVariables,
	"ORRERY_RESULTS": placement.RunVariables,
	"ORRERY_INDEX":   placement.IndexVariables,
	ItemsVariable:    placement.ItemsFile,
	"ORRERY_TOTAL":   placement.IndexVariables,
}

var slashFeatures = map[Slash]placement.Features{SlashAllow: placement.Slashes, SlashRefuse: placement.RefusedSlashes}

// needs returns what the job's options need of a member's release. A variable that only a script reads is not seen.
func (j Job) needs() (needs placement.Features) {
	if j.Legacy { // it ran on the members of its time
		return 0
	}
	if j.mayNameSecrets() && len(option.SecretNames(j.meantExecutor(), j.ExecutorConfig)) > 0 {
		needs |= placement.Secrets
	}
	if RunsPods(&j) {
		needs |= placement.Pods
	}
	if (RunsPods(&j) || j.Executor == option.ExecutorDocker) && option.UsesKubernetesForms(j.ExecutorConfig) {
		needs |= placement.KubernetesForms
	}
	if runsScript(j) {
		needs |= placement.Scripts
	}
	if j.HasArguments() {
		needs |= placement.Arguments
	}
	for _, p := range j.AllParams() {
		needs |= slashFeatures[p.Slash]
	}
	if j.Rules == schedule.Rules6 && len(ambiguousPathParams(j)) > 0 {
		needs |= placement.FormerSlashes
	}
	for name, text := range j.ExecutorConfig {
		needs |= optionFeatures[[2]string{j.Executor, name}] | variablesIn(text)
	}
	for processor, options := range j.Processors {
		needs |= optionFeatures[[2]string{processor, ""}]
		for name := range options {
			needs |= optionFeatures[[2]string{processor, name}]
		}
	}
	return needs
}

// runsScript reports whether a job's command is run by the interpreter in its #! line.
func runsScript(j Job) bool {
	return j.Executor == option.ExecutorShell && j.ExecutorConfig["shell"] == option.ShellScript
}

// variablesIn returns the features of the variables that a text names.
func variablesIn(text string) (needs placement.Features) {
	if !strings.Contains(text, "ORRERY_") {
		return 0
	}
	for variable, feature := range variableFeatures {
		if strings.Contains(text, variable) {
			needs |= feature
		}
	}
	return needs
}
