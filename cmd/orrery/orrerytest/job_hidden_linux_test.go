package orrerytest

import (
	"regexp"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

func TestAPlanMarksHiddenChanges(t *testing.T) {
	s := newMemorySession(t)
	s.apply(`{name: a, schedule: "@manually", command: date, env: {TARGET: staging, REGION: north, N: 1}}`)
	const edited = `{name: a, schedule: "@manually", command: ls, env: {TARGET: production, REGION: north, N: 2}}`
	shown := s.pipe(edited, "job plan -f - --diff --keys orrery", exit.Failed,
		`\n\+ +TARGET: .\[redacted\] \(changed\)`, `\n +REGION: .\[redacted\].\n`)
	shown += s.pipe(edited, "job plan -f - --diff --keys dkron", exit.Failed, `note: job a: hidden values change: env.TARGET\n`)
	if regexp.MustCompile("staging|production|north").MatchString(shown) {
		t.Errorf("a value is shown:\n%s", shown)
	}
}
