package option

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/kballard/go-shellquote"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// NeedsShell reports whether a command needs a shell, and returns the first construct that only
// a shell interprets: an operator such as > or |, a variable such as $HOME, a file name
// pattern, a builtin such as cd. Such a command runs in [DefaultShell] unless its definition
// says otherwise; any other is split into words and run directly.
//
// Arguments that programs interpret themselves do not count: the & in a URL, the ; of find
// -exec, the patterns of grep, sed and find -name, the >= of a version.
func NeedsShell(command string) (operator string, ok bool) {
	words := splitCommand(command)
	program, at := programOf(words)
	interpreted := false // an interpreter precedes the word
	for i, w := range words {
		isScript := program == "ssh" || (interpreted && scriptOption.MatchString(words[i-1].text))
		if operator := operatorIn(words, i, program, at, isScript); operator != "" {
			return operator, true
		}
		interpreted = interpreted || slices.Contains(interpreters, strings.TrimRight(path.Base(w.text), "0123456789."))
	}
	return "", false
}

// patternIn returns a word that looks like a file name pattern but reaches its program
// unexpanded, or "".
func patternIn(command string) string {
	words := splitCommand(command)
	program, at := programOf(words)
	for i, w := range words {
		if strings.Contains(w.bare, "*") && strings.ContainsAny(w.bare, "/.") && !strings.HasPrefix(w.bare, "-") &&
			!strings.Contains(w.bare, ":") && !takesPattern(words, i, program, at) {
			return w.text
		}
	}
	return ""
}

// commandWord is one word of a command, split as a shell would.
type commandWord struct {
	text    string // without its quotes
	bare    string // with an x for each quoted or escaped byte
	expands string // likewise, but with what a shell expands within double quotes kept
	line    bool   // it begins a line that does not continue the previous one
}

// splitCommand never fails: an open quote ends with the command.
func splitCommand(command string) (words []commandWord) {
	var text, bare, expands []byte
	var quote byte
	begun := false
	line := false
	joined := false
	begin := func(i int) {
		if !begun {
			begun, line = true, len(words) > 0 && !joined && command[i-1] == '\n' && command[i] != '-'
		}
		joined = false
	}
	for i := 0; i < len(command); i++ {
		c := command[i]
		blank := c == ' ' || c == '\t' || c == '\r' || c == '\n'
		switch {
		case c == '\\' && quote != '\'' && i+1 < len(command) && command[i+1] == '\n':
			i, joined = i+1, true
			continue
		case quote == 0 && blank:
			if begun {
				words = append(words, commandWord{string(text), string(bare), string(expands), line})
				text = text[:0]
				bare = bare[:0]
				expands = expands[:0]
				begun = false
			}
			joined = false
			continue
		}
		begin(i)
		switch {
		case c == '\\' && quote != '\'' && i+1 < len(command):
			i++
			text = append(text, command[i])
			bare = append(bare, 'x')
			expands = append(expands, 'x')
		case c == quote:
			quote = 0
		case quote == 0 && (c == '\'' || c == '"'):
			quote = c
		case quote == 0:
			text = append(text, c)
			bare = append(bare, c)
			expands = append(expands, c)
		case quote == '"':
			text = append(text, c)
			bare = append(bare, 'x')
			expands = append(expands, c)
		default:
			text = append(text, c)
			bare = append(bare, 'x')
			expands = append(expands, 'x')
		}
	}
	if begun {
		words = append(words, commandWord{string(text), string(bare), string(expands), line})
	}
	return words
}

// launchers are programs that run another program given as an argument.
var launchers = []string{"sudo", "doas", "nohup", "nice", "ionice", "setsid", "env", "time", "timeout", "flock"}

