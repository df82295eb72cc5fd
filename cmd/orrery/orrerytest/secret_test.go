package orrerytest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

// The newline that echo writes is not part of the value.
func TestSecretValue(t *testing.T) {
	agent := newFakeAgent(t)
	file := filepath.Join(t.TempDir(), "value")
	if err := os.WriteFile(file, []byte("of a file\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		stdin string
		args  []string
		want  string
		code  int
	}{
		{"one line\n", nil, "one line", 0},
		{"half an end\r", nil, "half an end", 0},
		{"no end", nil, "no end", 0},
		{"\ufeffof Windows\r\n", nil, "of Windows", 0},
		{
			"\xff\xfeo\x00f\x00 \x00P\x00o\x00w\x00e\x00r\x00S\x00h\x00e\x00l\x00l\x00\r\x00\n\x00",
			nil,
			"of PowerShell",
			0,
		},
		{"-----BEGIN\nKEY-----\n", nil, "-----BEGIN\nKEY-----\n", 0},
		{"", []string{"--file", file, "--admin"}, "of a file", 0},
		{strings.Repeat("x", 64<<10) + "\n", nil, strings.Repeat("x", 64<<10), 0},
		{strings.Repeat("x", 64<<10+1), nil, "", exit.Usage},
		{"\n", nil, "", exit.Usage},
		{"\xff", nil, "", exit.Usage},
	} {
		agent.secret.Value = ""
		stdout, stderr, code := run(
			t, test.stdin, append([]string{"secret", "set", "db", "--addr", agent.server.URL}, test.args...)...,
		)
		if agent.secret.Value != test.want || code != test.code || agent.secret.Admin != (test.args != nil) {
			t.Errorf("input %.20q stored %.20q, exit code %d", test.stdin, agent.secret.Value, code)
		}
		if test.want != "" && strings.Contains(stdout+stderr, test.want) {
			t.Errorf("it is shown: %q", stdout+stderr)
		}
	}
	if _, stderr, code := run(t, "", "secret", "set", "db", "value"); code != exit.Usage {
		t.Errorf("a value was taken as an argument, which other users can see: exit code %d, %q", code, stderr)
	}
}
