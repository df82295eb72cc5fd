package orrery

import (
	"encoding/json"
	"iter"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/kballard/go-shellquote"
)

// OptionSet lists the options of one executor or processor. Validation, documentation, the API
// schema and the executors themselves all use it.
type OptionSet struct {
	Name    string
	About   string
	Later   bool // definitions may name it, but no member in this release offers it
	Call    bool // calls a server instead of running a process
	Plugin  bool // a separate program, included in the packages
	Options []Option

	// Ignored lists options that clients of Dkron send but that have no effect here, with an
	// explanation or "".
	Ignored map[string]string

	together func(*OptionValues) error    // errors between options that are each valid
	warnings func(*OptionValues) []string // valid values that are probably mistakes
}

// Option is one option of a set. Its value is always text: see [OptionValue].
type Option struct {
	Name     string
	Kind     OptionKind
	Required bool
	Default  string   // as written in a definition; "": none
	Words    []string // accepted values of an OptionWord
	Schemes  []string // accepted schemes of an OptionURL or OptionServers; see there
	Min, Max int      // of OptionNumber; Min also of OptionSize, when a job is written
	About    string
	Also     []string // names used elsewhere: for hints in errors, not accepted
	Former   string   // old name, which clients of Dkron still use
	Unit     string   // unit to add to a value under the old name
	With     []string // options that this one requires
	Not      []string // options that conflict with this one

	// Was is the meaning of an invalid value in a job stored before values were checked. New
	// definitions reject it. "" means an error.
	Was string
}

// ExecutorOptions returns the options of an executor. It does not know plugins of members.
func ExecutorOptions(name string) (*OptionSet, bool) { return setNamed(executorSets, name) }

// IsCall reports whether an executor calls a server instead of running a process, which costs
// its member almost nothing. Plugins are processes.
func IsCall(executor string) bool {
	set, ok := ExecutorOptions(executor)
	return ok && set.Call
}

// ProcessorOptions returns the options of a processor. It does not know plugins.
func ProcessorOptions(name string) (*OptionSet, bool) { return setNamed(processorSets, name) }

// ExecutorSets lists the known executors, built-in ones first. Callers must not modify it.
func ExecutorSets() []*OptionSet { return executorSets }

// ProcessorSets is like ExecutorSets, for processors.
func ProcessorSets() []*OptionSet { return processorSets }

func setNamed(sets []*OptionSet, name string) (*OptionSet, bool) {
	i := slices.IndexFunc(sets, func(s *OptionSet) bool { return s.Name == name })
	if i < 0 {
		return nil, false
	}
	return sets[i], true
}

func (s *OptionSet) option(name string) *Option {
	i := slices.IndexFunc(s.Options, func(o Option) bool { return o.Name == name })
	if i < 0 {
		return nil
	}
	return &s.Options[i]
}

// current renames old options and removes ignored ones. It does not modify its argument, which
// it returns if there are none.
func (s *OptionSet) current(values map[string]string) map[string]string {
	if !s.hasFormer(values) {
		return values
	}
	renamed := maps.Clone(values)
	for name := range s.Ignored {
		delete(renamed, name)
	}
	for _, o := range s.Options {
		former, given := renamed[o.Former]
		if o.Former == "" || !given {
			continue
		}
		delete(renamed, o.Former)
		if former != "" && renamed[o.Name] == "" {
			renamed[o.Name] = former + o.Unit
		}
	}
	return renamed
}

func (s *OptionSet) hasFormer(values map[string]string) bool {
	for name := range values {
		_, ignored := s.Ignored[name]
		if ignored || slices.ContainsFunc(s.Options, func(o Option) bool { return o.Former == name }) {
			return true
		}
	}
	return false
}

// Check checks the values of options. The error has code Invalid and names the option, its
// value and what would be accepted.
func (s *OptionSet) Check(values map[string]string) error {
	for err := range s.problems(values) {
		return err
	}
	return nil
}

// problems yields the error of each invalid option. Combinations are only checked if all options
// are valid. Missing options are not reported next to an unknown name, which may be a typo.
func (s *OptionSet) problems(values map[string]string) iter.Seq[error] {
	return func(yield func(error) bool) {
		values, valid, misnamed := s.current(values), true, false
		for _, name := range slices.Sorted(maps.Keys(values)) {
			if err := s.checkOne(name, values); err != nil {
				misnamed = misnamed || s.option(name) == nil
				if valid = false; !yield(err) {
					return
				}
			}
		}
		for _, o := range s.Options {
			if o.Required && !misnamed && strings.TrimSpace(values[o.Name]) == "" {
				if valid = false; !yield(o.missing()) {
					return
				}
			}
		}
		if valid && s.together != nil {
			if err := s.together(s.Read(values)); err != nil {
				yield(err)
			}
		}
	}
}

