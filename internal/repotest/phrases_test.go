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

// phraseReaders are the clients that read phrases of the API, because its answers have no field for what they need.
// For each phrase, a comment names the folder that writes it and a part of the string there.
var phraseReaders = []string{"cmd/internal/web/static/phrases.js"}

var writtenIn = regexp.MustCompile(`(?m)[Ww]ritten in (\S+) as (".*")$`)

func TestPhrasesAreStillWritten(t *testing.T) {
	for _, reader := range phraseReaders {
		text, err := os.ReadFile(reader)
		if err != nil {
			t.Fatal(err)
		}
		claims := writtenIn.FindAllStringSubmatch(string(text), -1)
		if len(claims) == 0 {
			t.Errorf("%s names no phrases", reader)
		}
		for _, claim := range claims {
			phrase, err := strconv.Unquote(claim[2])
			if err != nil ||
				!slices.ContainsFunc(stringsIn(t, claim[1]), func(s string) bool { return writes(s, phrase) }) {
				t.Errorf("%s reads %s, which %s no longer writes: change both, and mind older servers",
					reader, claim[2], claim[1])
			}
		}
		for _, part := range strings.Split(string(text), "\n\n") {
			if _, export, found := strings.Cut(part, "\nexport "); found && !writtenIn.MatchString(part) {
				t.Errorf("%s: %.30s… does not say where its phrase is written", reader, export)
			}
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
