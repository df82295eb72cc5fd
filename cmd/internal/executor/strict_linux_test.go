package executor_test

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/option"
)

func TestACommandStopsAtItsFirstFailure(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	for command, want := range map[string]string{
		"cat /missing 2>&- | gzip >/dev/null; echo next":  "fails: ",
		"cd /missing 2>&-\necho next":                     "fails: ",
		"rows=$(false; echo 7); echo next":                "fails: ",
		"{ sleep 0.01; exit 3; } &>/dev/null":             "fails: ",
		"false || echo handled; echo $# $ORRERY_COMMAND":  "handled\n0\n",
		"# a comment\n[[ a == a ]] && echo bash":          "bash\n",
		"#!/bin/sh\nfalse\necho its own rules":            "its own rules\n",
		"#!/usr/bin/env -S awk -f\nBEGIN { print 6 * 7 }": "42\n",
	} {
		r := m.run(shellOf(nextFence(), map[string]string{"command": command, "shell": option.ShellScript}))
		got := string(r.Output)
		if !r.Succeeded && !strings.Contains(got, "next") {
			got = "fails: "
		}
		if got != want {
			t.Errorf("%q: %q, want %q", command, got, want)
		}
	}
	asInCron := m.run(shellOf(nextFence(), map[string]string{"command": "false | true; false; echo next", "shell": "true"}))
	if !asInCron.Succeeded || string(asInCron.Output) != "next\n" {
		t.Errorf("with shell: true: %+v", asInCron)
	}
}

func TestAReaderMayLeaveAPipeEarly(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	for command, want := range map[string]string{
		"if seq 200000 | grep -q 5; then echo found; fi":           "found\n",
		`big=$(seq 200000); echo "$big" | grep -q 5 && echo found`: "found\n",
		"! seq 200000 | grep -q 5 || echo found":                   "found\n",
		"yes | cat | head -1":                                      "y\n",
		"x=$(yes ä | head -1); echo $x `yes | head -1`":            "ä y\n",
		"</dev/zero tr '\\0' a |& head -c 1":                       "a",
		"f() { yes; }\nf \\\n| head -1 # a | b":                    "y\n",
		"cat <<END | tr a b\na $(yes | head -1) |\nEND":            "b y |\n",
		"for i in 1 2; do yes $i | head -1; done | head -1":        "1\n",
		"((1)) | echo 'a | b'; case a in a|b) echo c; esac":        "a | b\nc\n",
		"false || echo $? | cat":                                   "1\n",
		"sleep 60 & jobs -r | wc -l; kill $!":                      "1\n",
		"x=`echo \\`yes | head -1\\` | cat`; echo $x":              "y\n",
		"x=`echo \\$0 \\\\ | wc -l`; echo $x":                      "1\n",

		"(exit 3) | cat || echo $?":                             "3\n",
		"yes | (exit 4) || echo $?":                             "4\n",
		"trap 'echo $?; exit 0' EXIT; { false; echo b; } | cat": "1\n",
	} {
		r := m.run(shellOf(nextFence(), map[string]string{"command": command, "shell": option.ShellScript}))
		if !r.Succeeded || string(r.Output) != want {
			t.Errorf("%q: %q with exit code %d, want %q", command, r.Output, r.ExitCode, want)
		}
	}
}

func TestOtherUsersCannotReadACommand(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	for _, shell := range []string{option.ShellScript, "true", "bash"} {
		r := m.run(shellOf(nextFence(), map[string]string{"command": "PASSWORD=hunter2 cat /proc/$$/cmdline; true", "shell": shell}))
		if !r.Succeeded || !strings.Contains(string(r.Output), "eval") || strings.Contains(string(r.Output), "hunter2") {
			t.Errorf("shell %s: its arguments are %q", shell, r.Output)
		}
	}
}
