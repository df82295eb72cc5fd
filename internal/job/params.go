package job

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// MaxValues and MaxValueBytes limit the parameters of a run, and likewise its results: they are
// part of its record on every server. The size counts names and values.
const (
	MaxValues     = 50
	MaxValueBytes = 4 << 10
)

// Params declares the parameters of a job by name. Names are lower case, so none can set PATH.
type Params map[string]Param

// Param declares one parameter. Its value is always text.
type Param struct {
	Type    ParamType
	Choices []string // the accepted values; nil: any of the type
	Default *string  // nil: a value is required; "" makes any type optional
	Secret  bool     // its value is sealed and masked
	Slash   Slash
	About   string

	// Position orders the parameters for people, as their author did. Those with the same one go by name.
	Position uint32

	// From is the path to the value in a call, a message or the results of a needed job, such as
	// head_commit.id, items.0 or import.rows. "" is the parameter's name, "." the whole body.
	From string
}

// ParamType says which values a parameter accepts.
type ParamType uint8

const (
	ParamText    ParamType = iota
	ParamNumber            // as in JSON
	ParamBoolean           // true or false
	ParamDate              // 2027-05-06
)

// DateParam is the name under which options refer to the run's date. Jobs cannot declare it.
const DateParam = "date"

const paramName = `[a-z][a-z0-9_]{0,63}`

var (
	isParamName = regexp.MustCompile(`^` + paramName + `$`)
	jsonNumber  = regexp.MustCompile(`^-?(0|[1-9]\d*)(\.\d+)?([eE][-+]?\d+)?$`)
)

// Given holds the values that were given for a run, by name. Its functions do not modify the maps.
type Given struct {
	Values map[string]string
	Sealed map[string][]byte // of secret parameters: given, but unreadable; see SealedName
}

// sealOverhead is at least what sealing adds to the size of a value.
const sealOverhead = 64

// unfitKey holds the error in the values of Unfit. No parameter has this name.
const unfitKey = ""

// Unfit returns values for which [Params.Resolve] returns err. They book a run that fails, where
// the sender cannot be refused.
func Unfit(err error) Given { return Given{Values: map[string]string{unfitKey: err.Error()}} }

// Unfit returns the text of the error that the values of [Unfit] hold, or "" for other values.
func (g Given) Unfit() string { return g.Values[unfitKey] }

