package api

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// A [Job] has Dkron's fields, since programs depend on them. People get the keys of the manual. This file writes
// these keys, and package definition reads them.

// Keys selects the spelling of a definition. The zero value is like [KeysDkron].
type Keys string

const (
	KeysOrrery Keys = "orrery" // the keys of the manual
	KeysDkron  Keys = "dkron"  // the fields of the API
)

// Job returns the definition of a job in these keys.
func (k Keys) Job(j Job) Fields {
	if k == KeysOrrery {
		return j.AsWritten()
	}
	return j.Definition()
}

// Named returns any other definition in these keys.
func (k Keys) Named(n Named) Named {
	if limit, ok := n.Quotas[string(access.QuotaRuns)]; ok && k == KeysOrrery {
		n.Quotas = maps.Clone(n.Quotas)
		delete(n.Quotas, string(access.QuotaRuns))
		n.Quotas[QuotaExecutions] = limit
	}
	return n
}

// Retries is the long form of the key retries. It stands for the fields retries and retry of a [Job].
type Retries struct {
	Count   int      `json:"count,omitempty" minimum:"0" doc:"number of retries after a failure. If you set nothing else, write it directly after 'retries:'"`
	Backoff *Backoff `json:"backoff,omitempty" doc:"delay between attempts"`
	On      string   `json:"on,omitempty" enum:"any,failure,lost" doc:"retry after any unsuccessful attempt, only after failures, or only after lost ones"`
	Member  string   `json:"member,omitempty" enum:"any,same,different" doc:"run the next attempt on any member, on the same one, or on a different one"`
}

// ShellAuto is the value of the key shell that leaves the option unset. Without the key, a command is an
// [option.ShellScript].
const ShellAuto = "auto"

// KeyScript is another name for the key command.
const KeyScript = "script"

// CommandKeys returns the options of the executor shell that stand beside the key command: all whose names are not
// fields of a job.
func CommandKeys() (keys []string) {
	set, _ := option.OfExecutor(option.ExecutorShell)
	for _, o := range set.Options {
		if _, taken := jobFields[o.Name]; !taken {
			keys = append(keys, o.Name)
		}
	}
	return keys
}

// ExecutorKeys returns the executors whose name is a key of a job, with their options below it.
func ExecutorKeys() (keys []string) {
	for _, set := range option.ExecutorSets() {
		if set.Name != option.ExecutorShell && !set.Later {
			keys = append(keys, set.Name)
		}
	}
	return keys
}

// leadingKeys come first in a definition: what the job is, when it runs, and what it runs.
var leadingKeys = slices.Concat(
	strings.Fields("name displayname description scope owner owner_email"),
	strings.Fields("schedule timezone dst days for_date parent_job needs join wait_for triggers params each command"),
	CommandKeys(), ExecutorKeys(), strings.Fields("executor executor_config retries"),
)

// AsWritten is [Job.Definition] in the keys of the manual. Reading it gives the same job, so a field of Dkron stays
// where no other key says the same: metadata, parent_job beside an ignored schedule, and the options of a plugin.
func (j Job) AsWritten() Fields {
	if j.Concurrency == "forbid" {
		j.Concurrency = ""
		j.Overlap = job.OverlapSkip.String()
	}
	if j.ParentJob != "" && j.Schedule == "" {
		j.Needs = []Need{{Job: j.ParentJob}}
		j.ParentJob = ""
	}
	j.Needs = withoutDefaultOutcome(j.Needs)
	j.WaitFor = withoutDefaultOutcome(j.WaitFor)
	fields := j.takeExecutor()
	fields = append(fields, j.takeRetries()...)
	fields = append(fields, j.Definition()...)
	for i := range fields {
		fields[i].Value = withShortDurations(fields[i].Value)
	}
	slices.SortStableFunc(fields, func(a, b Field) int { return cmp.Compare(rankOf(a.Name), rankOf(b.Name)) })
	return fields
}

func rankOf(key string) int {
	if i := slices.Index(leadingKeys, key); i >= 0 {
		return i
	}
	return len(leadingKeys)
}

func withoutDefaultOutcome(needs []Need) []Need {
	needs = slices.Clone(needs)
	for i := range needs {
		if needs[i].On == job.NeedSuccess.String() {
			needs[i].On = ""
		}
	}
	return needs
}

