package definition

import (
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text/yaml"
)

// The API ignores unknown fields, so programs send their own, such as env: production. When a release gives such a key
// a meaning, those requests must still succeed. A stray is a key of that kind whose value does not fit the meaning.

// laterKeys are the keys of a job that release 1.1.0 ignored. A new field of [api.Job] belongs here and in
// [Definition.mayHaveLaterKeys].
var laterKeys = slices.Concat(
	executorKeys, commandKeys,
	[]string{"rules", "approval", "member_of", "resource_queue", "canary", "stop_after_percent", "former_rules"},
)

// strays are the keys that a [Source] leaves out.
type strays struct {
	keys    []string // in lower case
	reasons []error  // one for each key, with its position
}

// IgnoreStrays returns the job without its strays, which are then among its unknown fields, also in [Source.Read].
// validate returns the first mistake of a job. The result is d itself if d is valid, or is invalid for another reason.
func (d *Definition) IgnoreStrays(validate func(api.Job) error) *Definition {
	mistakeOf := func(read *Definition) error {
		if read.Errors != nil {
			return read.Errors[0]
		}
		return validate(read.Job)
	}
	if d.Named != nil || !d.mayHaveLaterKeys() || mistakeOf(d) == nil {
		return d
	}
	job := d.parsed()
	suspects := suspectsIn(job)
	if len(suspects) == 0 || mistakeOf(d.readWithout(&strays{keys: suspects})) != nil {
		return d
	}
	var found strays
	for i, key := range suspects { // the job is valid without them, so put them back one at a time
		others := strays{keys: slices.Concat(found.keys, suspects[i+1:])}
		if err := mistakeOf(d.readWithout(&others)); err != nil {
			reason := errorAt(child(job, key).Position, "field %q does not fit: %s", key, d.Mistake("", err).Message)
			found.keys = append(found.keys, key)
			found.reasons = append(found.reasons, reason)
		}
	}
	return d.readWithout(&found)
}

// readWithout decodes the job without some keys.
func (s Source) readWithout(ignored *strays) *Definition {
	s.value = s.parsed().Only(func(key string) bool { return !slices.Contains(ignored.keys, strings.ToLower(key)) })
	s.strays = ignored
	d := &Definition{Source: s}
	if s.json == nil {
		d.setErrors(readJob(s.value, &d.Job, (*yaml.Value).DecodeAll))
	} else {
		d.setErrors(decodeParsed(s.value, &d.Job, ""))
	}
	d.Unknown = append(d.Unknown, ignored.reasons...)
	return d
}

// mayHaveLaterKeys spares most jobs a second validation.
func (d *Definition) mayHaveLaterKeys() bool {
	j, used := &d.Job, spellingOf(d.value)
	hasBadValue := d.Errors != nil && d.value != nil // a job that is too large was not parsed, and must not be
	return hasBadValue || used.executors != nil || used.options != nil ||
		j.Rules != 0 || j.Approval != nil || j.MemberOf != "" ||
		j.ResourceQueue != 0 || j.Canary != nil || j.StopAfterPercent != 0 || j.FormerRules != nil
}

// suspectsIn returns the keys of a job that may be strays.
func suspectsIn(job *yaml.Value) []string {
	if job == nil || job.Kind != yaml.Map || hasCronJob(job) {
		return nil
	}
	suspects := slices.DeleteFunc(slices.Clone(laterKeys), func(key string) bool { return child(job, key) == nil })
	seen := map[string]bool{}
	for name, value := range job.Pairs() {
		key := strings.ToLower(name.Text)
		if i := slices.Index(suspects, key); i >= 0 && (seen[key] || isMeant(job, key, value)) {
			suspects = slices.Delete(suspects, i, i+1) // if a key is repeated, one of its values may be meant
		}
		seen[key] = true
	}
	return suspects
}

// Words by which a mistaken value shows that it is meant to guard the job.
var (
	approvalWords = []string{"true", "required", "run", "write", "admin"}
	approvalKeys  = []string{"role", "second_person", "within", "required", "enabled"}
)

// isMeant reports whether a key is recognizably ours, and too important to ignore if its value has a mistake.
func isMeant(job *yaml.Value, key string, value *yaml.Value) bool {
	switch {
	case isRedacted(value): // it is from an export, and the stored job would lose the hidden value
		return true
	case key == "approval": // the job would run unapproved
		return asksForApproval(value)
	case key == "su": // the job would run as the agent's user
		return !hasText(child(job, "executor_config"), "su")
	case slices.Contains(executorKeys, key) && value.Kind == yaml.Map && hasText(value, "image"):
		return true // the command would run outside its container
	case slices.Contains(executorKeys, key): // nothing else says what runs
		return value.Kind == yaml.Map && !hasText(job, "executor") && !hasText(job, "command")
	}
	return false
}

func asksForApproval(v *yaml.Value) bool {
	switch v.Kind {
	case yaml.Map:
		return v.Len() == 0 || hasKeyLike(v, approvalKeys)
	case yaml.List:
		return hasItem(v, asksForApproval)
	}
	on, _ := yaml.Bool(v.Text)
	return on || orrery.Nearest(v.Text, approvalWords) != ""
}

func isRedacted(v *yaml.Value) bool {
	if v.Kind != yaml.Map {
		return strings.Contains(v.Text, orrery.Redacted) || hasItem(v, isRedacted)
	}
	for _, value := range v.Pairs() {
		if isRedacted(value) {
			return true
		}
	}
	return false
}

func hasItem(list *yaml.Value, matches func(*yaml.Value) bool) bool {
	for _, item := range list.Items() {
		if matches(item) {
			return true
		}
	}
	return false
}

// hasKeyLike reports whether a map has one of the keys, perhaps misspelled.
func hasKeyLike(v *yaml.Value, keys []string) bool {
	return slices.ContainsFunc(v.Names(), func(name string) bool { return orrery.Nearest(name, keys) != "" })
}

// hasText reports whether a map, which may be nil, has a string other than "" under a key.
func hasText(v *yaml.Value, key string) bool {
	if v == nil {
		return false
	}
	value := child(v, key)
	return value != nil && !value.None() && value.Text != ""
}
