package main

import (
	"strings"
	"testing"
)

func TestOmissionsArePrinted(t *testing.T) {
	const text = "members 1 server\nlasts 10s\njob a manually\nat 5s crash runner\nat 6s pause m1 for 1s\n" +
		"promise a starts within 1s"
	const skipped, idle = "line 4, crash runner: skipped", "a starts within 1s: a had no run to check"
	for flag, wants := range map[string][]string{
		"--seed=1":      {skipped, idle, " 1 fault,"},
		"--seeds=1..2":  {"kept; 1 omission; 1 own promise not checked", "2 of 2 seeds", skipped, idle},
		"--format=json": {`"omissions":[{"line":4,"text":"crash runner","kind":"skipped"`, idle},
	} {
		got := call(t, text, "run", "-", flag)
		for _, want := range wants {
			if got.code != 0 || !strings.Contains(got.out, want) {
				t.Errorf("%s: got %+v, want %q", flag, got, want)
			}
		}
	}
}
