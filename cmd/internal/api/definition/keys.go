package definition

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text/yaml"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// This file reads the keys that are not fields of [api.Job]: an executor's name, script, the options beside a command,
// backoff, and the long form of retries. It is the inverse of [api.Job.AsWritten].

var (
	commandKeys  = api.CommandKeys()
	executorKeys = api.ExecutorKeys()
)

// spelling says which of these keys a job uses.
type spelling struct {
	executors   []string // of executorKeys; a valid job has at most one
	options     []string // of commandKeys
	longRetries bool
	script      bool
	backoff     bool
}

// spellingOf returns the zero value for anything but a job.
func spellingOf(job *yaml.Value) (s spelling) {
	if job == nil || job.Kind != yaml.Map {
		return s
	}
	for name, value := range job.Pairs() {
		switch {
		case s.has(name.Text): // JSON may repeat a name
		case slices.Contains(executorKeys, name.Text):
			s.executors = append(s.executors, name.Text)
		case slices.Contains(commandKeys, name.Text):
			s.options = append(s.options, name.Text)
		case name.Text == "retries":
			s.longRetries = value.Kind == yaml.Map
		case name.Text == api.KeyScript:
			s.script = !value.None()
		case name.Text == "backoff":
			s.backoff = true
		}
	}
	if s.executors != nil || !takesCommandKeys(job) {
		s.options = nil
		s.script = false
	}
	s.script = s.script && child(job, "command") == nil // beside a command, it has always been an unknown field
	return s
}

// takesCommandKeys reports whether the job leaves it to the key command what runs. Other jobs ignore commandKeys as
// unknown fields: old clients of Dkron send a field shell beside their executor_config.
func takesCommandKeys(job *yaml.Value) bool {
	executor, config := child(job, "executor"), child(job, "executor_config")
	isShell := executor == nil || executor.None() || executor.Text == "" || executor.Text == option.ExecutorShell
	return isShell && (config == nil || child(config, "command") == nil)
}

func (s spelling) has(key string) bool {
	return slices.Contains(s.executors, key) || slices.Contains(s.options, key) || (s.longRetries && key == "retries") ||
		(s.script && key == api.KeyScript) || (s.backoff && key == "backoff")
}

// jobReader decodes one job, and collects what is wrong with it.
type jobReader struct {
	value  *yaml.Value
	job    *api.Job
	decode func(v *yaml.Value, into any) yaml.Report // by the rules of YAML, or those of JSON
	report yaml.Report
}

// readJob decodes as much of a job as is valid, in any spelling.
func readJob(v *yaml.Value, job *api.Job, decode func(v *yaml.Value, into any) yaml.Report) yaml.Report {
	expandShortForms(v)
	defer func() { job.Enables = !job.Disabled && hasValue(v, "disabled") }()
	s := spellingOf(v)
	if s.executors == nil && s.options == nil && !s.longRetries && !s.script && !s.backoff {
		return decode(v, job)
	}
	r := jobReader{value: v, job: job, decode: decode}
	r.read(job, func(key string) bool { return !s.has(key) })
	for _, executor := range s.executors {
		r.readExecutor(executor)
	}
	if s.script {
		r.readScript()
	}
	if s.options != nil {
		r.readCommandOptions(s.options)
	}
	if s.longRetries {
		r.readRetries()
	}
	if s.backoff {
		r.readBackoff()
	}
	return r.report
}

// hasValue reports whether a job has a key with more than null.
func hasValue(job *yaml.Value, key string) bool {
	return job != nil && job.Kind == yaml.Map && child(job, key) != nil && !child(job, key).None()
}

// expandShortForms replaces a single value by the map that it stands for: `needs: [dump]` becomes `needs: [{job: dump}]`,
// `backoff: 1m` becomes `backoff: {initial: 1m}`, and `http: URL` becomes `http: {url: URL}`.
func expandShortForms(job *yaml.Value) {
	if job == nil || job.Kind != yaml.Map {
		return
	}
	for name, value := range job.Pairs() {
		switch name.Text {
		case "needs", "wait_for":
			value.PutInList()
			for _, need := range value.Items() {
				need.PutBelow("job")
			}
		case "retries", "retry":
			if value.Kind == yaml.Map {
				child(value, "backoff").PutBelow("initial")
			}
		case "backoff":
			value.PutBelow("initial")
		case option.ExecutorHTTP:
			value.PutBelow("url")
		}
	}
}

