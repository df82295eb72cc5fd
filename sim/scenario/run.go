package scenario

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Pair is a named value, or an amount of a resource.
type Pair struct{ Name, Value string }

// Param is a parameter of a job. Its type is text.
type Param struct {
	Name    string
	Default string // "": a value is required
	From    string // "": its name
}

// Settle is how long a file must stay the same before it starts a job that watches it.
const Settle = 2 * time.Second

// HasTriggers reports whether files or messages start j.
func (j Job) HasTriggers() bool { return j.Watches != "" || j.Listens != "" }

// UsesTriggers reports whether a job has triggers, or a step writes files or messages.
func (s *Scenario) UsesTriggers() bool {
	return slices.ContainsFunc(s.AllJobs(), Job.HasTriggers) ||
		slices.ContainsFunc(s.Steps, func(st Step) bool { return st.Source != "" })
}

// UsesPings reports whether a job runs elsewhere, or a step pings.
func (s *Scenario) UsesPings() bool {
	return slices.ContainsFunc(s.AllJobs(), func(j Job) bool { return j.Elsewhere }) || s.takes(StepPing)
}

// UsesScopes reports whether a scope is defined, or a member has users.
func (s *Scenario) UsesScopes() bool {
	return len(s.Users) > 0 ||
		slices.ContainsFunc(s.Definitions, func(d Definition) bool { return d.Kind == KindScope }) ||
		slices.ContainsFunc(s.Steps, func(st Step) bool { return st.Verb == StepPutScope })
}

// UsesPeople reports whether a step answers an approval, names who asks, or chooses items.
func (s *Scenario) UsesPeople() bool {
	return slices.ContainsFunc(s.Steps, func(st Step) bool {
		return st.Verb == StepApprove || st.Verb == StepReject || st.By != "" || len(st.Items) > 0
	})
}

// Numbered returns the step as it is taken the nth time, with n for each * in its key, path and values.
func (s Step) Numbered(n int) Step {
	number := strings.NewReplacer("*", strconv.Itoa(n)).Replace
	s.Key = number(s.Key)
	s.Source = number(s.Source)
	s.Values = slices.Clone(s.Values)
	for i, v := range s.Values {
		s.Values[i].Value = number(v.Value)
	}
	return s
}

func parsePair(text string) (Pair, error) {
	name, value, _ := strings.Cut(text, "=")
	if !isName(name) || value == "" {
		return Pair{}, fmt.Errorf("%s is not a name with a value (such as customer=42)", quote(text))
	}
	return Pair{name, value}, nil
}

func parseAmount(text string) (Pair, error) {
	p, _ := parsePair(text)
	if n, err := strconv.ParseUint(p.Value, 10, 30); err != nil || n == 0 {
		return Pair{}, fmt.Errorf("%s is not an amount of a resource (such as db1=1)", quote(text))
	}
	return p, nil
}

// readPairs reads one or more pairs with different names.
func readPairs(l *line, parse func(string) (Pair, error)) (all []Pair) {
	var names []string
	for more := true; more; more = strings.Contains(l.ahead(0), "=") {
		p := value(l, "a name with a value", parse)
		all, names = append(all, p), append(names, p.Name)
	}
	unique(l, names)
	return all
}

func showPairs(all []Pair) string {
	texts := make([]string, len(all))
	for i, p := range all {
		texts[i] = p.Name + "=" + p.Value
	}
	return strings.Join(texts, " ")
}

// several is an option whose value is a slice, omitted if it is empty.
func several[T, V any](word string, at func(*T) *[]V, read func(*line) []V, show func([]V) string) option[T] {
	return option[T]{
		word:   word,
		read:   func(l *line, t *T) { *at(t) = read(l) },
		format: func(t *T) (string, bool) { return show(*at(t)), len(*at(t)) > 0 },
	}
}

func pairs[T any](word string, parse func(string) (Pair, error), at func(*T) *[]Pair) option[T] {
	return several(word, at, func(l *line) []Pair { return readPairs(l, parse) }, showPairs)
}

func readParams(l *line) []Param {
	return list(l, func() (p Param) {
		p.Name, p.Default, _ = strings.Cut(l.word("a parameter (such as customer, or format=pdf)"), "=")
		if l.ok() && !isName(p.Name) {
			l.failf("%s is not the name of a parameter", quote(p.Name))
		}
		if l.accept("from") {
			p.From = l.word("a path (such as import.rows)")
		}
		return p
	})
}

func showParams(params []Param) string {
	texts := make([]string, len(params))
	for i, p := range params {
		texts[i] = p.Name
		if p.Default != "" {
			texts[i] += "=" + p.Default
		}
		if p.From != "" {
			texts[i] += " from " + p.From
		}
	}
	return join(texts)
}

// The options that several steps share.
var (
	withOption = pairs("with", parsePair, func(s *Step) *[]Pair { return &s.Values })
	keyOption  = plain("key", "a key", func(s *Step) *string { return &s.Key })
	byOption   = plain("by", "the name of a person", func(s *Step) *string { return &s.By })
	itemOption = entryList("item", "an item, a member or an index", func(s *Step) *[]string { return &s.Items })
	onOption   = several(
		"on",
		func(s *Step) *[]string { return &s.On },
		func(l *line) []string { return unique(l, list(l, l.member)) },
		join,
	)
)