func (s *OptionSet) checkOne(name string, values map[string]string) error {
	o := s.option(name)
	switch {
	case o == nil:
		return s.unknown(name)
	case values[name] == "":
		return nil
	}
	if err := o.check(values[name]); err != nil {
		return err
	}
	return o.checkOthers(values)
}

func (o *Option) checkOthers(values map[string]string) error {
	for _, other := range o.With {
		if values[other] == "" {
			return Invalidf("%s: requires %s", o.Name, strings.Join(o.With, " and "))
		}
	}
	for _, other := range o.Not {
		if values[other] != "" {
			return Invalidf("%s and %s: set only one of them", o.Name, other)
		}
	}
	return nil
}

func (o *Option) missing() error { return Invalidf("%s: missing: expected %s", o.Name, o.About) }

// unknown suggests the option that was probably meant, or lists all. Executors that are not
// part of this release may have more options than we know.
func (s *OptionSet) unknown(name string) error {
	var known []string
	for _, o := range s.Options {
		if slices.ContainsFunc(o.Also, func(also string) bool { return strings.EqualFold(also, name) }) {
			return Invalidf("%s: %s has no such option; did you mean %s?", quoted(name), s.Name, o.Name)
		}
		known = append(known, o.Name)
	}
	if near := Nearest(name, known); near != "" {
		return Invalidf("%s: %s has no such option; did you mean %s?", quoted(name), s.Name, near)
	}
	if s.Later {
		return nil
	}
	return Invalidf("%s: %s has no such option: expected %s", quoted(name), s.Name, strings.Join(known, ", "))
}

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
		if j.Executor == ExecutorHTTP {
			if _, err := ParseCall(j.ExecutorConfig["url"]); err == nil { // as in Dkron's documentation of grpc
				yield(Invalidf("executor: the url names a gRPC method, which http cannot call: expected grpc"))
				return
			}
		}
		if set, ok := ExecutorOptions(j.Executor); ok {
			config := j.checkedOptions()
			if j.Compat == CompatDkron {
				config, _ = set.effective(config)
			}
			for err := range set.problems(config) {
				if !yield(Invalidf("executor_config: %v", err)) {
					return
				}
			}
		}
		if err := j.checkParamsInOptions(); err != nil && !yield(err) {
			return
		}
		for _, name := range slices.Sorted(maps.Keys(j.Processors)) {
			if set, ok := ProcessorOptions(name); ok {
				for err := range set.problems(j.Processors[name]) {
					if !yield(Invalidf("processors: %s: %v", name, err)) {
						return
					}
				}
			}
		}
	}
}

// effective returns the options that take effect in a job with CompatDkron, and the names of the
// others: Dkron ignores unknown options and some invalid values.
func (s *OptionSet) effective(values map[string]string) (effective map[string]string, without []string) {
	current := s.current(values)
	effective = maps.Clone(current)
	for _, name := range slices.Sorted(maps.Keys(current)) {
		if o := s.option(name); o == nil && !s.Later || o != nil && o.Was != "" && o.check(current[name]) != nil {
			delete(effective, name)
			without = append(without, name)
		}
	}
	return effective, without
}

// OptionWarnings lists, one per line, options of a valid job that are probably mistakes or have
// no effect.
func (j Job) OptionWarnings() (all []string) {
	for _, name := range slices.Sorted(maps.Keys(j.Processors)) {
		if set, ok := ProcessorOptions(name); !ok || set.Later {
			all = append(all, "processors: "+quoted(name)+" is not built in: it only works on members with a plugin of that name")
		}
	}
	set, ok := ExecutorOptions(j.Executor)
	if !ok {
		return all
	}
	if j.Compat == CompatDkron {
		_, without := set.effective(j.ExecutorConfig)
		for _, name := range without {
			all = append(all, "executor_config: "+quoted(name)+" is ignored, as in Dkron: "+set.Name+" has no such option or value")
		}
	}
	for _, name := range slices.Sorted(maps.Keys(set.Ignored)) {
		if value, why := j.ExecutorConfig[name], set.Ignored[name]; value != "" && value != "0" && why != "" {
			all = append(all, "executor_config: "+name+" is ignored: "+why)
		}
	}
	for _, warning := range set.warnReferences(j.ExecutorConfig) {
		all = append(all, "executor_config: "+warning)
	}
	if set.warnings != nil {
		config := j.Translated().ExecutorConfig
		if j.Compat == CompatDkron {
			all = append(all, j.warnSplit()...)
			config = j.withDkronDefaults().ExecutorConfig
		}
		if _, ok := NeedsShellWith(config["command"], j.Params.Names()); ok && len(j.Params) > 0 && j.Executor == ExecutorShell && config["shell"] == "" {
			config = withEntry(maps.Clone(config), "shell", "true") // variables are how commands get values
		}
		for _, warning := range set.warnings(set.Read(config)) {
			all = append(all, "executor_config: "+warning)
		}
	}
	return all
}

