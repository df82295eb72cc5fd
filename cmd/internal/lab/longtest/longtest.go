// Package longtest keeps `go test ./...` fast. It marks slow tests, such as those with clusters of real agents or
// the sandbox, and lets tests that mostly wait run in parallel.
package longtest

import (
	"flag"
	"os"
	"runtime"
	"strconv"
	"testing"
)

// Only skips the test unless LONG is set, as in `make test-long` and CI.
func Only(t testing.TB) {
	t.Helper()
	if os.Getenv("LONG") == "" {
		t.Skip("slow test: make test-long runs it")
	}
}

// SideBySide allows four parallel tests per processor. Call it first in TestMain of packages whose tests mostly
// wait for members and processes. The flag -parallel takes precedence.
func SideBySide() {
	if err := flag.Set("test.parallel", strconv.Itoa(4*runtime.GOMAXPROCS(0))); err != nil {
		panic("longtest: " + err.Error())
	}
}
