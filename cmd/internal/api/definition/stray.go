package definition

import (
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text/yaml"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// The API ignores unknown keys in a job, so programs add keys for their own notes, such as "env: production". When a
// later release gives such a key a meaning, those requests must still succeed. A stray is such a key with a value that
// does not suit the new meaning: "production" is not a set of environment variables.

// laterKeys are the keys of a job that release 1.1.0 ignored. A new field of [api.Job] belongs here and in
// [Definition.mayHaveLaterKeys].
var laterKeys = slices.Concat(
	executorKeys, commandKeys,
	[]string{"rules", "approval", "member_of", "resource_queue", "canary", "stop_after_percent", "former_rules"},
	[]string{"latest_only"},
)

// strays lists the keys that are ignored when a job is decoded from a [Source], because their values look like a
// client's own notes rather than settings. An example is "env: production", where env expects environment variables.
type strays struct {
	keys    []string // in lower case
	reasons []error  // why each key is ignored, with the key's position in the text
}

// IgnoreStrays returns the job without its strays: keys that release 1.1.0 ignored, and whose values make the job
// invalid today, such as "env: production". The strays are reported as unknown fields, also by later calls of
// [Source.Read]. The validate callback must return a job's first error. The result is d itself if d is valid, or is
// invalid for another reason.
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
	// The job is valid without the suspect keys. Put them back one at a time, to find which keys make it invalid.
	for i, key := range suspects {
		others := strays{keys: slices.Concat(found.keys, suspects[i+1:])}
		if err := mistakeOf(d.readWithout(&others)); err != nil {
			reason := errorAt(child(job, key).Position, "field %q does not fit: %s", key, d.Mistake("", err).Message)
			found.keys = append(found.keys, key)
			found.reasons = append(found.reasons, reason)
		}
	}
	return d.readWithout(&found)
}

// readWithout decodes the job as if the given keys were absent, and reports those keys as unknown fields.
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

// mayHaveLaterKeys reports whether the job may use a key that release 1.1.0 ignored. This cheap check saves most jobs
// the extra validation in [Definition.IgnoreStrays].
func (d *Definition) mayHaveLaterKeys() bool {
	j, used := &d.Job, spellingOf(d.value)
	hasBadValue := d.Errors != nil && d.value != nil // d.value is nil for an oversized job, which must stay unparsed
	return hasBadValue || used.executors != nil || used.options != nil ||
		j.Rules != 0 || j.Approval != nil || j.MemberOf != "" || j.LatestOnly ||
		j.ResourceQueue != 0 || j.Canary != nil || j.StopAfterPercent != 0 || j.FormerRules != nil
}

// suspectsIn returns the keys of a job that may be ignored if their values are invalid: the laterKeys that occur
// exactly once, and are not clearly intended as settings.
func suspectsIn(job *yaml.Value) []string {
	if job == nil || job.Kind != yaml.Map || hasCronJob(job) {
		return nil
	}
	suspects := slices.DeleteFunc(slices.Clone(laterKeys), func(key string) bool { return child(job, key) == nil })
	seen := map[string]bool{}
	for name, value := range job.Pairs() {
		key := strings.ToLower(name.Text)
		if i := slices.Index(suspects, key); i >= 0 && (seen[key] || isMeant(job, key, value)) {
			suspects = slices.Delete(suspects, i, i+1) // a repeated key is never ignored: one value may be intended
		}
		seen[key] = true
	}
	return suspects
}

// These values and nested keys show that an invalid value of the approval key was intended to require an approval.
var (
	approvalWords = []string{"true", "required", "run", "write", "admin"}
	approvalKeys  = []string{"role", "second_person", "within", "required", "enabled"}
)

// isMeant reports whether a key is clearly intended as a setting of Orrery, and is so important that an invalid value
// must be refused instead of ignored.
func isMeant(job *yaml.Value, key string, value *yaml.Value) bool {
	switch {
	case isRedacted(value): // the value is from an export; ignoring it would erase the stored secret
		return true
	case key == "approval": // without this key, the job would run unapproved
		return asksForApproval(value)
	case key == "su": // without this key, the job would run as the agent's user
		return !hasText(child(job, "executor_config"), "su")
	case slices.Contains(executorKeys, key) && value.Kind == yaml.Map && hasText(value, "image"):
		return true // the command would run outside its container
	case slices.Contains(executorKeys, key): // this key may be the only one that says what to run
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
	return on || check.Nearest(v.Text, approvalWords) != ""
}

func isRedacted(v *yaml.Value) bool {
	if v.Kind != yaml.Map {
		return strings.Contains(v.Text, option.Redacted) || hasItem(v, isRedacted)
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
	return slices.ContainsFunc(v.Names(), func(name string) bool { return check.Nearest(name, keys) != "" })
}

// hasText reports whether the map v has a non-empty string under the given key. v may be nil.
func hasText(v *yaml.Value, key string) bool {
	if v == nil {
		return false
	}
	value := child(v, key)
	return value != nil && !value.None() && value.Text != ""
}