// OptionValues reads the options of one attempt. Each method returns the value of the named
// option, or its default; Err returns the first error. Reading an option that is not in the
// set, or has another kind, panics.
type OptionValues struct {
	set    *OptionSet
	values map[string]string
	err    error
}

// Read returns a reader of values. Options that are not in the set are ignored: old jobs may
// have them.
func (s *OptionSet) Read(values map[string]string) *OptionValues {
	return &OptionValues{set: s, values: s.current(values)}
}

// Err returns the first error: an option that could not be parsed, or a required one that is
// missing. Options that were not read are not checked.
func (v *OptionValues) Err() error { return v.err }

// Has reports whether an option has a value that is not empty.
func (v *OptionValues) Has(name string) bool {
	v.option(name)
	return v.values[name] != ""
}

func (v *OptionValues) option(name string) *Option {
	o := v.set.option(name)
	if o == nil {
		panic("orrery: " + v.set.Name + " has no option " + name)
	}
	return o
}

// Text returns the value as written, for an option of any kind.
func (v *OptionValues) Text(name string) string {
	o := v.option(name)
	if text := v.values[name]; text != "" {
		return text
	}
	if o.Required {
		v.fail(o.missing())
	}
	return o.Default
}

func (v *OptionValues) fail(err error) {
	if v.err == nil {
		v.err = err
	}
}

// Switch reads an OptionSwitch.
func (v *OptionValues) Switch(name string) bool {
	return readOption(v, name, OptionSwitch, ParseSwitch)
}

// Shell reads an OptionShell: the shell for the command, or "" for none.
func (v *OptionValues) Shell(name string) string {
	return readOption(v, name, OptionShell, parseShell)
}

// Duration reads an OptionDuration; 0 is no limit.
func (v *OptionValues) Duration(name string) time.Duration {
	return readOption(v, name, OptionDuration, parseSeconds)
}

// Size reads an OptionSize, in bytes; 0 if it was not given.
func (v *OptionValues) Size(name string) int64 {
	return readOption(v, name, OptionSize, v.option(name).parseSize)
}

// Number reads an OptionNumber; 0 if it was not given.
func (v *OptionValues) Number(name string) int {
	return readOption(v, name, OptionNumber, v.option(name).parseNumber)
}

// Decimal reads an OptionDecimal, from 0.01 to a million; 0 if it was not given.
func (v *OptionValues) Decimal(name string) float64 {
	return readOption(v, name, OptionDecimal, parseDecimal)
}

// Mounts reads an OptionMounts, each as SOURCE:TARGET[:OPTIONS].
func (v *OptionValues) Mounts(name string) []string {
	return readOption(v, name, OptionMounts, parseMounts)
}

// Word reads an OptionWord; "" if it was not given.
func (v *OptionValues) Word(name string) string {
	return readOption(v, name, OptionWord, v.option(name).parseWord)
}

// URL reads an OptionURL.
func (v *OptionValues) URL(name string) string {
	o := v.option(name)
	return readOption(v, name, OptionURL, func(text string) (string, error) { return strings.TrimSpace(text), o.checkURL(strings.TrimSpace(text)) })
}

// Servers reads an OptionServers: the addresses as written.
func (v *OptionValues) Servers(name string) []string {
	return readOption(v, name, OptionServers, v.option(name).parseServers)
}

// Method reads an OptionMethod, in upper case.
func (v *OptionValues) Method(name string) string {
	return readOption(v, name, OptionMethod, parseMethod)
}

// Codes reads an OptionCodes.
func (v *OptionValues) Codes(name string) Codes { return readOption(v, name, OptionCodes, parseCodes) }

