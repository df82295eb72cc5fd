// Package longtest decides which tests run where. A test's name selects it:
//
//	TestName             go test ./...
//	TestName_golden      the same; compares the code with an expected output or a page, which make golden rewrites
//	TestName_heavy       make test-heavy: only computes, for seconds; see internal/heavytest
//	TestName_long        make test-long: real clusters, browsers and brokers, beside other tests; or make test-sandbox
//	TestName_alone       make test-alone: the same, for tests that measure time or need idle processors
//	TestName_soak        make test-soak: long searches and large loads, before a release
//	TestName_upgrade     make upgrade-test, which builds the latest release
//	TestName_kubernetes  make test-kubernetes, which builds Kubernetes
//
// For every change, CI runs only the long tests that .ci/journeys lists.
//
// Tests skip themselves only through this package, heavytest or -short, so each of them runs in `.ci/run release`.
package longtest

import (
	"flag"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// Only skips the test unless LONG is set, as in `make test-long`. The test's name must end in _long, _alone or _soak.
// A benchmark may have any name, as no stage of CI selects benchmarks.
func Only(t testing.TB) {
	t.Helper()
	if !strings.HasPrefix(t.Name(), "Benchmark") {
		requireSuffix(t, "_long", "_alone", "_soak")
	}
	if os.Getenv("LONG") == "" {
		t.Skip("slow test: LONG=1 runs it")
	}
}

// Former returns the executable of a former release, or skips the test unless LIVE_FORMER names one, as in
// `make upgrade-test`. The test's name must end in _upgrade.
func Former(t testing.TB) (program string) {
	t.Helper()
	requireSuffix(t, "_upgrade")
	if program = os.Getenv("LIVE_FORMER"); program == "" {
		t.Skip("needs a former release: make upgrade-test runs it")
	}
	return program
}

// Kubernetes skips the test unless LONG is set, as in `make test-kubernetes`. The test's name must end in _kubernetes.
func Kubernetes(t testing.TB) {
	t.Helper()
	requireSuffix(t, "_kubernetes")
	if os.Getenv("LONG") == "" {
		t.Skip("needs Kubernetes: make test-kubernetes runs it")
	}
}

func requireSuffix(t testing.TB, suffixes ...string) {
	t.Helper()
	name, _, _ := strings.Cut(t.Name(), "/")
	if !hasSuffix(name, suffixes) {
		t.Fatalf("nothing would run this test: its name must end in %s", strings.Join(suffixes, " or "))
	}
}

func hasSuffix(name string, suffixes []string) bool {
	return slices.ContainsFunc(suffixes, func(suffix string) bool { return strings.HasSuffix(name, suffix) })
}

// Missing ends a test that lacks a tool; why is an error or a text. `.ci/run help` lists the names of the tools.
//
// The test is skipped, except under .ci/run, which sets SKIP_LOG to a file. There it fails unless SKIP names the
// tool, and the name is appended to the file.
func Missing(t testing.TB, tool string, why any) {
	t.Helper()
	if log := os.Getenv("SKIP_LOG"); log != "" {
		skipped := strings.FieldsFunc(os.Getenv("SKIP"), func(r rune) bool { return r == ',' })
		if !slices.Contains(skipped, tool) {
			t.Fatalf("needs %s: %v; SKIP=%s runs without it", tool, why, strings.Join(append(skipped, tool), ","))
		}
		if err := appendLine(log, tool); err != nil {
			t.Fatal(err)
		}
	}
	t.Skipf("needs %s: %v", tool, why)
}

// NeedRoot calls [Missing] unless the test runs as root.
func NeedRoot(t testing.TB) {
	t.Helper()
	if uid := os.Geteuid(); uid != 0 {
		Missing(t, "root", fmt.Sprint("this is user ", uid))
	}
}

func appendLine(path, line string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = f.WriteString(line + "\n")
	return err
}

// SideBySide allows four parallel tests per processor. Call it first in TestMain of packages whose tests mostly
// wait for members and processes. The flag -parallel takes precedence.
func SideBySide() { PerProcessor(4) }

// PerProcessor is like [SideBySide] with n tests per processor.
func PerProcessor(n int) {
	if err := flag.Set("test.parallel", strconv.Itoa(n*runtime.GOMAXPROCS(0))); err != nil {
		panic("longtest: " + err.Error())
	}
}
