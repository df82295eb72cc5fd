package option

import (
	"slices"
	"testing"

	"github.com/kballard/go-shellquote"
)

// Without a shell, Dkron splits commands by its own rules.
func TestDkronSplit(t *testing.T) {
	for command, want := range map[string][]string{
		`echo a; echo b`:         {"echo", "a"},
		`printf "a\tb\n"`:        {"printf", "a\tb\n"},
		`printf a\tb`:            {"printf", "a\tb"},
		`printf 'a\tb'`:          {"printf", `a\tb`},
		`echo a\ b "" ''`:        {"echo", "a b", "", ""},
		`make > log 2>&1`:        {"make"},
		`make 2> log`:            {"make"},
		`make x2> log`:           {"make", "x2"},
		`echo $(date -u) "$X"`:   {"echo", "$(date -u)", "$X"},
		"echo `date -u`x":        {"echo", "`date -u`x"},
		"a\nb":                   {"a", "b"},
		`find . -exec rm {} \;`:  {"find", ".", "-exec", "rm", "{}", ";"},
		`curl http://a/?b=1&c=2`: {"curl", "http://a/?b=1"},
		`; a`:                    nil,
		``:                       nil,
	} {
		words, ok := DkronSplit(command)
		if !ok || !slices.Equal(words, want) {
			t.Errorf("%s: %q, %v; want %q", command, words, ok, want)
		}
		again, ok := DkronSplit(shellquote.Join(words...))
		if !ok || !slices.Equal(again, want) {
			t.Errorf("%s: split again: %q, want %q", command, again, want)
		}
	}
	for _, command := range []string{`echo "a`, `echo 'a`, `(a)`, `a)`, `echo a\`, "echo `a"} {
		if words, ok := DkronSplit(command); ok {
			t.Errorf("%s: %q, want an error", command, words)
		}
	}
}