// Statuses reads an OptionStatuses.
func (v *OptionValues) Statuses(name string) Codes {
	return readOption(v, name, OptionStatuses, parseStatuses)
}

// Headers reads an OptionHeaders, in the order written.
func (v *OptionValues) Headers(name string) []Pair {
	return readOption(v, name, OptionHeaders, parseHeaders)
}

// Variables reads an OptionVariables, in the order written.
func (v *OptionValues) Variables(name string) []Pair {
	return readOption(v, name, OptionVariables, parseVariables)
}

// Bytes reads an OptionBase64; nil if it was not given.
func (v *OptionValues) Bytes(name string) []byte {
	return readOption(v, name, OptionBase64, parseBase64)
}

// Object reads an OptionJSON that is an object of strings, sorted by name.
func (v *OptionValues) Object(name string) []Pair {
	return readOption(v, name, OptionJSON, parseObject)
}

// Regexp reads an OptionRegexp; nil if it was not given.
func (v *OptionValues) Regexp(name string) *regexp.Regexp {
	return readOption(v, name, OptionRegexp, parseRegexp)
}

func readOption[T any](v *OptionValues, name string, kind OptionKind, parse func(string) (T, error)) (value T) {
	o := v.option(name)
	if o.Kind != kind {
		panic("orrery: option " + name + " of " + v.set.Name + " is not of the kind: " + kind.form())
	}
	text := v.Text(name)
	if text == "" {
		return value
	}
	value, err := parse(text)
	if err != nil && o.Was != "" {
		value, err = parse(o.Was)
	}
	if err != nil {
		v.fail(o.explain(text, err))
	}
	return value
}

// OptionValue returns the text of an option that was written as another type in JSON or YAML: a
// number, boolean, list or object. A json.Number keeps its spelling, and null is the empty
// text. Lists and objects are converted to the form that Dkron uses for options of this name,
// or else to JSON.
func OptionValue(name string, value any) (string, error) {
	switch value.(type) {
	case map[string]any, []any:
	default:
		return scalarText(value)
	}
	switch kindNamed(name) {
	case OptionHeaders:
		return headersText(value)
	case OptionVariables:
		return variablesText(value)
	case OptionCommand:
		return listText(value, func(words []string) string { return shellquote.Join(words...) })
	case OptionCodes, OptionServers, OptionURL, OptionMounts: // may be several
		return listText(value, func(words []string) string { return strings.Join(words, ",") })
	}
	return compactJSON(value)
}

// kindNamed returns the kind of options with this name, for any executor.
func kindNamed(name string) OptionKind { return kindsByName[name] }

var kindsByName = func() map[string]OptionKind {
	kinds := map[string]OptionKind{}
	for _, s := range slices.Concat(executorSets, processorSets) {
		for _, o := range s.Options {
			if kinds[o.Name] == OptionText {
				kinds[o.Name] = o.Kind
			}
		}
	}
	return kinds
}()

// headersText returns a JSON list of "Name: value".
func headersText(value any) (string, error) {
	all, err := pairsOf(value, cutHeader)
	if err != nil {
		return "", err
	}
	lines := []string{}
	for _, p := range all {
		lines = append(lines, p.Name+": "+p.Value)
	}
	return compactJSON(lines)
}

// variablesText returns K=V,K=V if that can be parsed back, or else an object.
func variablesText(value any) (string, error) {
	all, err := pairsOf(value, shellVariables.cutEntry)
	if err != nil {
		return "", err
	}
	var parts []string
	object := map[string]string{}
	for _, p := range all {
		parts = append(parts, p.Name+"="+p.Value)
		object[p.Name] = p.Value
	}
	text := strings.Join(parts, ",")
	if again, err := parseVariables(text); err == nil && slices.Equal(again, all) {
		return text, nil
	}
	return compactJSON(object)
}

func listText(value any, join func([]string) string) (string, error) {
	list, ok := value.([]any)
	if !ok {
		return "", Invalidf("expected a string or a list of strings")
	}
	var words []string
	for _, inner := range list {
		word, err := scalarText(inner)
		if err != nil {
			return "", err
		}
		words = append(words, word)
	}
	return join(words), nil
}

// compactJSON does not escape <, > and &: options are not embedded in HTML.
func compactJSON(value any) (string, error) {
	var text strings.Builder
	e := json.NewEncoder(&text)
	e.SetEscapeHTML(false)
	err := e.Encode(value)
	return strings.TrimSuffix(text.String(), "\n"), err
}