// takeExecutor returns the keys that say what the job runs, and clears the fields that they replace.
func (j *Job) takeExecutor() Fields {
	switch options := j.ExecutorConfig; {
	case j.Command != "":
	case j.Executor == option.ExecutorShell && options["command"] != "" && options["shell"] != ShellAuto:
		return j.takeCommand()
	case slices.Contains(ExecutorKeys(), j.Executor) && len(options) > 0:
		j.ExecutorConfig = option.ToShortSpelling(j.Executor, options)
		key := Field{j.Executor, j.orderedOptions()}
		j.Executor = ""
		j.ExecutorConfig = nil
		return Fields{key}
	}
	return nil
}

// takeCommand is takeExecutor for the executor shell. Options that are not among [CommandKeys] stay in the job.
func (j *Job) takeCommand() (fields Fields) {
	j.ExecutorConfig = maps.Clone(j.ExecutorConfig)
	switch shell, isSet := j.ExecutorConfig["shell"]; {
	case !isSet:
		j.ExecutorConfig["shell"] = ShellAuto
	case shell == option.ShellScript:
		delete(j.ExecutorConfig, "shell")
	}
	for _, o := range j.orderedOptions() {
		if o.Name == "command" || slices.Contains(CommandKeys(), o.Name) {
			fields = append(fields, o)
			delete(j.ExecutorConfig, o.Name)
		}
	}
	j.Executor = ""
	return fields
}

// orderedOptions returns the options of a built-in executor in the order of the reference, then unknown ones.
func (j *Job) orderedOptions() (fields Fields) {
	set, _ := option.OfExecutor(j.Executor)
	values := optionsAsWritten(set, j.ExecutorConfig)
	for _, o := range set.Options {
		if value, isSet := values[o.Name]; isSet {
			fields = append(fields, Field{o.Name, value})
			delete(values, o.Name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		fields = append(fields, Field{name, values[name]})
	}
	return fields
}

// takeRetries returns the long form of retries if the job needs it, and clears the fields that it replaces.
func (j *Job) takeRetries() Fields {
	r := j.Retry
	if r == nil {
		return nil
	}
	long := &Retries{Count: cmp.Or(r.Max, j.Retries), Backoff: r.Backoff, On: r.On, Member: r.Node}
	j.Retries = 0
	j.Retry = nil
	return Fields{{"retries", long}}
}

var zeroUnits = regexp.MustCompile(`([hm])0[ms](0s)?$`)

// Short returns the duration as people write it: 2h instead of 2h0m0s.
func (d Duration) Short() string {
	text, _ := d.MarshalText() // never fails
	return zeroUnits.ReplaceAllString(string(text), "$1")
}

// withShortDurations applies [Duration.Short] to the value of a key, and to the keys below it.
func withShortDurations(value any) any {
	switch value := value.(type) {
	case Duration:
		return value.Short()
	case DurationOrDefault:
		if value > 0 {
			return Duration(value).Short()
		}
	case *Retries, *Backoff, *Notify, *ApprovalRule:
		var fields Fields
		v := reflect.ValueOf(value).Elem()
		for _, c := range columnsOf(v.Type()) {
			if field := v.Field(c.index); !isEmpty(field) {
				fields = append(fields, Field{c.name, withShortDurations(field.Interface())})
			}
		}
		return fields
	}
	return value
}

// Values returns the value of each field as a [json.RawMessage], by its name.
func (f Fields) Values() map[string]any {
	values := make(map[string]any, len(f))
	for _, field := range f {
		values[field.Name] = f.encoded(field.Name)
	}
	return values
}

// encoded returns the value of a field, or nil if there is none.
func (f Fields) encoded(name string) (text json.RawMessage) {
	if i := slices.IndexFunc(f, func(field Field) bool { return field.Name == name }); i >= 0 {
		text, _ = json.Marshal(f[i].Value) // strings and finite numbers never fail
	}
	return text
}

// DifferingKeys is [Differing] for the keys of [Job.AsWritten].
func DifferingKeys(x, y Job) (keys []string) {
	before, after := x.AsWritten(), y.AsWritten()
	for _, f := range slices.Concat(after, before) {
		if !slices.Contains(keys, f.Name) && !bytes.Equal(before.encoded(f.Name), after.encoded(f.Name)) {
			keys = append(keys, f.Name)
		}
	}
	return keys
}
