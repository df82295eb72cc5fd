package job

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"text/template"
	"text/template/parse"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// Templates are executed on the leader, so their time and memory are bounded: there are no
// loops, and the output of functions is counted.
const (
	// maxFilled exceeds what an 8 KiB template yields with the output that a record keeps; only
	// a template that repeats a value many times is longer.
	maxFilled = 256 << 10

	// maxSpent bounds the total input of all functions in a template, in bytes.
	maxSpent = 1 << 20

	// maxLayout bounds the length in bytes of a time layout that is not a constant: a formatted
	// time can be twice as long, and serve as a layout again.
	maxLayout = 1 << 10
)

var (
	errTooLong = fmt.Errorf("template output is longer than %d bytes", maxFilled)
	errTooMuch = errors.New("template functions process too much text")
	errLayout  = fmt.Errorf("time layout is longer than %d bytes", maxLayout)
)

// These functions wrap every value and every condition.
const (
	valueFunction     = "filled"
	conditionFunction = "holds"
)

// layoutFunction is the function that wraps time layouts that are not constants.
const layoutFunction = "layout"

// escaping selects how a template's values are escaped, by where they appear.
type escaping uint8

const (
	escapeText escaping = iota
	escapeForm
	escapeURL
	escapeHeader
)

// hookTemplate is a parsed template that can be executed repeatedly.
type hookTemplate struct {
	name     string // for errors
	template *template.Template
	walked   templateWalk
	escaping escaping
	json     bool // the text around the values is JSON
	secrets  map[string]secretText

	outputState
	repair bool // encode values outside JSON strings as JSON, and escape line breaks inside strings
}

// outputState is the state of the output so far.
type outputState struct {
	text    strings.Builder
	quoted  bool // inside a JSON string
	escaped bool // and after a backslash
	query   bool // after the question mark of an address
	spent   int
}

// parseTemplate parses a template and wraps its values and conditions in our functions.
func parseTemplate(name, text string, at escaping) (*hookTemplate, error) {
	f := &hookTemplate{name: name, escaping: at, walked: templateWalk{name: name}}
	var err error
	f.template, err = template.New(name).Option("missingkey=zero").Funcs(f.functions()).Parse(text)
	if err != nil {
		return nil, templateError(name, err)
	}
	f.walked.list(f.template.Tree.Root, true)
	if f.walked.err == nil && len(f.template.Templates()) > 1 {
		f.walked.refuse("define")
	}
	f.json = at <= escapeForm && option.StartsJSON(f.walked.around.String())
	return f, f.walked.err
}

// fill executes the template. If the result should be JSON but is not, it is tried again with
// repair set.
func (f *hookTemplate) fill(n Notice) (string, error) {
	text, err := f.execute(n, false)
	switch {
	case err != nil:
		return "", err
	case f.escaping == escapeHeader:
		return strings.TrimSpace(text), nil
	case f.json && f.escaping == escapeText && !json.Valid([]byte(text)):
		if repaired, err := f.execute(n, true); err == nil && json.Valid([]byte(repaired)) {
			return repaired, nil
		}
	}
	return text, nil
}

func (f *hookTemplate) execute(n Notice, repair bool) (string, error) {
	f.outputState = outputState{}
	f.repair = repair
	data := struct {
		Notice
		Success textBool
		Values  shownValues
	}{n, textBool(n.Success), n.shownValues()}
	if err := f.template.Execute(f, data); err != nil {
		return "", templateError(f.name, err)
	}
	return f.text.String(), nil
}

// Write receives the template's own text and the escaped values.
func (f *hookTemplate) Write(b []byte) (int, error) {
	if f.text.Len()+len(b) > maxFilled {
		return 0, errTooLong
	}
	for _, c := range b {
		switch {
		case f.escaping == escapeURL:
			f.query = f.query || c == '?'
		case f.repair && f.quoted && c < ' ': // a literal line break
			f.text.WriteString(strings.Trim(string(toJSON(string(c))), `"`))
			continue
		case f.escaped:
			f.escaped = false
		case c == '\\' && f.quoted:
			f.escaped = true
		case c == '"':
			f.quoted = !f.quoted
		}
		f.text.WriteByte(c)
	}
	return len(b), nil
}