func (r *jobReader) readScript() {
	var written struct {
		Script string `json:"script"`
	}
	r.read(&written, func(key string) bool { return key == api.KeyScript })
	r.job.Command = written.Script
}

func (r *jobReader) readBackoff() {
	var written struct {
		Backoff *api.Backoff `json:"backoff"`
	}
	r.read(&written, func(key string) bool { return key == "backoff" })
	switch {
	case written.Backoff == nil:
	case r.job.Retry == nil:
		r.job.Retry = &api.Retry{Backoff: written.Backoff}
	case r.job.Retry.Backoff == nil:
		r.job.Retry.Backoff = written.Backoff
	default:
		r.fail("backoff", "backoff and retries.backoff are both set: remove one of them")
	}
}

// read decodes the selected keys.
func (r *jobReader) read(into any, selected func(key string) bool) {
	report := r.decode(r.value.Only(selected), into)
	r.report.Errors = append(r.report.Errors, report.Errors...)
	r.report.Unknown = append(r.report.Unknown, report.Unknown...)
}

// fail reports an error at a key that the job has.
func (r *jobReader) fail(key, format string, args ...any) {
	r.report.Errors = append(r.report.Errors, errorAt(child(r.value, key).Position, format, args...))
}

func (r *jobReader) readExecutor(executor string) {
	if other := r.job.Executor; other != "" && other != executor {
		r.fail(executor, "%s and executor %s disagree: a job has only one executor", executor, other)
		return
	}
	if r.job.Command != "" {
		advice := "set only one of them"
		if optionName(executor, "command") == "command" {
			advice = "move command below " + executor
		}
		r.fail("command", "command and %s disagree: %s", executor, advice)
	}
	r.job.Executor = executor
	var written map[string]api.Options
	r.read(&written, func(key string) bool { return key == executor })
	for _, name := range slices.Sorted(maps.Keys(written[executor])) {
		if !r.setOption(name, written[executor][name]) {
			r.fail(executor, "%s.%s and executor_config.%[2]s disagree: set only one of them", executor, name)
		}
	}
	r.job.ExecutorConfig = option.FromShortSpelling(executor, r.job.ExecutorConfig)
}

func (r *jobReader) readCommandOptions(names []string) {
	isAuto := false
	for _, name := range names {
		if child(r.value, name).None() {
			continue
		}
		var written api.Options
		r.read(&written, func(key string) bool { return key == name })
		if !r.setOption(name, written[name]) {
			r.fail(name, "%s and executor_config.%[1]s disagree: set only one of them", name)
		}
		isAuto = isAuto || written["shell"] == api.ShellAuto
	}
	if isAuto { // the field command would set the option
		delete(r.job.ExecutorConfig, "shell")
		r.job.Executor = option.ExecutorShell
		r.job.ExecutorConfig["command"] = r.job.Command
		r.job.Command = ""
	}
}

// setOption sets an option of the executor, unless it already has another value.
func (r *jobReader) setOption(name, value string) (ok bool) {
	if other, isSet := r.job.ExecutorConfig[name]; isSet {
		return other == value
	}
	if r.job.ExecutorConfig == nil {
		r.job.ExecutorConfig = api.Options{}
	}
	r.job.ExecutorConfig[name] = value
	return true
}

func (r *jobReader) readRetries() {
	if r.job.Retry != nil {
		r.fail("retry", "retries and retry both have settings: move those of retry below retries")
	}
	var written struct {
		Retries api.Retries `json:"retries"`
	}
	r.read(&written, func(key string) bool { return key == "retries" })
	long := written.Retries
	r.job.Retries = long.Count
	r.job.Retry = &api.Retry{Backoff: long.Backoff, On: long.On, Node: long.Member}
}

// Respell returns a field, or a message that begins with one, with the key that the job has in place of that field.
// Validation knows only the fields of [api.Job], and its warnings and the answers of the cluster are only texts.
//
// It changes nothing for a job that earlier releases could read, since programs may know their messages.
func (s Source) Respell(message string) string {
	for _, r := range s.renamings() {
		if rest, found := strings.CutPrefix(message, r.field); found {
			return r.key + rest
		}
	}
	return message
}