var (
	amount     = regexp.MustCompile(`^[\d.]+[smhd]?$`) // of nice, of timeout
	assignment = regexp.MustCompile(`^[A-Za-z_]\w*=`)
	expansion  = regexp.MustCompile(`\$\(|\$\{|\$\$|\$[A-Z_][A-Z0-9_]*\b|(?:^|/)(\$[a-z_]\w*)(?:[/.]|$)`)
	home       = regexp.MustCompile(`^~(?:[a-z_][\w-]*)?(?:/|$)`)
	bracketed  = regexp.MustCompile(`<[^<>|&;]*>$`)
	parameter  = regexp.MustCompile(`^;[\w-]+=`)
	isPath     = regexp.MustCompile(`^\.{0,2}/`)
	fileGlob   = regexp.MustCompile(`[*?]|\[[^\]]+\]`)
)

// programOf returns the name of the program that a command runs, and its index.
func programOf(words []commandWord) (name string, at int) {
	for i, w := range words {
		name := path.Base(w.text)
		if !strings.HasPrefix(name, "-") && !amount.MatchString(name) &&
			!assignment.MatchString(w.text) && !slices.Contains(launchers, name) {
			return name, i
		}
	}
	return "", len(words)
}

// operatorIn returns the part of a word that only a shell interprets, or "". isScript reports
// whether the word is a script for another interpreter, here or on another machine.
func operatorIn(words []commandWord, i int, program string, at int, isScript bool) string {
	w := words[i]
	if i == 0 {
		if operator := firstOperator(w); operator != "" {
			return operator
		}
	}
	if w.line {
		return "newline"
	}
	expands := w.expands
	if isScript {
		expands = w.bare
	}
	if operator := expansionIn(expands, program); operator != "" {
		return operator
	}
	if takesPattern(words, i, program, at) {
		return ""
	}
	address := strings.Contains(w.bare, "://")
	if operator := separatorIn(w, words[:i], address); operator != "" || address {
		return operator
	}
	switch {
	case w.bare == "#":
		return "#"
	case home.MatchString(w.bare):
		return "~"
	case isPath.MatchString(w.bare) || (!strings.HasPrefix(w.bare, "-") && slices.Contains(takeFiles, program)):
		return fileGlob.FindString(w.bare)
	}
	return ""
}

// shellOnly are words that only a shell understands.
var shellOnly = strings.Fields(`. : ! { [[ alias break case cd command continue eval exec exit export for function if
	local read readonly return set shift source trap type ulimit umask unalias unset until wait while`)

func firstOperator(w commandWord) string {
	switch {
	case slices.Contains(shellOnly, w.bare):
		return w.bare
	case strings.HasPrefix(w.bare, "("):
		return "("
	}
	return assignment.FindString(w.bare) // without the value, which may be a secret
}

// interpreters take a script as an argument. They expand its quoted parts themselves.
var (
	interpreters = strings.Fields("sh bash dash ash ksh mksh zsh fish su runuser python perl ruby node nodejs php lua")
	scriptOption = regexp.MustCompile(`^(-[a-z]*[cer]|--eval|--command)$`)
)

// quoteNames are programs whose language quotes names with backquotes.
var quoteNames = []string{"mysql", "mariadb", "sqlite3", "bq", "clickhouse-client", "hive", "spark-sql"}

func expansionIn(text, program string) string {
	if strings.Contains(text, "`") && !slices.Contains(quoteNames, program) {
		return "`"
	}
	if !strings.Contains(text, "$") { // spares most words the regular expression
		return ""
	}
	found := expansion.FindStringSubmatch(text)
	switch {
	case found == nil:
		return ""
	case found[1] != "":
		return found[1]
	}
	return found[0]
}

// separatorIn finds an operator that ends a command or redirects its input or output.
func separatorIn(w commandWord, before []commandWord, address bool) string {
	inBrackets := bracketed.MatchString(w.bare) // <name>, which no shell could read
	for i := range len(w.bare) {
		rest := w.bare[i:]
		switch w.bare[i] {
		case '|':
			return "|"
		case '<', '>':
			isArrow := rest == ">" && i > 0 && strings.ContainsRune("-=", rune(w.bare[i-1]))
			if !strings.HasPrefix(rest[1:], "=") && !inBrackets && !isArrow {
				return rest[:1]
			}
		case '&':
			if !address && (len(rest) == 1 || rest[1] == '&' || rest[1] == '>') {
				return "&"
			}
		case ';':
			if !address && !parameter.MatchString(rest) && !endsExec(w, before) {
				return ";"
			}
		}
	}
	return ""
}

