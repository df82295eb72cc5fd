package repotest

import (
	"go/scanner"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// The rule of messages_test.go holds for the scripts too: they use fields, and never look into one of our texts.

// markerReader is the script that knows what the API puts in the place of a hidden value. For each marker, a comment
// names the folder that writes it and a part of the string there.
const markerReader = "cmd/internal/web/static/markers.js"

// scriptNotations lists the literals that look like prose but read a notation, each with its name.
var scriptNotations = map[string]string{
	`/^event: (.*)\n(?:id: .*\n)?data: (.*)$/m`:           "server-sent events",
	`/attempt=\{execution=(\d+)(?: slot=(\d+))? n=(\d+)/`: "the fields of a message in a trace",
}

// These are the literals of a script.
const (
	stringLiteral = `"(?:[^"\\\n]|\\.)*"|` + "`[^`]*`"
	regexpLiteral = `/(?:[^/\\\n\[*]|\\.|\[(?:[^\]\\\n]|\\.)*\])(?:[^/\\\n\[]|\\.|\[(?:[^\]\\\n]|\\.)*\])*/[a-z]*`
	anyLiteral    = `(?P<literal>` + stringLiteral + `|` + regexpLiteral + `)`
)

// scriptMessage matches an expression that is, by its name, one of our texts.
const scriptMessage = `(?P<message>\b(?:message|reason|warning|note|sentence|cause|advice|detail|description|waits_for|` +
	`schedule_text|why\??\.text|explanation\.text)\b)`

// scriptSearches match the ways in which a script looks for a literal.
var scriptSearches = []*regexp.Regexp{
	regexp.MustCompile(scriptMessage + `?\s*\??\.(?:includes|startsWith|endsWith|indexOf|lastIndexOf|search|split|` +
		`match|matchAll|replace|replaceAll)\(\s*` + anyLiteral),
	regexp.MustCompile(`(?P<literal>` + regexpLiteral + `)\s*\.(?:test|exec)\(\s*` +
		`(?:(?:[\w?]+\.)*?` + scriptMessage + `)?`),
	regexp.MustCompile(`=\s+(?P<literal>` + regexpLiteral + `);`),
	regexp.MustCompile(`(?:[!=]==|\bcase)\s*(?P<literal>` + stringLiteral + `)`),
}

var (
	// notWords matches what is no prose in a literal: escapes, classes of characters, placeholders and flags.
	notWords = regexp.MustCompile(`\\.|\[[^\]]*\]|\$\{[^}]*\}|/[a-z]*$`)
	// prose matches a word next to a space.
	prose = regexp.MustCompile(`[A-Za-z]{2}[:,;.]? | [A-Za-z]{2}`)
	// wording matches what a rewording could change in a text: a word, or punctuation before a space.
	wording = regexp.MustCompile(`[A-Za-z]{2}|[:,;.] `)
)

// scriptInspections returns the literals by which a script looks into a text. It does not parse: it finds searches
// for prose in anything, and searches for any wording in what has the name of a message.
func scriptInspections(script string) (literals []string) {
	for _, search := range scriptSearches {
		for _, found := range search.FindAllStringSubmatch(script, -1) {
			literal := found[search.SubexpIndex("literal")]
			words := notWords.ReplaceAllString(literal, "#")
			i := search.SubexpIndex("message")
			inMessage := i >= 0 && found[i] != ""
			if prose.MatchString(words) || (inMessage && wording.MatchString(words)) {
				literals = append(literals, literal)
			}
		}
	}
	return literals
}

func TestNoScriptInspectsOurMessages(t *testing.T) {
	seen := map[string]bool{}
	for _, script := range scripts(t) {
		text, err := os.ReadFile(script)
		if err != nil {
			t.Fatal(err)
		}
		for _, literal := range scriptInspections(string(text)) {
			seen[literal] = true
			if scriptNotations[literal] == "" {
				t.Errorf("%s looks for %s in a text: give it a field instead", script, literal)
			}
		}
	}
	for literal := range scriptNotations {
		if !seen[literal] {
			t.Errorf("%s needs no exception: remove it", literal)
		}
	}
}

func TestPlantedInspectionsOfScriptsAreFound(t *testing.T) {
	for code, want := range map[string]int{
		`user.startsWith("pause ")`:                 1,
		`text.replace(/, the cluster's zone$/, "")`: 1,
		`output.replace(/^.*; output:\n/, "")`:      1,
		`/\bline (\d+)/.exec(x)`:                    1,
		`const late = /must start by/;`:             1,
		`text === "lost power"`:                     1,
		`switch (x) { case "lost power": }`:         1,
		"text\n  .includes(\n`${name} has failed`)": 1,
		`reason.split(": ")`:                        1,
		`warning.replace(/^(for|dates): /, "")`:     1,
		`error.message?.includes("expired")`:        1,
		`/default:/i.test(schema.description)`:      1,

		`error.message.split("\n")`:           0,
		`reason.replaceAll("_", " ")`:         0,
		`reason === "timeout"`:                0,
		`location.hash.startsWith("#/login")`: 0,
		`/^[a-z ]+\s\w$/gi.test(name)`:        0,
		`h("p", null, "It has failed")`:       0,
	} {
		if found := scriptInspections(code); len(found) != want {
			t.Errorf("%s: found %q, want %d", code, found, want)
		}
	}
}

var writtenIn = regexp.MustCompile(`(?m)[Ww]ritten in (\S+) as (".*")$`)

func TestMarkersAreStillWritten(t *testing.T) {
	text, err := os.ReadFile(markerReader)
	if err != nil {
		t.Fatal(err)
	}
	claims := writtenIn.FindAllStringSubmatch(string(text), -1)
	if len(claims) == 0 {
		t.Errorf("%s names no markers", markerReader)
	}
	for _, claim := range claims {
		folder, quoted := claim[1], claim[2]
		marker, err := strconv.Unquote(quoted)
		if err != nil || !slices.ContainsFunc(stringsIn(t, folder), func(s string) bool { return writes(s, marker) }) {
			t.Errorf("%s reads %s, which %s no longer writes: change both, and mind older servers",
				markerReader, quoted, folder)
		}
	}
	for part := range strings.SplitSeq(string(text), "\n\n") {
		if _, export, found := strings.Cut(part, "\nexport "); found && !writtenIn.MatchString(part) {
			t.Errorf("%s: %.30s… does not say where its marker is written", markerReader, export)
		}
	}
}

// writes reports whether a string has the phrase. One word or sign is part of many strings, so it must be the whole.
func writes(s, phrase string) bool {
	return s == phrase || (len(strings.Fields(phrase)) > 1 && strings.Contains(s, phrase))
}

// stringsIn returns the string literals of a package, without those of its tests.
func stringsIn(t *testing.T, folder string) (all []string) {
	files, _ := filepath.Glob(folder + "/*.go")
	for _, file := range slices.DeleteFunc(files, func(f string) bool { return strings.HasSuffix(f, "_test.go") }) {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		var s scanner.Scanner
		s.Init(token.NewFileSet().AddFile(file, -1, len(text)), text, nil, 0)
		for _, kind, literal := s.Scan(); kind != token.EOF; _, kind, literal = s.Scan() {
			if value, err := strconv.Unquote(literal); kind == token.STRING && err == nil {
				all = append(all, value)
			}
		}
	}
	return all
}
