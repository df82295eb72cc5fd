package scenario

import (
	"strings"
	"testing"
)

const withSnapshot = "members 3 servers, 1 agent\nlasts 10m\njob etl manually\nat 1s save snapshot\n"

func TestRestoresRoundTrip(t *testing.T) {
	for line, want := range map[string]string{
		"at 1m restore":                                "at 1m restore",
		"at firing etl restore run-missed":             "at firing etl restore run-missed",
		"at firing rebuild":                            "at firing rebuild",
		"at 1m rebuild keep-workers for 5s":            "at 1m rebuild keep-workers for 5s",
		"at 1m rebuild keep-workers run-missed for 5s": "at 1m rebuild run-missed keep-workers for 5s",
	} {
		if got := Line(mustParse(t, withSnapshot+line).Faults[0]); got != want {
			t.Errorf("%q becomes %q, want %q", line, got, want)
		}
	}
}

// Released scenarios may have jobs that are named like the words of restores.
func TestJobsMayBeNamedLikeTheWordsOfRestores(t *testing.T) {
	for _, job := range []string{"restore", "rebuild", "save", "discard", "held", "snapshot"} {
		s := mustParse(t, withSnapshot+strings.ReplaceAll(
			"job JOB manually\nat firing JOB release JOB\nat firing JOB discard held JOB\nat firing JOB crash m1\n", "JOB", job,
		))
		release, discard := s.Steps[1], s.Steps[2]
		if release.Verb != StepRelease || discard.Verb != StepDiscardHeld || release.Job != job || discard.Job != job ||
			release.When.Job != job || discard.When.Job != job || s.Faults[0].When.Job != job {
			t.Errorf("with a job %s:\n%s", job, Print(s))
		}
	}
}

func TestImpossibleRestoresAreRefused(t *testing.T) {
	for text, want := range map[string]string{
		"members 1 server\nlasts 1m\nat 5s restore":               "restore needs a snapshot",
		withSnapshot + "at 1m restore keep-workers":               "restore takes only run-missed",
		withSnapshot + "at 1m restore for 5s":                     `unexpected "for"`,
		withSnapshot + "at 1m rebuild run-missed run-missed":      "each once",
		withSnapshot + "at 1m swarm restore":                      "a swarm cannot include restore",
		withSnapshot + "at 1m rebuild\nremote m4 tags site=paris": "does not work with remote workers",
		withSnapshot + "at 1m release held nobody":                "there is no job",
	} {
		if _, err := Parse("x.scenario", []byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q, for:\n%s", err, want, text)
		}
	}
}
