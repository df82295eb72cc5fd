package main

import (
	"encoding/json"
	"os"
	"strings"
	"testing"
)

func TestDiffFindsDivergence(t *testing.T) {
	other := writeTiny(t, "takes 1s", "takes 2s")
	cases := map[string]struct {
		args []string
		code int
		out  []string
	}{
		"the same run twice": {[]string{tiny}, exitKept, []string{"the runs are identical: "}},
		"one seed for both":  {[]string{tiny, "--seed", "4"}, exitKept, []string{"the runs are identical: "}},
		"two seeds": {
			[]string{tiny, "--seed", "1", "--seed", "2"},
			exitBroken,
			[]string{"− testdata/tiny --seed 1\n", "+ testdata/tiny --seed 2\n"},
		},
		"two files": {
			[]string{tiny, other},
			exitBroken,
			[]string{"identical records", "causes of the first one, nearest first:", "beat 1.0.1 ended"},
		},
		"a knob": {
			[]string{tiny, "--knob", "forget-outbox"}, exitBroken, []string{"with the broken rule forget-outbox\n"},
		},
		"a knob that does nothing": {
			[]string{tiny, "--knob", "ignore-tags"}, exitKept, []string{"the runs are identical: "},
		},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			got := call(t, "", append([]string{"diff"}, c.args...)...)
			if got.code != c.code || got.err != "" {
				t.Errorf("exit code %d, want %d; err: %s", got.code, c.code, got.err)
			}
			for _, part := range c.out {
				if !strings.Contains(got.out, part) {
					t.Errorf("no %q in\n%s", part, got.out)
				}
			}
		})
	}
}

// writeTiny writes the tiny scenario with one word changed, and returns its name.
func writeTiny(t *testing.T, old, new string) string {
	t.Helper()
	text, err := os.ReadFile(tiny + extension)
	if err != nil {
		t.Fatal(err)
	}
	file := t.TempDir() + "/other" + extension
	if err := os.WriteFile(file, []byte(strings.Replace(string(text), old, new, 1)), 0o644); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestDiffJSON(t *testing.T) {
	got := call(t, "", "diff", tiny, writeTiny(t, "takes 1s", "takes 2s"), "--format", "json")
	var d jsonDifference
	if err := json.Unmarshal([]byte(got.out), &d); err != nil {
		t.Fatal(err)
	}
	one, other := d.Sides[0], d.Sides[1]
	if got.code != exitBroken || d.Alike || d.Steps == 0 || len(one.From) != 3 ||
		len(other.From) != 3 || one.Seed != 1 || len(one.Causes) == 0 {
		t.Fatalf("exit code %d: %s", got.code, got.out)
	}
	if one.From[0].Step != d.Steps+1 || other.From[0].Step != d.Steps+1 || one.From[0] == other.From[0] {
		t.Errorf("%+v\n%+v", one.From[0], other.From[0])
	}
	if one.Causes[0].Step != one.From[0].Cause {
		t.Errorf("the first cause is step %d of %+v", one.Causes[0].Step, one.From[0])
	}
}

func TestDiffOfPrefix(t *testing.T) {
	short := "members 1 server\nlasts 2s\npromise calm within 1s of heal\n"
	longer := "members 1 server\nlasts 2s\npromise calm within 4s of heal\n"
	file := t.TempDir() + "/longer" + extension
	if err := os.WriteFile(file, []byte(longer), 0o644); err != nil {
		t.Fatal(err)
	}
	got := call(t, short, "diff", "-", file)
	if got.code != exitBroken || !strings.Contains(got.out, "− - --seed 1\n  (the end)\n\n+ ") {
		t.Errorf("exit code %d:\n%s%s", got.code, got.out, got.err)
	}
}

func TestDiffErrors(t *testing.T) {
	checkErrors(t, "diff", map[string]expected{
		"three scenarios": {args: []string{tiny, tiny, tiny}, err: "name one scenario or two, not 3"},
		"three seeds": {
			args: []string{tiny, "--seed", "1", "--seed", "2", "--seed", "3"},
			err:  "--seed is given 3 times: want it once for both runs, or once for each run",
		},
		"no such knob": {args: []string{tiny, "--knob", "no-such-rule"}, err: "--knob no-such-rule: want one of "},
		"no such form": {args: []string{tiny, "--format", "xml"}, err: "--format xml: want text or json"},
		"no scenario":  {args: nil, err: "name a scenario"},
		"a folder":     {args: []string{tiny, folder}, err: "testdata/folder contains 2 scenarios: name one"},
	})
}
