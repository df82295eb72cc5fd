// Package heavytest keeps tests that compute for many seconds out of `go test ./...`. Their names end in _heavy, and
// `make test-heavy` runs them. CI does so at idle priority, so a heavy test must not have a deadline.
package heavytest

import (
	"flag"
	"strings"
	"testing"
)

// Only skips the test unless the flag -run has selected it, as in `go test ./sim -run Budgets`. The test fails unless
// its name ends in _heavy.
func Only(t testing.TB) {
	t.Helper()
	if !strings.HasSuffix(t.Name(), "_heavy") {
		t.Fatalf("nothing would run %s: its name must end in _heavy", t.Name())
	}
	if flag.Lookup("test.run").Value.String() == "" {
		t.Skip("computes for seconds: select it with -run, or use make test-heavy")
	}
}