// endsExec reports whether a word is the ; that ends the command of find -exec.
func endsExec(w commandWord, before []commandWord) bool {
	for _, b := range slices.Backward(before) {
		switch b.text {
		case ";":
			return false
		case "-exec", "-execdir", "-ok", "-okdir":
			return w.bare == ";"
		}
	}
	return false
}

// Programs whose first operand is a pattern or a script, options whose value is a pattern, and
// programs that take file names and no patterns.
var (
	takeScript    = strings.Fields("grep egrep fgrep zgrep rg sed awk gawk mawk jq yq perl expr")
	patternOption = regexp.MustCompile(
		`^--?(exclude|include|exclude-dir|i?name|i?path|i?wholename|i?regex|i?lname|ignore|glob|pattern|filter|hide)$`,
	)
	takeFiles = strings.Fields(`bzip2 cat chgrp chmod chown cp du gunzip gzip head install ln ls md5sum mv rm rmdir scp
		sha256sum shred sort tail tar touch unlink unzip wc xz zcat zstd`)
)

// takesPattern reports whether the program reads a word as a pattern or a script, with its own
// operators.
func takesPattern(words []commandWord, i int, program string, at int) bool {
	if i > 0 && patternOption.MatchString(words[i-1].text) {
		return true
	}
	if !slices.Contains(takeScript, program) || i <= at || strings.HasPrefix(words[i].text, "-") {
		return false
	}
	return program == "expr" ||
		!slices.ContainsFunc(words[at+1:i], func(w commandWord) bool { return !strings.HasPrefix(w.text, "-") })
}

// warnCommand warns of a command that probably does not run as intended. shell is the option as
// written.
func warnCommand(command, shell string) string {
	if shell == ShellScript && Interpreter(command) != nil {
		return "" // it may be in any language
	}
	words, err := shellquote.Split(command)
	if err == nil && len(words) == 1 && strings.Contains(words[0], " ") && !strings.HasPrefix(words[0], "/") {
		return "command: the quotes make the whole text the program's name; remove them if it has arguments"
	}
	if warning := cmp.Or(warnCharacters(command), warnInterpreter(command, shell)); warning != "" || shell != "" {
		return warning
	}
	if operator, ok := NeedsShell(command); ok {
		return fmt.Sprintf("command: runs in %s because it contains %s; write shell: true to hide this warning, or shell: false to run it without a shell", DefaultShell, operator)
	}
	if word := patternIn(command); word != "" {
		program, _, _ := strings.Cut(command, " ")
		return fmt.Sprintf("command: %s gets %s unexpanded; write shell: true to expand it to file names, or quote it",
			program, word)
	}
	return ""
}

// lookAlikeChars matches look-alikes that word processors, web pages and input methods put into a
// command: an unusual or zero-width space between words, a dash before an option, and a program
// name in full-width letters. Elsewhere in a text they may be intended.
var lookAlikeChars = regexp.MustCompile(`[!-~][\x{a0}\x{2000}-\x{200b}\x{202f}\x{2060}\x{3000}\x{feff}][-\w/.'"$]` +
	`|(?:^|[\s;|&])[\x{2010}-\x{2015}\x{2212}\x{ff0d}][\x{2010}-\x{2015}\x{2212}\x{ff0d}\w]|^[\x{ff21}-\x{ff5a}]`)

// control matches a control character other than a tab or a line end.
var control = regexp.MustCompile(`[\x00-\x08\x0b\x0c\x0e-\x1f\x7f]|\r[^\r\n]`)