// value escapes a value for its context.
func (f *hookTemplate) value(value any) (string, error) {
	if err := f.spend(value); err != nil {
		return "", err
	}
	text := textOf(value)
	if f.json {
		text = f.inJSON(value, text)
	}
	_, isSecret := value.(secretText)
	switch {
	case f.escaping == escapeURL && isSecret:
		return option.EscapeInURL(f.text.String(), text), nil
	case f.escaping == escapeURL && !f.query:
		return url.PathEscape(text), nil
	case f.escaping == escapeURL, f.escaping == escapeForm:
		return url.QueryEscape(text), nil
	case f.escaping == escapeHeader:
		return strings.Map(func(r rune) rune {
			if r < ' ' || r == 0x7f {
				return ' '
			}
			return r
		}, text), nil
	}
	return text, nil
}

func (f *hookTemplate) inJSON(value any, text string) string {
	if _, whole := value.(rawJSON); whole {
		return text
	}
	quoted := string(toJSON(text))
	switch value.(type) {
	case textBool, bool, int, int64, uint64, float64:
	default:
		if f.repair && !f.quoted {
			if strings.HasPrefix(text, `"`) && json.Valid([]byte(text)) {
				return text
			}
			return quoted
		}
	}
	return quoted[1 : len(quoted)-1]
}

// textBool is a boolean that also compares as text, as Dkron's fields are texts.
type textBool bool

func (t textBool) String() string { return fmt.Sprint(bool(t)) }

func (t textBool) MarshalText() ([]byte, error) { return []byte(t.String()), nil }

func textOf(value any) string {
	if text, is := value.(string); is {
		return text
	}
	return fmt.Sprint(value)
}

// spend counts the bytes that functions are given.
func (f *hookTemplate) spend(values ...any) error {
	for _, value := range values {
		f.spent += 16 // for the work of each call
		if v := reflect.ValueOf(value); v.Kind() == reflect.String {
			f.spent += v.Len()
		} else if all, is := value.(shownValues); is {
			f.spent += len(all.String())
		}
	}
	if f.spent > maxSpent {
		return errTooMuch
	}
	return nil
}

// functions returns Go's template functions that produce text, with their input counted, and
// ours. Comparisons treat values as equal if they print the same, so .Success equals "true".
func (f *hookTemplate) functions() template.FuncMap {
	counted := func(do func(...any) string) func(...any) (string, error) {
		return func(values ...any) (string, error) {
			if err := f.spend(values...); err != nil {
				return "", err
			}
			return do(values...), nil
		}
	}
	equal := func(value any, others ...any) (bool, error) {
		if len(others) == 0 {
			return false, errors.New("expected two values to compare")
		}
		for _, other := range others {
			if textOf(value) == textOf(other) {
				return true, f.spend(value, other)
			}
		}
		return false, f.spend(append(others, value)...)
	}
	return template.FuncMap{
		valueFunction:     f.value,
		conditionFunction: condition,
		layoutFunction:    layoutOf,
		secretFunction:    func(name string) secretText { return f.secrets[name] },
		"json":            func(value any) (rawJSON, error) { return toJSON(value), f.spend(value) },
		"eq":              equal,
		"ne":              func(value, other any) (bool, error) { same, err := equal(value, other); return !same, err },
		"not":             func(value any) bool { is, _ := template.IsTrue(condition(value)); return !is },
		"slice":           cutText,
		"print":           counted(fmt.Sprint),
		"println":         counted(fmt.Sprintln),
		"html":            counted(template.HTMLEscaper),
		"js": counted(func(values ...any) string {
			if f.json {
				return fmt.Sprint(values...) // it is escaped later, as JSON
			}
			return template.JSEscaper(values...)
		}),
		"urlquery": counted(func(values ...any) string {
			if f.escaping == escapeURL || (f.escaping == escapeForm && !f.json) {
				return fmt.Sprint(values...) // it is escaped later, for its position
			}
			return template.URLQueryEscaper(values...)
		}),
		"printf": f.printf,
	}
}

// condition converts a value for use as a condition: a zero time is false.
func condition(value any) any {
	if at, is := value.(time.Time); is && at.IsZero() {
		return nil
	}
	return value
}

func layoutOf(text string) (string, error) {
	if len(text) > maxLayout {
		return "", errLayout
	}
	return text, nil
}

