// Package definition reads jobs, calendars, pauses, resources and scopes from YAML and JSON; the packages below it
// convert other formats. It reports every error with its line and column. It does no I/O.
//
// Both formats go through one decoder, that of package yaml, whose values know their positions. Valid JSON
// without unknown fields takes a shortcut through encoding/json. The fields and their validation are defined by
// [api.Job] and [api.Named].
package definition

import (
	"bytes"
	"cmp"
	"encoding/json"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text/yaml"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// Definition is a job or an [api.Named] as read from a text.
type Definition struct {
	Job   api.Job
	Named *api.Named // set instead of Job for all other kinds
	Source

	Where   string  // file:line of its first field, if it comes from a file
	Errors  []error // values that could not be decoded; Job lacks them
	Unknown []error // unknown fields; see [Definition.Refused]

	file       string
	notOfDkron []error // those of Unknown that no release of Dkron has either
}

// formerDkronFields are fields that old clients of Dkron send, and that Dkron ignores.
var formerDkronFields = []string{"shell", "environment_variables"}

// Refused returns the errors for which a request with the definition is refused before it is validated. Unknown fields
// are among them, since a misspelled key such as aproval would drop a guard. Only a job with compat: dkron may have any.
func (d *Definition) Refused(cfg job.ClusterConfig) []error {
	if cmp.Or(d.Job.Compat, cfg.Compat.String()) == schedule.CompatDkron.String() {
		return d.Errors
	}
	return slices.Concat(d.Errors, d.notOfDkron)
}

// Kind returns [api.KindJob] or one of [api.NamedKinds].
func (d *Definition) Kind() string { return cmp.Or(kindOf(d.value), api.KindJob) }

// Name returns the name, or "" if it is missing.
func (d *Definition) Name() string {
	if d.Named != nil {
		return d.Named.Name()
	}
	return d.Job.Name
}

// Problems returns the decoding errors, followed by the validation errors of
// [api.Job.Problems] or [api.Named.Problems].
func (d *Definition) Problems(cfg job.ClusterConfig) (all []error) {
	if d.Named == nil {
		all = d.Job.Problems(cfg)
	} else if d.Name() != "" {
		all = d.Named.Problems(cfg)
	}
	if d.Errors != nil { // a field that seems to be missing may be the one that failed to decode
		all = slices.DeleteFunc(all, check.IsMissing)
	}
	return slices.Concat(d.Errors, all)
}

// ParseFile parses the jobs in a file's content, as returned by [text.Decode]. Each document, in YAML or JSON, is
// a job, a list of jobs or a map with such a list under the key jobs. An [api.Named] may stand in place of any
// job. Keys that start with x- only serve as anchors.
// A file with the extension .json must be JSON. Errors include the file name and the position.
//
// If the only errors are bad values or unknown fields within jobs, ParseFile returns all jobs together with the
// first such error, and each job lists its own in Errors.
func ParseFile(file string, data []byte) (all []Definition, err error) {
	parse := yaml.Parse
	if strings.EqualFold(filepath.Ext(file), ".json") {
		parse = yaml.ParseJSON
	}
	documents, err := parse(data)
	if err != nil {
		return nil, text.In(file, err)
	}
	var firstErr error
	for i := range documents {
		found, err := jobsOf(&documents[i])
		if err != nil {
			return nil, text.In(file, err)
		}
		for _, v := range found {
			d := fromYAML(v)
			d.file, d.Where = file, text.Position{Line: v.Line}.In(file)
			d.Errors = slices.Concat(d.Unknown, d.Errors)
			if d.Errors != nil && firstErr == nil {
				firstErr = text.In(file, d.Errors[0])
			}
			all = append(all, *d)
		}
	}
	return all, firstErr
}

// DecodeJob decodes a request body with one job; in YAML it may be a list of one. err concerns the text as a
// whole, errors within the job are in d.
func DecodeJob(data []byte, isYAML bool) (d *Definition, err error) {
	if !isYAML {
		if err := cmp.Or(CheckValues(data), checkSyntax(data)); err != nil {
			return nil, err
		}
		d = fromJSON(document(data))
	} else {
		var outer api.Declaration
		var unknown []string
		outer, unknown, err = DecodeYAMLJobs(data, func(job *Definition) error {
			if d != nil {
				return errorAt(job.value.Position, "a second job: expected only one; send several to /v1/jobs:apply")
			}
			d = job
			return nil
		})
		if err == nil && (unknown != nil || outer.Prune || outer.PruneScope || outer.Scope != "") {
			err = errorAt(startOfText, "expected a job without other keys around it: send a list to /v1/jobs:apply")
		}
	}
	switch {
	case err != nil:
	case d == nil:
		err = errorAt(startOfText, "expected a job")
	case d.Named != nil:
		err = errorAt(d.value.Position, "expected a job: send a %s to /v1/%[1]ss or /v1/jobs:apply", d.Kind())
	}
	return d, err
}

// IsYAML reports whether a request body is YAML, by its media type or, failing that, by its content.
func IsYAML(mediaType string, data []byte) bool {
	switch {
	case strings.Contains(mediaType, "yaml"):
		return true
	case strings.Contains(mediaType, "json"):
		return false
	}
	first, _ := utf8.DecodeRune(bytes.TrimLeft(data, " \t\r\n"))
	if first == '{' || first == '[' { // YAML flow style, if a name is unquoted
		first, _ = utf8.DecodeRune(bytes.TrimLeft(data, " \t\r\n{["))
		return unicode.IsLetter(first) && !json.Valid(data)
	}
	return first != utf8.RuneError && !json.Valid(data)
}

// Aliases and merge keys in a request body may expand to baseExpansion values, plus expansionPerByte for each byte:
// a tenth of the rate allowed in local files.
const (
	baseExpansion    = 100_000
	expansionPerByte = 1
)

// DecodeYAMLJobs is [DecodeJobs] for YAML, in the format of [ParseFile].
func DecodeYAMLJobs(data []byte, each func(*Definition) error) (d api.Declaration, unknown []string, err error) {
	documents, err := yaml.ParseWithin(data, baseExpansion+expansionPerByte*len(data))
	if err != nil {
		return d, nil, err
	}
	if len(documents) == 0 {
		return d, nil, errorAt(startOfText, "expected a job or a list of jobs; found only comments")
	}
	d.Jobs = []api.Job{}
	for i := range documents {
		ignored, jobs, err := readDeclaration(&documents[i], &d)
		if err != nil {
			return d, nil, err
		}
		unknown = append(unknown, ignored...)
		for _, v := range jobs {
			if err := each(fromYAML(v)); err != nil {
				return d, unknown, err
			}
		}
	}
	return d, unknown, nil
}

// readDeclaration returns the jobs of a document and decodes its other fields into d.
func readDeclaration(document *yaml.Value, d *api.Declaration) (unknown []string, jobs []*yaml.Value, err error) {
	list := jobsField(document)
	if list == nil {
		jobs, err = jobsOf(document)
		return nil, jobs, err
	}
	fields := declarationFields(d)
	for name, value := range document.Pairs() {
		switch into := fields[name.Text]; {
		case value == list && value.Kind != yaml.List:
			err = errorAt(value.Position, "jobs: expected a list")
		case value == list:
			jobs, err = jobsOf(value)
		case into != nil:
			err = value.Decode(into)
		case !strings.HasPrefix(name.Text, "x-") && len(unknown) < maxUnknown:
			unknown = append(unknown, name.Text)
		}
		if err != nil {
			return nil, nil, err
		}
	}
	return unknown, jobs, nil
}

// declarationFields returns pointers to the fields of d, by name.
func declarationFields(d *api.Declaration) map[string]any {
	return map[string]any{"jobs": &d.Jobs, "prune": &d.Prune, "scope": &d.Scope, "prune_scope": &d.PruneScope}
}

// jobsField returns the value of the key jobs, or nil.
func jobsField(document *yaml.Value) *yaml.Value {
	if document.Kind == yaml.Map && kindOf(document) == "" { // a pause has the key too
		for name, value := range document.Pairs() {
			if name.Text == "jobs" {
				return value
			}
		}
	}
	return nil
}

// jobsOf returns the jobs of one document.
func jobsOf(document *yaml.Value) (jobs []*yaml.Value, err error) {
	switch {
	case document.None():
		return nil, nil
	case document.Kind == yaml.Scalar:
		return nil, errorAt(document.Position, "expected a job or a list of jobs")
	case document.Kind == yaml.List:
		for _, item := range document.Items() {
			if item.None() {
				continue
			}
			if item.Kind != yaml.Map || item.Len() == 0 {
				return nil, errorAt(item.Position, "expected the fields of a job, such as name: hello")
			}
			jobs = append(jobs, item)
		}
		return jobs, nil
	}
	for name := range document.Pairs() {
		if name.Text != "jobs" && !strings.HasPrefix(name.Text, "x-") {
			return []*yaml.Value{document}, nil
		}
	}
	list := jobsField(document)
	switch {
	case list == nil:
		return nil, nil
	case list.Kind == yaml.Map && child(list, "name") == nil:
		return nil, errorAt(list.Position, "jobs: expected a list: begin each job with - name: and its name")
	}
	return jobsOf(list)
}

// kindOf returns the kind of an [api.Named], or "" for any other value. With the key name it is a job, in which these
// keys are unknown fields. The key scope defines one only if it is not that of something else.
func kindOf(v *yaml.Value) string {
	has := func(key string) bool { return child(v, key) != nil }
	if v == nil || v.Kind != yaml.Map || has("name") {
		return ""
	}
	for _, kind := range []string{api.KindCalendar, api.KindPause, api.KindResource} {
		if has(kind) {
			return kind
		}
	}
	if has(api.KindScope) &&
		!slices.ContainsFunc(slices.Concat([]string{"jobs", "prune", "prune_scope"}, typicalFields, executorKeys), has) {
		return api.KindScope
	}
	return ""
}

// DecodeNamed decodes a request body in JSON or YAML with one [api.Named], which may lack its kind and name.
// err concerns the text as a whole.
func DecodeNamed(data []byte, kind, name string) (*Definition, error) {
	documents, err := yaml.ParseWithin(data, baseExpansion+expansionPerByte*len(data))
	if err != nil {
		return nil, err
	}
	if len(documents) != 1 {
		return nil, errorAt(startOfText, "expected one %s; send several to /v1/jobs:apply", kind)
	}
	return namedFromYAML(&documents[0], api.NamedOf(kind, name)), nil
}

// namedFromYAML decodes as much of an [api.Named] as is valid, on top of n. Unknown fields are always errors:
// if a misspelled jobs were ignored, the pause would hold all jobs.
func namedFromYAML(v *yaml.Value, n api.Named) *Definition {
	joinSchedules(v, false)
	report := v.DecodeAll(&n)
	d := &Definition{Named: &n, Source: Source{value: v}, Errors: report.Errors}
	for _, field := range report.Unknown {
		field.Suggestion = cmp.Or(namedSynonyms[strings.ToLower(field.Name)], field.Suggestion)
		d.Errors = append(d.Errors, field.Err())
	}
	if (n.Name() == "" || (n.Kind() != cmp.Or(kindOf(v), n.Kind()) && n.Kind() == api.KindScope)) && d.Errors == nil {
		d.Errors = []error{
			&text.Error{
				Position: v.Position,
				Path:     d.Kind(),
				Text: d.Kind() +
					": missing: expected its name, with the other fields below it at the same indentation",
			},
		}
	}
	return d
}

// namedSynonyms is like synonyms, for an [api.Named].
var namedSynonyms = map[string]string{
	"start": "from", "end": "until", "to": "until", "duration": "for", "tags": "members",
	"misfire": "missed", "holidays": "dates", "limit": "capacity", "size": "capacity",
	"user": "run_as", "users": "run_as", "su": "run_as", "admins": "admin", "writers": "write", "readers": "read",
}

// fromYAML decodes as much of a definition as is valid.
func fromYAML(v *yaml.Value) *Definition {
	if kindOf(v) != "" {
		return namedFromYAML(v, api.Named{})
	}
	d := &Definition{Source: Source{value: v}}
	if hasCronJob(v) {
		d.Errors = []error{errorAt(v.Position, importCronJob)}
		return d
	}
	joinSchedules(v, false)
	d.setErrors(readJob(v, &d.Job, (*yaml.Value).DecodeAll))
	return d
}

// joinSchedules replaces a list of schedules with one string, separated by semicolons, which is how the state and
// Dkron's clients see several schedules. With strict, it leaves any list but one of strings to fail in the decoder.
func joinSchedules(job *yaml.Value, strict bool) {
	if job.Kind != yaml.Map {
		return
	}
	for name, value := range job.Pairs() {
		if name.Text != "schedule" || value.Kind != yaml.List {
			continue
		}
		var schedules []string
		valid := value.Len() > 0
		for _, item := range value.Items() {
			schedules, valid = append(schedules, item.Text), valid && item.Quoted
		}
		if valid || !strict {
			value.Kind = yaml.Scalar
			value.Quoted = true
			value.Block = true
			value.Text = strings.Join(schedules, "; ")
		}
	}
}

// setErrors stores the decoder's report.
func (d *Definition) setErrors(r yaml.Report) {
	d.Errors = r.Errors
	for _, field := range r.Unknown {
		field.Suggestion = d.suggest(field)
		err := field.Err()
		switch {
		case strings.HasPrefix(field.Name, "x-"):
			continue
		case field.Path == api.KeyScript && child(d.value, "command") != nil:
			err = &text.Error{Position: field.Position, Text: "script beside command: expected only one of them"}
		}
		if len(d.Unknown) < maxUnknown {
			d.Unknown = append(d.Unknown, err)
		}
		isOfDkron := slices.Contains(formerDkronFields, field.Name) && child(d.value, field.Name) != nil
		if !isOfDkron && len(d.notOfDkron) < maxUnknown {
			d.notOfDkron = append(d.notOfDkron, err)
		}
	}
}

// synonyms maps the field names of other schedulers to ours.
var synonyms = map[string]string{
	"cron": "schedule", "crontab": "schedule", "cmd": "command", "script": "command", "run": "command",
	"depends_on": "needs", "dependencies": "needs", "after": "needs",
	"retry_delay": "backoff", "retry_interval": "backoff", "max_retries": "retries",
	"email": "owner_email", "mailto": "owner_email", "on_failure": "notify", "webhook": "notify.after.url",
	"calendar": "days.only", "holidays": "days.except", "pause": "disabled", "sla": "finish_by",
	"parameters": "params", "inputs": "params", "resource": "uses", "resources": "uses", "lock": "uses", "pool": "uses",
	"zone": "timezone", "tz": "timezone",
}

// optionName returns the canonical name of an executor's option, given that name or a synonym, or "" if the executor
// has no such option.
func optionName(executor, name string) string {
	if set, known := option.OfExecutor(cmp.Or(executor, option.ExecutorShell)); known {
		for _, o := range set.Options {
			if o.Name == name || slices.Contains(o.Also, name) {
				return o.Name
			}
		}
	}
	return ""
}

// typicalFields are fields of which every job has at least one, and other files hardly any.
var typicalFields = []string{
	"schedule", "executor", "executor_config", "command", "parent_job", "needs", "crontab", "cron", "cmd",
}

// typicalField matches such a field in a text that cannot be parsed. Other tools nest command and needs, so these
// count only at the top level.
var typicalField = regexp.MustCompile(`(?m)^[\s{-]*["']?(?:schedule|executor|executor_config|parent_job|cron)["']?\s*:|^(?:- )?(?:command|needs|calendar|pause|resource|run_as)\s*:`)

// LooksLikeJobs reports whether a file that [ParseFile] rejected was meant to define jobs; found is what ParseFile
// returned. It is false for the configuration of another tool, such as .gitlab-ci.yml, and true for a job with every
// field misspelled.
func LooksLikeJobs(found []Definition, data []byte) bool {
	if found == nil {
		return typicalField.Match(data)
	}
	return slices.ContainsFunc(found, func(d Definition) bool {
		if d.value == nil || d.value.Kind != yaml.Map {
			return false
		}
		if d.Named != nil && d.Name() != "" {
			return true
		}
		for name := range d.value.Pairs() {
			if (check.Nearest(name.Text, typicalFields) != "" && len(name.Text) > 3) ||
				slices.Contains(typicalFields, strings.ToLower(name.Text)) {
				return true
			}
		}
		return false
	})
}