// warnCharacters warns of characters that are invisible, or look like others.
func warnCharacters(command string) string {
	if i := strings.IndexAny(command, "“”„‘’"); i >= 0 {
		return fmt.Sprintf("command: shells do not treat %s as a quotation mark; write \" or '",
			check.QuoteCharacter(command[i:]))
	}
	if found := lookAlikeChars.FindString(command); found != "" {
		i := strings.IndexFunc(found, func(r rune) bool { return r > '~' })
		r, _ := utf8.DecodeRuneInString(found[i:])
		return fmt.Sprintf("command: contains %U, which only looks like a space, a hyphen or a letter; retype it", r)
	}
	if found := control.FindString(command); found != "" {
		return fmt.Sprintf("command: contains the control character %s, probably from a backslash in a double-quoted YAML or JSON string; double the backslash to keep it", check.QuoteCharacter(found))
	}
	return ""
}

// warnInterpreter warns of a command that is written for a different interpreter than the one
// that runs it. An explicitly named shell, even /bin/sh, is assumed to be right.
func warnInterpreter(command, shell string) string {
	if name := path.Base(shell); ignoresScript(name) {
		return fmt.Sprintf("shell: %s does not run a script that follows -c; remove shell, and begin the command with a #! line",
			name)
	}
	on, _ := ParseSwitch(shell)
	first, _, _ := strings.Cut(strings.TrimSpace(command), "\n")
	if shell != "" && !on {
		if _, options := interpreterOf(strings.TrimPrefix(first, "#!")); options && strings.HasPrefix(first, "#!") {
			return "command: the options in its #! line are ignored; write shell: script"
		}
		return ""
	}
	if line, ok := strings.CutPrefix(first, "#!"); ok {
		if program, options := interpreterOf(line); options || path.Base(program) != "sh" {
			return "command: runs in " + DefaultShell + ", which ignores its #! line; write shell: script"
		}
	}
	syntax := BashSyntaxIn(command)
	if syntax == "" {
		return ""
	}
	if _, needs := NeedsShell(command); !needs && !on {
		return fmt.Sprintf("command: runs without a shell, so its %s is plain text; write shell: /bin/bash", syntax)
	}
	return fmt.Sprintf("command: runs in %s, which may not support %s; write shell: /bin/bash", DefaultShell, syntax)
}

// ignoresScript reports whether an interpreter takes -c for something other than a script: most
// of them check a file's syntax.
func ignoresScript(name string) bool {
	return slices.Contains(
		[]string{"perl", "ruby", "node", "nodejs", "php", "lua"},
		strings.TrimRight(name, "0123456789."),
	)
}

// interpreterOf returns the program of a script's first line, and whether the line passes it options.
func interpreterOf(line string) (program string, options bool) {
	words := strings.Fields(line)
	i := slices.IndexFunc(words, func(word string) bool {
		return path.Base(word) != "env" && !strings.HasPrefix(word, "-")
	})
	if i < 0 {
		return DefaultShell, false
	}
	return words[i], i+1 < len(words)
}

// bashWords begin commands that /bin/sh does not know on many systems.
var bashWords = []string{"source", "[[", "function", "shopt", "pushd", "declare"}

// bashOperator matches syntax that such a shell refuses or reads differently: it runs a &> f in
// the background, and makes one word of a{b,c}.
var bashOperator = regexp.MustCompile(`&>|\|&|<<<|^[<>]\(|^[\w./-]+(\{[\w.-]*(?:,[\w.-]*)+\})[\w./-]*$`)

// BashSyntaxIn returns the first unquoted part of a command that needs bash, or "".
func BashSyntaxIn(command string) string {
	words := splitCommand(command)
	for i, w := range words {
		begins := i == 0 || w.line || strings.ContainsAny(words[i-1].bare[max(0, len(words[i-1].bare)-1):], ";&|") ||
			slices.Contains([]string{"if", "while", "then", "do"}, words[i-1].bare)
		switch word := strings.TrimSuffix(w.bare, ";"); {
		case begins && slices.Contains(bashWords, word), word == "pipefail":
			return word
		case strings.HasPrefix(word, "<<") && !strings.HasPrefix(word, "<<<"):
			return "" // the lines of a here-document are in another language
		}
		if found := bashOperator.FindStringSubmatch(w.bare); found != nil {
			return cmp.Or(found[1], found[0])
		}
	}
	return ""
}