// List returns the values by name. Those of [Unfit] are none.
func (g Given) List() (all Values) {
	for name, text := range g.Values {
		if name != unfitKey {
			all = append(all, Value{Name: name, Text: text, Source: SourceGiven})
		}
	}
	for name, sealed := range g.Sealed {
		all = append(all, Value{Name: name, Sealed: sealed, Secret: true, Source: SourceGiven})
	}
	slices.SortFunc(all, func(a, b Value) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// Names returns the names, sorted.
func (ps Params) Names() []string { return check.SortedKeys(ps) }

// Check reports the first value that is unknown, missing or wrong, as an Error with code Invalid.
// It shows no secret value.
func (ps Params) Check(given Given) error {
	if err := ps.CheckNames(given); err != nil {
		return err
	}
	_, err := ps.Resolve(given, Given{}, nil)
	return err
}

// CheckNames is the part of Check that reports unknown values.
func (ps Params) CheckNames(given Given) error {
	for _, name := range slices.Concat(check.SortedKeys(given.Values), check.SortedKeys(given.Sealed)) {
		if _, declared := ps[name]; !declared {
			return ps.unknown(name)
		}
	}
	return nil
}

func (ps Params) unknown(name string) error {
	switch near := check.Nearest(name, ps.Names()); {
	case len(ps) == 0:
		return check.Invalidf("parameter %s: the job has no params", check.Quote(name))
	case near != "":
		return check.Invalidf("parameter %s: the job has no such parameter; did you mean %s?", check.Quote(name), near)
	}
	return check.Invalidf("parameter %s: the job has no such parameter: expected %s",
		check.Quote(name), check.OrList(ps.Names()))
}

// Seal moves the values of secret parameters to Sealed. It returns the first error of seal.
func (ps Params) Seal(values map[string]string, seal func(name, value string) ([]byte, error)) (Given, error) {
	var all Values
	for _, name := range check.SortedKeys(values) {
		v := Value{Name: name, Text: values[name]}
		if ps[name].Secret {
			var err error
			v.Sealed, err = seal(option.SealedName(name), v.Text)
			if err != nil {
				return Given{}, err
			}
		}
		all = append(all, v)
	}
	return all.Given(), nil
}

// expected describes the values that p accepts.
func (p Param) expected() string {
	if p.Choices != nil {
		shown := make([]string, min(len(p.Choices), 12))
		for i := range shown {
			shown[i] = check.Shorten(p.Choices[i])
		}
		if len(shown) < len(p.Choices) {
			shown = append(shown, "another of its choices")
		}
		return check.OrList(shown)
	}
	return [...]string{"text", "a number", "true or false", "a date such as 2027-05-06"}[p.Type]
}

// check rejects a value that p does not accept. field names it in the error.
func (p Param) check(field, text string) error {
	ok := true
	switch {
	case text == "" && p.Default != nil && *p.Default == "":
	case p.Choices != nil:
		ok = slices.Contains(p.Choices, text)
	case p.Type == ParamNumber:
		ok = jsonNumber.MatchString(text)
	case p.Type == ParamBoolean:
		ok = text == "true" || text == "false"
	case p.Type == ParamDate:
		date, err := schedule.ParseDate(text)
		ok = err == nil && date.String() == text
	}
	switch {
	case ok:
		return checkValueText(field, text)
	case p.Secret:
		return check.Fieldf(field, "expected %s", p.expected())
	}
	return check.Entryf(field, text, "expected %s", p.expected())
}

// checkValueText rejects what neither a record nor a variable can hold.
func checkValueText(field, text string) error {
	if strings.Contains(text, "\x00") {
		return check.Fieldf(field, "contains a NUL byte")
	}
	return check.UTF8(field, text)
}

func (j Job) checkParams(ClusterConfig) error {
	params := j.AllParams()
	if len(params) > MaxValues {
		return check.Fieldf("params", "%d entries: must be at most %d", len(params), MaxValues)
	}
	defaults := 0
	for _, name := range params.Names() {
		p, field := params[name], "params."+name
		switch {
		case !isParamName.MatchString(name):
			return check.Entryf(
				"params",
				name,
				"expected a name of up to 64 lower-case letters, digits and '_' that begins with a letter",
			)
		case name == DateParam:
			return check.Fieldf(
				"params.date",
				`every run has a date, as $ORRERY_DATE and {{param "date"}}; use that, or choose another name`,
			)
		case p.Default == nil && !j.Each.takes(name, p) && j.Schedule != "" && j.Schedule != "@manually":
			return check.Missingf(
				field+".default", "scheduled runs get no values; add a default, or remove the schedule",
			)
		}
		if err := p.checkDeclared(field); err != nil {
			return err
		}
		if p.Default != nil {
			defaults += len(name) + len(*p.Default)
		}
	}
	if defaults > MaxValueBytes {
		return check.Fieldf("params", "the defaults total %d bytes, and may total at most %d", defaults, MaxValueBytes)
	}
	return nil
}

func (p Param) checkDeclared(field string) error {
	types := check.Enum[ParamType]{Field: field + ".type", Names: paramTypeNames.Names}
	if err := types.Check(p.Type); err != nil {
		return err
	}
	slashes := check.Enum[Slash]{Field: field + ".slash", Names: slashNames.Names}
	if err := slashes.Check(p.Slash); err != nil {
		return err
	}
	for _, choice := range p.Choices {
		if err := (Param{Type: p.Type}).check(field+".choices", choice); err != nil {
			return err
		}
	}
	switch {
	case p.Choices != nil && len(p.Choices) == 0:
		return check.Fieldf(field+".choices", "empty: list the accepted values, or remove it")
	case p.From != "" && p.From != wholeBody && slices.Contains(strings.Split(p.From, "."), ""),
		strings.ContainsAny(p.From, "[]$"):
		return check.Valuef(
			field+".from", "%s: expected a path such as head_commit.id or items.0.name, or . for the whole body",
			check.Quote(p.From),
		)
	case p.Secret && (p.Choices != nil || (p.Default != nil && *p.Default != "")):
		return check.Fieldf(
			field,
			`all who can read the job see its choices and default; a secret parameter may only have the default ""`,
		)
	case p.Default != nil:
		return p.check(field+".default", *p.Default)
	}
	return nil
}

// path returns where the value of the parameter of that name is found.
func (p Param) path(name string) string { return cmp.Or(p.From, name) }

// TakesParams reports whether the job's runs need a member that knows parameters.
func (j Job) TakesParams() bool {
	return len(j.Params) > 0 || j.Each.Name != "" || j.paramsInOptions() != nil
}

// paramsInOptions returns the names in the references of the job's options.
func (j Job) paramsInOptions() []string {
	return option.ParamNames(j.ExecutorConfig)
}

// checkParamsInOptions rejects a reference to a parameter that the job does not declare, or must not show.
func (j Job) checkParamsInOptions() error {
	for _, name := range j.paramsInOptions() {
		if _, declared := j.commandParams()[name]; !declared && name != DateParam {
			return check.Within("executor_config", j.commandParams().unknown(name))
		}
	}
	return j.checkParamsInPod()
}

// warnParams warns of parameters that get another value than they seem to, or none.
func (j Job) warnParams() (all []string) {
	if p, declared := j.Params[outputResult]; declared && p.From == "" && len(j.Needs) > 0 {
		all = append(all,
			"params.output: gets what "+j.Needs[0].Job+
				" has printed, not a value of the chain's first run; rename it, or write from: "+
				j.Needs[0].Job+".output")
	}
	if _, declared := j.Params["path"]; !declared && pathVariable.MatchString(j.ExecutorConfig["command"]) &&
		slices.ContainsFunc(j.Triggers, func(t Trigger) bool { return t.Kind == option.TriggerFile }) {
		all = append(all, "command: $path is empty; to get the name of the file, write params: {path: {}}")
	}
	return all
}

var pathVariable = regexp.MustCompile(`\$\{?path\b`)

// freeParams returns the parameters to which a caller can give any text.
func (j Job) freeParams() []string {
	params := j.commandParams()
	return slices.DeleteFunc(params.Names(), func(name string) bool {
		return params[name].Type != ParamText || params[name].Choices != nil ||
			(j.Each.From == "" && j.Each.takes(name, params[name]))
	})
}

// warnSecondShell warns of a value that becomes part of a script, where it can run as code. Only
// free text can.
func (j Job) warnSecondShell() []string {
	free := j.freeParams()
	if len(free) == 0 || (j.Executor != option.ExecutorShell && !option.IsContainer(j.Executor)) {
		return nil
	}
	if option.FillsArguments(j.Executor, j.ExecutorConfig) {
		return option.WarnScriptArgument(j.ExecutorConfig, free)
	}
	return option.WarnSecondShell(j.ExecutorConfig["command"], free)
}

// ConnectionOptions returns the options with which a member can connect for a call before it starts, and a key that is
// the same for equal ones. They are nil if it cannot, and never contain a secret.
func (j Job) ConnectionOptions() (options map[string]string, key string) {
	return option.OfConnection(j.Executor, j.ExecutorConfig)
}

// checkArguments rejects values that a container's arguments cannot have.
func (j Job) checkArguments() error {
	if !option.FillsArguments(j.Executor, j.ExecutorConfig) {
		return nil
	}
	isSecret := map[string]bool{}
	for name, p := range j.commandParams() {
		isSecret[name] = p.Secret
	}
	return option.CheckFilledIn(j.ExecutorConfig, isSecret)
}
