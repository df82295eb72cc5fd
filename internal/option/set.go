package option

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// Set lists the options of one executor or processor. Validation, documentation, the API
// schema and the executors themselves all use it.
type Set struct {
	Name    string
	About   string
	Later   bool // definitions may name it, but no member in this release offers it
	Call    bool // calls a server instead of running a process
	Plugin  bool // a separate program, included in the packages
	Options []Option

	// Ignored lists options that clients of Dkron send but that have no effect here, with an
	// explanation or "".
	Ignored map[string]string

	refuses  func(name, text string) error // errors of one option, known or not, before those of its kind
	together func(*Values) error           // errors between options that are each valid
	warnings func(*Values) []string        // valid values that are probably mistakes
}

// Option is one option of a set. Its value is always text: see [TextOf].
type Option struct {
	Name     string
	Kind     Kind
	Required bool
	Default  string   // as written in a definition; "": none
	Short    string   // the default below the executor's own key, if that is safer than Dkron's; see [FromShortSpelling]
	Words    []string // accepted values of a KindWord
	Schemes  []string // accepted schemes of a KindURL or KindServers; see there
	Min, Max int      // of KindNumber; Min also of KindSize, when a job is written
	About    string
	Also     []string // names used elsewhere: for hints in errors, not accepted
	Former   string   // old name, which clients of Dkron still use
	Unit     string   // unit to add to a value under the old name
	With     []string // options that this one requires
	Not      []string // options that conflict with this one

	// Was is the meaning of an invalid value in a job stored before values were checked. New
	// definitions reject it. "" means an error.
	Was string

	synonyms map[string]string // Words, by other words that are accepted for them
}

// OfExecutor returns the options of an executor. It does not know plugins of members.
func OfExecutor(name string) (*Set, bool) { return setNamed(executorSets, name) }

// IsCall reports whether an executor calls a server instead of running a process, which costs
// its member almost nothing. Plugins are processes.
func IsCall(executor string) bool {
	set, ok := OfExecutor(executor)
	return ok && set.Call
}

// CalledHost returns the host and port that a job calls, as written in its options, or "" if its executor makes no
// call. Of several servers it returns the first. A reference to a parameter or a secret stands for the host that it
// hides. The result serves to tell hosts apart, and need not be a valid address.
func CalledHost(executor string, options map[string]string) string {
	if !IsCall(executor) {
		return ""
	}
	return HostIn(cmp.Or(options["url"], options["brokerAddress"]))
}

// HostIn is [CalledHost] for an address.
func HostIn(address string) string {
	scheme, rest, hasScheme := strings.Cut(strings.TrimSpace(address), "://")
	switch {
	case !hasScheme:
		rest = scheme
	case scheme == "secret":
		return `{{secret "` + rest + `"}}`
	}
	if end := strings.IndexAny(rest, "/?#,"); end >= 0 {
		rest = rest[:end]
	}
	host := rest[strings.LastIndexByte(rest, '@')+1:]
	if strings.Contains(host, "{{") { // the case of a reference's name counts
		return host
	}
	return strings.ToLower(host)
}

// OfProcessor returns the options of a processor. It does not know plugins.
func OfProcessor(name string) (*Set, bool) { return setNamed(processorSets, name) }

// ExecutorSets lists the known executors, built-in ones first. Callers must not modify it.
func ExecutorSets() []*Set { return executorSets }

// ProcessorSets is like ExecutorSets, for processors.
func ProcessorSets() []*Set { return processorSets }

func setNamed(sets []*Set, name string) (*Set, bool) {
	i := slices.IndexFunc(sets, func(s *Set) bool { return s.Name == name })
	if i < 0 {
		return nil, false
	}
	return sets[i], true
}

func (s *Set) option(name string) *Option {
	i := slices.IndexFunc(s.Options, func(o Option) bool { return o.Name == name })
	if i < 0 {
		return nil
	}
	return &s.Options[i]
}