// RespellError returns the message of err with the key that the job has in place of the error's field. It goes by the
// text only if err has no field of its own, as with an answer of the cluster, or is about an option, whose name is part
// of the complaint.
func (s Source) RespellError(err error) string {
	parts := check.PartsOf(err)
	if parts.Separator == "" || check.Field(parts.Field).Head() == "executor_config" {
		return s.Respell(err.Error())
	}
	return s.Respell(parts.Field+parts.Separator) + parts.Complaint
}

// RespellAll applies [Source.Respell] to each message.
func (s Source) RespellAll(messages []string) (all []string) {
	for _, message := range messages {
		all = append(all, s.Respell(message))
	}
	return all
}

// commandPhrase begins every release's messages about a command, however the job spells it.
const commandPhrase = "executor_config: command"

// Reword is [Source.Respell] for a warning that only people read, so it also names a command that has no options. The
// result has a position only in that case.
func (s Source) Reword(warning string) api.WarningParts {
	w := api.WarningParts{Warning: warning, Message: s.Respell(warning)}
	rest, found := strings.CutPrefix(w.Message, commandPhrase)
	if !found || s.value == nil {
		return w
	}
	if command := child(s.value, "command"); command != nil {
		w.Message = "command" + rest
		w.Line = command.Line
		w.Column = command.Column
	}
	return w
}

type renaming struct{ field, key string }

// renamings lists the fields that the definition spells differently, the longer ones first.
func (s Source) renamings() (all []renaming) {
	if s.value == nil {
		return nil
	}
	if quotas := child(s.value, "quotas"); quotas != nil && child(quotas, api.QuotaExecutions) != nil {
		return []renaming{{"quotas.runs", "quotas.executions"}}
	}
	used := spellingOf(s.value)
	if used.longRetries {
		all = []renaming{{"retry.max", "retries.count"}, {"retry.node", "retries.member"}, {"retry.", "retries."}}
	}
	if used.executors != nil && child(s.value, "executor_config") == nil {
		executor := used.executors[0]
		all = append(all, renaming{"executor_config", executor}, renaming{"executor:", executor + ":"})
	}
	if used.backoff {
		all = slices.Insert(all, 0, renaming{"retry.backoff", "backoff"})
	}
	if used.script {
		all = append(all, renaming{commandPhrase, api.KeyScript}, renaming{"executor_config.command", api.KeyScript})
	}
	if used.options != nil {
		used.options = append(used.options, "command")
	}
	for _, name := range used.options {
		all = append(all, renaming{"executor_config: " + name, name}, renaming{"executor_config." + name, name})
	}
	return all
}

// offered maps the fields that are not suggested to the keys that are.
var offered = map[string]string{
	"retry": "retries", "metadata": "labels", "concurrency": "overlap", "parent_job": "needs",
}

// misplaced maps the fields of retry, if they stand below retries, to their keys there.
var misplaced = map[string]string{"retries.max": "count", "retries.node": "member"}

// suggest returns the key that an unknown field may stand for, or "". One with the same meaning comes before one with a
// similar name.
func (d *Definition) suggest(field yaml.UnknownField) string {
	name := strings.ToLower(field.Name)
	similar := cmp.Or(offered[field.Suggestion], field.Suggestion)
	if field.Name != field.Path {
		return cmp.Or(synonyms[name], misplaced[field.Path], similar)
	}
	return cmp.Or(
		synonyms[name], d.keyOfOption(name), similar,
		d.keyOfOption(check.Nearest(name, commandKeys)), check.Nearest(name, executorKeys),
	)
}

// keyOfOption returns where the job would have an option of its executor, or "" if there is no such option. For a job
// that has no executor yet, it tries them all.
func (d *Definition) keyOfOption(name string) string {
	executors := []string{cmp.Or(d.Job.Executor, option.ExecutorShell)}
	if d.Job.Executor == "" && d.Job.Command == "" {
		executors = append(executors, executorKeys...)
	}
	for _, executor := range executors {
		switch key := optionName(executor, name); {
		case key == "":
		case child(d.value, "executor_config") != nil:
			return "executor_config." + key
		case executor == option.ExecutorShell:
			return key
		default:
			return executor + "." + key
		}
	}
	return ""
}
