// Package crontab parses crontabs as cron does and converts their lines to jobs. It reports the lines that
// would behave differently in a cluster. It opens no files.
package crontab

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// Variable is a setting of a crontab's environment.
type Variable struct{ Name, Value string }

// Entry is a line with a command, and the settings in effect for it.
type Entry struct {
	Line     int    // from 1
	Schedule string // five fields or a word such as @daily, as written
	User     string // in system crontabs; "": the owner
	Command  string // as passed to the shell: up to the first unescaped %
	Input    string // the text after that %; "": no standard input
	Comment  string // comment lines directly above
	Env      []Variable
	Job      string // name from ORRERY_JOB, or else from [Jobs]; "": none
}

// Problem is a line that cannot be converted, or that the user should check.
type Problem struct {
	Line int // from 1
	Text string
	Lost bool // the line is not a comment and yields no job
}

// userColumn matches the comment that explains the fields of a system crontab.
var userColumn = regexp.MustCompile(`(?mi)^\s*#.*\b(dow|day of week)\b.*\buser`)

// Column says whether the commands of a crontab are preceded by users, as in /etc/crontab.
type Column uint8

const (
	ColumnUnclear Column = iota // no line is conclusive
	ColumnAbsent
	ColumnLikely // commands start with a local user name that could also be a program, such as backup
	ColumnPresent
)

// UserColumn detects a user column. One command that starts with root is conclusive: run as a command, root
// would fail and trigger the command after its ||. Other users may be unknown on this
// machine, or be named like programs. isUser and isProgram look up a word on this machine.
func UserColumn(text string, isUser, isProgram func(word string) bool) Column {
	var absent, program, likely bool
	entries, _ := Parse(text, false)
	for _, e := range entries {
		first, rest := cutWord(e.Command)
		second, _ := cutWord(rest)
		switch {
		case !userName.MatchString(first), second == "", strings.ContainsAny(second[:1], "-<>|&#"):
			absent = true
		case first == "root":
			return ColumnPresent
		case isProgram(first):
			program = true
		case isUser(first) && (isProgram(second) || strings.HasPrefix(second, "/")):
			likely = true
		}
	}
	switch {
	case absent:
		return ColumnAbsent
	case userColumn.MatchString(text):
		return ColumnPresent
	case likely:
		return ColumnLikely
	case program:
		return ColumnAbsent
	}
	return ColumnUnclear
}

// userName also matches directory service accounts, such as Ann.Lee@example.com and CORP\ann.
var userName = regexp.MustCompile(`^[\pL\pN_][\pL\pN_.@\\-]*\$?$`)

// Parse parses a crontab. With system, each command is preceded by a user, as in /etc/crontab and
// /etc/cron.d. Lines that cron would reject are skipped and returned as problems.
func Parse(text string, system bool) (entries []Entry, problems []Problem) {
	r := reader{system: system}
	for i, line := range strings.Split(text, "\n") {
		r.read(i+1, strings.TrimSpace(line))
	}
	return r.entries, r.problems
}

// reader is the state of Parse.
type reader struct {
	system   bool
	env      []Variable
	comment  []string
	entries  []Entry
	problems []Problem
}

func (r *reader) read(n int, line string) {
	if text, ok := strings.CutPrefix(line, "#"); ok {
		r.addComment(n, strings.TrimSpace(strings.TrimLeft(text, "#")))
		return
	}
	v, isVariable := variable(line)
	comment := strings.Join(r.comment, " ")
	if !v.watches() { // these stand between a command and its comment
		r.comment = nil
	}
	if line == "" {
		return
	}
	if isVariable {
		r.set(v)
		return
	}
	e, err := r.entry(line)
	if err != "" {
		r.problems = append(r.problems, Problem{Line: n, Text: err, Lost: true})
		return
	}
	e.Line = n
	e.Comment = comment
	r.entries = append(r.entries, e)
}

// boilerplate matches the boilerplate comments of a new crontab.
var boilerplate = regexp.MustCompile(
	`(?i)^m(in)? +h(our)? +dom |^[.|] *[-|. ]|command to be executed|manual pages of crontab`,
)

// addComment records a comment for the next job, unless an empty comment or a ruler separates them. A
// commented-out job is not a description of the next one.
func (r *reader) addComment(n int, text string) {
	if text == "" || boilerplate.MatchString(text) {
		r.comment = nil
		return
	}
	if e, err := r.entry(text); err == "" && looksLikeFields(e.Schedule) {
		r.problems = append(r.problems, Problem{Line: n, Text: "is commented out and skipped: " + text})
		r.comment = nil
		return
	}
	if strings.ContainsFunc(text, func(c rune) bool { return unicode.IsLetter(c) || unicode.IsDigit(c) }) {
		// A comment without a letter or a digit is only a ruler.
		r.comment = append(r.comment, text)
	}
}