// current renames old options and removes ignored ones. It does not modify its argument, which
// it returns if there are none.
func (s *Set) current(values map[string]string) map[string]string {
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

func (s *Set) hasFormer(values map[string]string) bool {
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
func (s *Set) Check(values map[string]string) error {
	for err := range Problems(s, values) {
		return err
	}
	return nil
}

// Problems yields the error of each invalid option. Combinations are only checked if all options
// are valid. Missing options are not reported next to an unknown name, which may be a typo.
func Problems(s *Set, values map[string]string) iter.Seq[error] {
	return func(yield func(error) bool) {
		values := s.current(values)
		valid := true
		misnamed := false
		for _, name := range check.SortedKeys(values) {
			if err := s.checkOne(name, values); err != nil {
				misnamed = misnamed || s.option(name) == nil
				valid = false
				if !yield(err) {
					return
				}
			}
		}
		for _, o := range s.Options {
			if o.Required && !misnamed && strings.TrimSpace(values[o.Name]) == "" {
				valid = false
				if !yield(o.missing()) {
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

func (s *Set) checkOne(name string, values map[string]string) error {
	if s.refuses != nil {
		if err := s.refuses(name, values[name]); err != nil {
			return err
		}
	}
	o := s.option(name)
	switch {
	case o == nil:
		return check.At(s.unknown(name), "", name)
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
			return check.Fieldf(o.Name, "requires %s", strings.Join(o.With, " and "))
		}
	}
	for _, other := range o.Not {
		if values[other] != "" {
			return check.At(check.Invalidf("%s and %s: set only one of them", o.Name, other), o.Name)
		}
	}
	return nil
}

func (o *Option) missing() error { return check.Missingf(o.Name, "expected %s", o.About) }

// unknown suggests the option that was probably meant, or lists all. Executors that are not
// part of this release may have more options than we know.
func (s *Set) unknown(name string) error {
	var known []string
	for _, o := range s.Options {
		if slices.ContainsFunc(o.Also, func(also string) bool { return strings.EqualFold(also, name) }) {
			return check.Invalidf("%s: %s has no such option; did you mean %s?", check.Quote(name), s.Name, o.Name)
		}
		known = append(known, o.Name)
	}
	if near := check.Nearest(name, known); near != "" {
		return check.Invalidf("%s: %s has no such option; did you mean %s?", check.Quote(name), s.Name, near)
	}
	if s.Later {
		return nil
	}
	return check.Invalidf("%s: %s has no such option: expected %s",
		check.Quote(name), s.Name, strings.Join(known, ", "))
}

// EffectiveInDkron returns the options that take effect in a job with CompatDkron, and the names of the
// others: Dkron ignores unknown options and some invalid values.
func EffectiveInDkron(s *Set, values map[string]string) (effective map[string]string, without []string) {
	current := s.current(values)
	effective = maps.Clone(current)
	for _, name := range check.SortedKeys(current) {
		if o := s.option(name); (o == nil && !s.Later) || (o != nil && o.Was != "" && o.check(current[name]) != nil) {
			delete(effective, name)
			without = append(without, name)
		}
	}
	return effective, without
}

// WarnValues lists, one per line, valid values that are probably mistakes.
func WarnValues(s *Set, values map[string]string) []string {
	if s.warnings == nil {
		return nil
	}
	return s.warnings(s.Read(values))
}

// CommandLine summarizes what an executor runs, in one line: its required options, the
// method of an HTTP request, the image of a pod. option returns the value of an option, or "".
func CommandLine(executor string, option func(name string) string) string {
	set, known := OfExecutor(executor)
	if executor == ExecutorKubernetes {
		if image := imageOfPod(option); image != "" {
			return image
		}
		known = false
	}
	if !known { // a plugin
		set = &Set{Options: []Option{{Name: "command", Required: true}, {Name: "url", Required: true}}}
	}
	var line []string
	if executor == ExecutorHTTP {
		method := strings.ToUpper(option("method"))
		if method == "" && option("body") != "" {
			method = "POST"
		}
		line = append(line, method)
	}
	for _, o := range set.Options {
		if o.Required {
			line = append(line, option(o.Name))
		}
	}
	return strings.TrimSpace(strings.Join(line, " "))
}
