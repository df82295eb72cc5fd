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
// that notifications link to. The second script has all other pages, and loads after the first page is drawn.
var entries = []string{"pages/now.js", "pages/execution.js", "main.js"}

// loader begins the first script. Its parameter is the address of the second.
const loader = `const $modules = {};
let $rest;
async function $load(name) {
  if (!$modules[name]) await ($rest ??= import(%q).then((rest) => rest.default($modules, $load)));
  return $modules[name];
}
`

// linker turns modules into function calls that put their exports into $modules, each after those that it
// imports.
type linker struct {
	sources fs.FS
	linked  map[string]bool // false while its imports are being linked
	lazy    map[string]bool // imported by import()
	out     strings.Builder
}

// link returns the two scripts. The first loads the second from restAddress. It fails for a missing
// module, a cycle of imports, and a form of import or export that it does not support.
func link(sources fs.FS, restAddress string) (first, rest string, err error) {
	l := &linker{sources: sources, linked: map[string]bool{}, lazy: map[string]bool{}}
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
	text := replace(importOf, string(source), func(match []string) string {
		from := path.Join(path.Dir(name), match[2])
		imports = append(imports, from)
		return fmt.Sprintf("const {%s} = $modules[%q];", strings.ReplaceAll(match[1], " as ", ": "), from)
	})
	text = replace(lazyOf, text, func(match []string) string {
		from := path.Join(path.Dir(name), match[1])
		l.lazy[from] = true
		return fmt.Sprintf("$load(%q)%s", from, match[2])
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
	fmt.Fprintf(&l.out, "$modules[%q] = (() => {\n%sreturn { %s };\n})();\n", name, text, strings.Join(exports, ", "))
	return nil
}

// replace replaces each match by what with returns for it and its groups.
func replace(re *regexp.Regexp, text string, with func(match []string) string) string {
	return re.ReplaceAllStringFunc(text, func(found string) string { return with(re.FindStringSubmatch(found)) })
}
