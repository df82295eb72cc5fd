package web

import (
	"fmt"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

// A browser finds the imports of a module only once it has loaded it, and loads six at a time: on a slow
// line the modules cost a dozen round trips. So they are served linked into two scripts. The linker
// supports the few forms that the modules use, and rejects all others.
var (
	importOf = regexp.MustCompile(`(?m)^import \{([^}]*)\} from "([^"]+)";$`)

	// With another dot behind it, it is a type.
	lazyOf = regexp.MustCompile(`\bimport\("(\.[^"]+\.js)"\)([^.]|\.then\(|\.catch\()`)

	exportOf  = regexp.MustCompile(`(?m)^export ((?:async function|function|class|const) ([\w$]+))`)
	otherForm = regexp.MustCompile(`(?m)^(import|export)\b.*`)
)

// entries are the modules of the first script, with all that they import: the overview, and the page
// that notifications link to. The second script is loaded when another page needs it.
var entries = []string{"pages/now.js", "pages/execution.js", "main.js"}

// loader begins the first script. Its parameter is the address of the second.
const loader = `const $modules = {};
let $rest;
async function $load(n) {
  if (!$modules[n]) await ($rest ??= import(%q).then((rest) => rest.default($modules, $load)));
  return $modules[n];
}
`

// linker turns modules into function calls that put their exports into $modules, each after those that it
// imports.
type linker struct {
	sources fs.FS
	linked  map[string]bool // false while its imports are being linked
	lazy    map[string]bool // imported by import()
	numbers map[string]int  // of the modules in $modules; their names would take a kilobyte more
	out     strings.Builder
}

// numberOf returns the number of a module, which it gets when it is first mentioned.
func (l *linker) numberOf(name string) int {
	if l.numbers[name] == 0 {
		l.numbers[name] = len(l.numbers) + 1
	}
	return l.numbers[name]
}

// link returns the two scripts. The first loads the second from restAddress. It fails for a missing
// module, a cycle of imports, and a form of import or export that it does not support.
func link(sources fs.FS, restAddress string) (first, rest string, err error) {
	l := &linker{sources: sources, linked: map[string]bool{}, lazy: map[string]bool{}, numbers: map[string]int{}}
	fmt.Fprintf(&l.out, loader, restAddress)
	if err := l.add(entries...); err != nil {
		return "", "", err
	}
	first = l.out.String()
	l.out.Reset()
	for len(l.lazy) > 0 {
		names := slices.Sorted(maps.Keys(l.lazy))
		clear(l.lazy)
		if err := l.add(names...); err != nil {
			return "", "", err
		}
	}
	return first, "export default ($modules, $load) => {\n" + l.out.String() + "};\n", nil
}

// add links the modules that are not linked yet.
func (l *linker) add(names ...string) error {
	for _, name := range names {
		switch done, begun := l.linked[name]; {
		case done:
			continue
		case begun:
			return fmt.Errorf("%s: cycle of imports", name)
		}
		l.linked[name] = false
		if err := l.module(name); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		l.linked[name] = true
	}
	return nil
}

func (l *linker) module(name string) error {
	source, err := fs.ReadFile(l.sources, name)
	if err != nil {
		return err
	}
	var imports, exports []string
	text := replace(importOf, withoutComments(string(source)), func(match []string) string {
		from := path.Join(path.Dir(name), match[2])
		imports = append(imports, from)
		return fmt.Sprintf("const {%s} = $modules[%d];", strings.ReplaceAll(match[1], " as ", ": "), l.numberOf(from))
	})
	text = replace(lazyOf, text, func(match []string) string {
		from := path.Join(path.Dir(name), match[1])
		l.lazy[from] = true
		return fmt.Sprintf("$load(%d)%s", l.numberOf(from), match[2])
	})
	text = replace(exportOf, text, func(match []string) string {
		exports = append(exports, match[2])
		return match[1]
	})
	if line := otherForm.FindString(text); line != "" {
		return fmt.Errorf("%q: expected import { … } from, or export before function, class or const", line)
	}
	if err := l.add(imports...); err != nil {
		return err
	}
	fmt.Fprintf(&l.out, "$modules[%d] = (() => {\n%sreturn { %s };\n})();\n", l.numberOf(name), text, strings.Join(exports, ", "))
	return nil
}

// replace replaces each match by what with returns for it and its groups.
func replace(re *regexp.Regexp, text string, with func(match []string) string) string {
	return re.ReplaceAllStringFunc(text, func(found string) string { return with(re.FindStringSubmatch(found)) })
}

// inlineType matches a JSDoc type within a line.
var inlineType = regexp.MustCompile(`/\*\* @type \{.*?\} \*/ ?`)

// trailingComment matches a comment behind code. It has no quote and no slash, so it is not part of a string or a
// regular expression.
var trailingComment = regexp.MustCompile("([;,{]) // [^\"'`/]*\n$")

// A line that ends with openEnd, or begins with continuation, is part of the same statement as its neighbor.
var (
	openEnd      = regexp.MustCompile(`(,| =| =>| \+)\n$`)
	continuation = regexp.MustCompile(`^(&&|\|\||\?\?|\?|:) `)
)

// isWrapped reports whether the break between two lines of code is only there for readers.
func isWrapped(before, after string) bool {
	if strings.Contains(before, "//") { // the break may end a comment
		return false
	}
	return openEnd.MatchString(before) || continuation.MatchString(after)
}

// withoutComments drops indentation, blank lines, JSDoc types, and the comments that it can tell without parsing, and
// joins wrapped lines. It leaves text between backticks as it is, so scripts write any other backtick as \x60.
func withoutComments(source string) string {
	var lines []string
	var inTemplate bool
	var comment string // the lines of a comment that has not ended yet
	for line := range strings.Lines(source) {
		code := strings.TrimSpace(line)
		switch {
		case inTemplate:
		case comment != "" || strings.HasPrefix(code, "/*"):
			_, after, ends := strings.Cut(code, "*/")
			if !ends {
				comment += line
				continue
			}
			line, comment = comment+line, ""
			if after == "" {
				continue
			}
			code = after
		case code == "" || strings.HasPrefix(code, "//"):
			continue
		}
		if !inTemplate {
			line = inlineType.ReplaceAllString(strings.TrimLeft(line, " "), "")
			if last := len(lines) - 1; last >= 0 && isWrapped(lines[last], line) {
				lines[last] = strings.TrimSuffix(lines[last], "\n") + " "
			}
		}
		if strings.Count(code, "`")%2 == 1 {
			inTemplate = !inTemplate
		}
		if !inTemplate {
			line = trailingComment.ReplaceAllString(line, "$1\n")
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "")
}

// A line break after needlessAfter, or before needlessBefore, ends no statement that would not end anyway.
var (
	needlessAfter  = regexp.MustCompile(`[;{(\[]\n$`)
	needlessBefore = regexp.MustCompile(`^[})\]]`)
)

// withoutBreaks drops the needless line breaks from the result of withoutComments.
func withoutBreaks(text string) string {
	lines, inTemplate := slices.Collect(strings.Lines(text)), false
	for i := 0; i+1 < len(lines); i++ {
		if strings.Count(lines[i], "`")%2 == 1 {
			inTemplate = !inTemplate
		}
		isNeedless := needlessAfter.MatchString(lines[i]) || needlessBefore.MatchString(lines[i+1])
		if isNeedless && !inTemplate && !strings.Contains(lines[i], "//") {
			lines[i] = strings.TrimSuffix(lines[i], "\n")
		}
	}
	return strings.Join(lines, "")
}

// scriptFiller matches what stays, or else the spaces around punctuation that needs none. Strings and simple templates
// stay, and so does the rest of a line from where another template, a regular expression or a comment may begin.
var scriptFiller = regexp.MustCompile(
	`("(?:\\.|[^"\\])*"|\x60(?:[^\x60$\\]|\$\{[^\x60{}]*\})*\x60|['\x60/].*)` +
		`| ?([,;:{}]) ?| (=>|[<>+]?=|[=!]==|[<>]|&&|\|\||\?\??) `,
)

// withoutSpaces drops the needless spaces from the result of withoutComments.
func withoutSpaces(text string) string {
	var out strings.Builder
	inTemplate := false
	for line := range strings.Lines(text) {
		if !inTemplate {
			line = scriptFiller.ReplaceAllString(line, "$1$2$3")
		}
		if strings.Count(line, "`")%2 == 1 {
			inTemplate = !inTemplate
		}
		out.WriteString(line)
	}
	return out.String()
}

// styleFiller matches a string, which stays, or else a comment or the spaces around punctuation that needs none.
var styleFiller = regexp.MustCompile(`(?s)("[^"]*"|'[^']*')|\s*/\*.*?\*/\s*|;?\s*(\})\s*|\s*([{;,>])\s*|(:) `)

// compactStyles returns a style sheet without what is only there for readers.
func compactStyles(sheet string) string { return styleFiller.ReplaceAllString(sheet, "$1$2$3$4") }