// set sets a variable for the following lines.
func (r *reader) set(v Variable) {
	env := slices.Clone(r.env) // earlier entries keep the old list
	r.env = append(slices.DeleteFunc(env, func(old Variable) bool { return old.Name == v.Name }), v)
}

// variable parses name = value, both optionally quoted.
func variable(line string) (Variable, bool) {
	name, value, ok := strings.Cut(line, "=")
	name = strings.TrimSpace(name)
	if !ok || name == "" || (strings.ContainsFunc(unquoted(name), unicode.IsSpace) && unquoted(name) == name) {
		return Variable{}, false
	}
	if c := name[0]; c == '*' || c == '@' || ('0' <= c && c <= '9') {
		return Variable{}, false
	}
	return Variable{unquoted(name), unquoted(strings.TrimSpace(value))}, true
}

func unquoted(text string) string {
	if n := len(text); n > 1 && (text[0] == '"' || text[0] == '\'') && text[n-1] == text[0] {
		return text[1 : n-1]
	}
	return text
}

// entry parses a line with a command. problem is "" on success.
func (r *reader) entry(line string) (e Entry, problem string) {
	whole := line
	line = strings.TrimPrefix(line, "-") // on SUSE, suppresses logging
	fields := 5
	if strings.HasPrefix(line, "@") {
		fields = 1
	}
	schedule := make([]string, fields)
	for i := range schedule {
		schedule[i], line = cutWord(line)
	}
	e.Schedule = strings.Join(schedule, " ")
	e.Env = unwatched(r.env)
	e.Job = valueOf(r.env, VarJob)
	if r.system {
		e.User, line = cutWord(line)
	}
	for strings.HasPrefix(line, "-n ") || strings.HasPrefix(line, "-q ") || strings.HasPrefix(line, "-s ") {
		_, line = cutWord(line) // OpenBSD's flags for mail, logging and single instances
	}
	switch {
	case strayField.MatchString(cmp.Or(e.User, line)) && fields > 1:
		return e, fmt.Sprintf("%q: has a sixth field where cron expects a user or a command: expected five fields",
			whole)
	case r.system && (line == "" || !userName.MatchString(strings.Split(e.User, ":")[0])):
		return e, fmt.Sprintf("%q: expected five fields or a word such as @daily, then a user and a command", whole)
	case line == "":
		return e, fmt.Sprintf("%q: expected five fields or a word such as @daily, then a command", whole)
	}
	e.Command, e.Input = split(line)
	return e, ""
}

// strayField matches a field of a schedule at the start of a text.
var strayField = regexp.MustCompile(`^(?:[*?](?:/\d+)?|\d(?:[,-]\d)*)(?:\s|$)`)

// looksLikeFields distinguishes a schedule from the first words of a sentence.
func looksLikeFields(schedule string) bool {
	return strings.HasPrefix(schedule, "@") ||
		!strings.ContainsFunc(schedule[:strings.LastIndexByte(schedule, ' ')], func(c rune) bool {
			return unicode.IsLetter(c) || c == '.' || c == ':'
		})
}

func cutWord(line string) (word, rest string) {
	i := strings.IndexFunc(line, unicode.IsSpace)
	if i < 0 {
		return line, ""
	}
	return line[:i], strings.TrimSpace(line[i:])
}

// split separates a command from its standard input: the first unescaped % ends the command, and each further
// one ends a line of input.
func split(text string) (command, input string) {
	var parts [2]strings.Builder
	at := 0
	for i := 0; i < len(text); i++ {
		switch {
		case text[i] == '\\' && i+1 < len(text) && text[i+1] == '%':
			i++
			parts[at].WriteByte('%')
		case strings.HasPrefix(text[i:], `\\`): // the second backslash escapes nothing
			i++
			parts[at].WriteString(`\\`)
		case text[i] != '%':
			parts[at].WriteByte(text[i])
		case at == 0:
			at = 1
		default:
			parts[at].WriteByte('\n')
		}
	}
	if at == 1 {
		parts[1].WriteByte('\n') // cron also ends the last line
	}
	return strings.TrimSpace(parts[0].String()), parts[1].String()
}
