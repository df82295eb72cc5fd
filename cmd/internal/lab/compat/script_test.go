package compat

import (
	"fmt"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/store"
)

// release is a released version, or the next one.
type release struct {
	name   string
	commit string // identifies its executable, because 1.1.0 and 1.2.0 print the number of the release before them
	state  int    // the version of its state
}

// releases is in the order of time. The Makefile's RELEASES has the same commits.
var releases = []release{
	{"1.0.0", "f67f7f8", 6},
	{"1.1.0", "d8f73a82", 7},
	{"1.2.0", "34b3fcf3", 8},
	{name: "next", state: store.Version},
}

// rank returns the position of a release in [releases], or -1.
func rank(name string) int {
	return slices.IndexFunc(releases, func(r release) bool { return r.name == name })
}

// step is a line of the script, with the indented lines below it.
type step struct {
	line   int
	name   string // unique: the text, and a number if the text came before
	text   string
	since  int  // the rank of the first release that has it
	fails  bool // today's build answers with an error
	body   string
	header http.Header
	also   []string // further headers of the response to compare
	until  *regexp.Regexp
	saves  [][2]string // a variable, and the path of its value
	masks  masks       // the script's, and its own
}

var (
	stepLine = regexp.MustCompile(`^(?:\[(\S+)\] )?(! )?(\S.*)$`)
	callLine = regexp.MustCompile(`^(GET|POST|PUT|PATCH|DELETE) (/\S*)(?: (.*))?$`)
)

// call returns the parts of a request. The method is "" for any other step.
func (s *step) call() (method, target, body string) {
	m := callLine.FindStringSubmatch(s.text)
	if m == nil {
		return "", "", ""
	}
	return m[1], m[2], m[3] + s.body
}

func parseScript(text string) (steps []*step, err error) {
	var shared masks
	seen := map[string]int{}
	for i, line := range strings.Split(text, "\n") {
		switch {
		case line == "" || line[0] == '#':
		case strings.HasPrefix(line, "volatile "):
			err = shared.add(strings.TrimPrefix(line, "volatile "))
		case line[0] != '\t' && line[0] != ' ':
			m := stepLine.FindStringSubmatch(line)
			s := &step{
				line:   i + 1,
				name:   m[3],
				text:   m[3],
				fails:  m[2] != "",
				header: http.Header{},
				masks:  shared.clone(),
			}
			if m[1] != "" {
				s.since = rank(m[1])
			}
			if s.since < 0 {
				err = fmt.Errorf("unknown release %s: want one of %v", m[1], releases)
			}
			seen[s.text]++
			if n := seen[s.text]; n > 1 {
				s.name += fmt.Sprintf(" (%d)", n)
			}
			steps = append(steps, s)
		case len(steps) == 0:
			err = fmt.Errorf("an indented line needs a step above it")
		case line[0] == '\t':
			steps[len(steps)-1].body += line[1:] + "\n"
		default:
			err = steps[len(steps)-1].setOption(strings.TrimSpace(line))
		}
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", i+1, err)
		}
	}
	return steps, nil
}

func (s *step) setOption(line string) (err error) {
	option, value, _ := strings.Cut(line, " ")
	switch option {
	case "header":
		name, value, _ := strings.Cut(value, ": ")
		s.header.Set(name, value)
	case "also":
		s.also = strings.Fields(value)
	case "until":
		s.until, err = regexp.Compile(value)
	case "save":
		variable, path, _ := strings.Cut(value, " ")
		s.saves = append(s.saves, [2]string{variable, path})
	case "only":
		s.masks.only = strings.Fields(value)
	case "volatile":
		err = s.masks.add(value)
	default:
		err = fmt.Errorf(
			"unknown option %q: want header, also, until, save, only or volatile, or a tab before a line of the body",
			option,
		)
	}
	return err
}

func readScript(t *testing.T) []*step { return readSteps(t, "testdata/script.txt") }

func readSteps(t *testing.T, path string) []*step {
	steps, err := parseScript(read(t, path))
	if err != nil {
		t.Fatalf("%s: %v", path, err)
	}
	return steps
}

func read(t *testing.T, path string) string {
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