// cutText returns part of a text from one byte offset up to another, clipped to its length.
func cutText(value any, bounds ...int) (string, error) {
	text := textOf(value)
	from, to := 0, len(text)
	switch len(bounds) {
	case 2:
		to = min(max(bounds[1], 0), to)
		fallthrough
	case 1:
		from = min(max(bounds[0], 0), to)
	case 0:
	default:
		return "", errors.New("expected a string, a start and an end")
	}
	return strings.ToValidUTF8(text[from:to], ""), nil
}

// wideVerb matches formats with excessive widths.
var wideVerb = regexp.MustCompile(`%[^a-zA-Z%]*(\*|[0-9]{4})`)

func (f *hookTemplate) printf(format string, values ...any) (string, error) {
	if wideVerb.MatchString(format) {
		return "", errTooLong
	}
	for range strings.Count(format, "%") { // each may show any of the values, with a width and a precision
		if err := f.spend(append(values, strings.Repeat(" ", 2000))...); err != nil {
			return "", err
		}
	}
	return fmt.Sprintf(format, values...), f.spend(format)
}

// Parts of the errors of text/template that users do not need.
const (
	templatePhrase  = "template: "
	executingPhrase = "executing %q at "
)

// templateTypes keeps the names of our types in the errors of text/template as all releases write them. Such
// an error may be a stored answer, on which servers of different releases must agree.
var templateTypes = strings.NewReplacer(
	"; Values job.shownValues", "", " job.Notice", " orrery.Notice", " job.textBool",
	" orrery.textBool", " job.secretText", " orrery.secretText", " job.rawJSON", " orrery.rawJSON",
)

// templateError rewrites a template error for users.
func templateError(name string, err error) error {
	for _, own := range []error{errTooLong, errTooMuch, errLayout} {
		if errors.Is(err, own) {
			return check.Within(name, own)
		}
	}
	text := templateTypes.Replace(strings.TrimPrefix(err.Error(), templatePhrase))
	return check.Named(name, strings.Replace(text, fmt.Sprintf(executingPhrase, name), "", 1))
}

// templateWalk checks a template in one pass.
type templateWalk struct {
	name    string
	around  strings.Builder // the text around the values
	unknown string          // the first unknown field
	secrets []string
	err     error
}

// refuse rejects actions that could make a template run forever. No notification needs them.
func (w *templateWalk) refuse(action string) {
	w.err = check.Fieldf(w.name, "{{%s}} is not supported; use fields, if, with and functions", action)
}

// list walks part of a template. whole reports whether the dot is the execution there.
func (w *templateWalk) list(list *parse.ListNode, whole bool) {
	if list == nil {
		return
	}
	for _, node := range list.Nodes {
		switch n := node.(type) {
		case *parse.TextNode:
			w.around.Write(n.Text)
		case *parse.ActionNode:
			w.pipe(n.Pipe, whole)
			if len(n.Pipe.Decl) == 0 {
				appendCall(n.Pipe, valueFunction)
			}
		case *parse.IfNode:
			w.branches(&n.BranchNode, whole, whole)
		case *parse.WithNode:
			w.branches(&n.BranchNode, whole, false)
		case *parse.RangeNode:
			w.refuse("range")
		case *parse.TemplateNode:
			w.refuse("template")
		}
	}
}

func (w *templateWalk) branches(n *parse.BranchNode, whole, within bool) {
	w.pipe(n.Pipe, whole)
	appendCall(n.Pipe, conditionFunction)
	w.list(n.List, within)
	w.list(n.ElseList, whole)
}

// appendCall appends a function to a pipeline.
func appendCall(p *parse.PipeNode, function string) {
	name := parse.NewIdentifier(function).SetPos(p.Pos)
	p.Cmds = append(p.Cmds, commandOf(name))
}

func (w *templateWalk) pipe(p *parse.PipeNode, whole bool) {
	var commands []*parse.CommandNode
	for i, command := range p.Cmds {
		w.secret(command)
		if w.err != nil {
			return // each further error would print the rest of the template
		}
		for _, arg := range command.Args {
			w.operand(arg, whole)
		}
		layout := parse.NewIdentifier(layoutFunction).SetPos(command.Pos)
		switch isFormat := callsFormat(command.Args[0]); {
		case isFormat && len(command.Args) == 1 && i > 0:
			commands = append(commands, commandOf(layout))
		case isFormat && len(command.Args) == 2 && command.Args[1].Type() != parse.NodeString:
			command.Args[1] = &parse.PipeNode{
				NodeType: parse.NodePipe,
				Pos:      command.Pos,
				Cmds:     []*parse.CommandNode{commandOf(layout, command.Args[1])},
			}
		}
		commands = append(commands, command)
	}
	p.Cmds = commands
}

// callsFormat reports whether an operand ends with the method Format. Printing the operand instead
// would take quadratic time for nested parentheses.
func callsFormat(operand parse.Node) bool {
	var names []string
	switch n := operand.(type) {
	case *parse.ChainNode:
		names = n.Field
	case *parse.FieldNode:
		names = n.Ident
	case *parse.VariableNode:
		names = n.Ident
	}
	return len(names) > 0 && names[len(names)-1] == "Format"
}

func commandOf(args ...parse.Node) *parse.CommandNode {
	return &parse.CommandNode{NodeType: parse.NodeCommand, Pos: args[0].Position(), Args: args}
}

func (w *templateWalk) operand(node parse.Node, whole bool) {
	switch n := node.(type) {
	case *parse.PipeNode:
		w.pipe(n, whole)
	case *parse.ChainNode:
		w.methods(n.Field)
		w.operand(n.Node, whole)
	case *parse.FieldNode:
		w.methods(n.Ident)
		if whole {
			w.field(n.Ident[0])
		}
	case *parse.VariableNode:
		w.methods(n.Ident)
		if n.Ident[0] == "$" && len(n.Ident) > 1 {
			w.field(n.Ident[1])
		}
	}
}

// makesBytes matches methods of times that return bytes, which grow when combined.
var makesBytes = regexp.MustCompile(`^(Append|Marshal|Gob)`)

func (w *templateWalk) methods(names []string) {
	for _, name := range names {
		if makesBytes.MatchString(name) {
			w.err = check.Fieldf(w.name, ".%s is not supported; format times with .Format", name)
		}
	}
}

func (w *templateWalk) field(name string) {
	if w.unknown == "" && !slices.Contains(noticeFields, name) {
		w.unknown = name
	}
}

// checkTemplate checks a new template: its names, and its execution for several sample
// executions.
func checkTemplate(name, text string, at escaping) error {
	if !strings.Contains(text, "{{") {
		if err := option.CheckReferences(text); err != nil {
			return check.Within(name, err)
		}
		return nil
	}
	f, err := parseTemplate(name, text, at)
	if err != nil {
		return err
	}
	if unknown := f.walked.unknown; unknown != "" {
		expected := "expected one of ." + strings.Join(noticeFields, ", .")
		if near := check.Nearest(unknown, noticeFields); near != "" {
			expected = "did you mean ." + near + "?"
		}
		return check.Fieldf(name, "{{.%s}} is not a field of an execution: %s", unknown, expected)
	}
	if err := f.resolveSecrets(noSecrets); err != nil {
		return err
	}
	for _, n := range sampleNotices {
		if _, err := f.fill(n); err != nil {
			return err
		}
	}
	return nil
}

// sampleNotices differ in every field: some errors in templates only show with certain values.
var sampleNotices = func() []Notice {
	began := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	of := func(name string, how execution.Outcome, exit int) Notice {
		return Notice{
			Report:        name,
			JobName:       name,
			ReportingNode: name,
			StartTime:     began,
			FinishedAt:    began.Add(time.Minute),
			Success:       how == execution.OutcomeSucceeded,
			NodeName:      name,
			Output:        strings.Repeat(name, execution.MaxOutputTail/len(name)),
			Kind:          "after",
			Execution:     uint64(exit),
			Outcome:       how.String(),
			Reason:        name,
			Cause:         name,
			Due:           began,
			Members:       name,
			Attempt:       exit,
			ExitCode:      exit,
			Date:          began.Format(time.DateOnly),
			FinishBy:      began,
			ExpectedEnd:   began.Add(time.Hour),
			Culprit:       name,
			Path:          name,
			Values:        &Values{{Name: name, Text: name}},
			Key:           name,
			File:          name,
		}
	}
	return []Notice{{}, of("a", execution.OutcomeSucceeded, 0), of("bc", execution.OutcomeFailed, 1)}
}()
