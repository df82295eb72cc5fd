// Package witness has helpers for tests that observe running members.
package witness

import (
	"bytes"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"
)

// Log is a buffer that can be read while it is written. The zero value is empty.
type Log struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *Log) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *Log) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// Has reports whether a text was written.
func (l *Log) Has(part string) bool { return strings.Contains(l.String(), part) }

// NoLeaks runs the tests of a package for its TestMain, and fails if they leave goroutines behind.
func NoLeaks(m *testing.M, ignored ...goleak.Option) {
	goleak.VerifyTestMain(gracefulM{m, ignored}, ignored...)
}

// gracefulM gives exiting goroutines more time, which a busy machine needs.
type gracefulM struct {
	*testing.M
	ignored []goleak.Option
}

func (s gracefulM) Run() int {
	code := s.M.Run()
	for end := time.Now().Add(10 * time.Second); code == 0 &&
		goleak.Find(s.ignored...) != nil && time.Now().Before(end); {
	}
	return code
}

// ClosesFiles fails a test that ends while a file below dir is still open. It works only on Linux. It
// turns off garbage collection until then, because that would also close files and hide the mistake.
func ClosesFiles(t *testing.T, dir string) {
	percent := debug.SetGCPercent(-1)
	t.Cleanup(func() {
		debug.SetGCPercent(percent)
		open, _ := filepath.Glob("/proc/self/fd/*")
		for _, descriptor := range open {
			if path, _ := os.Readlink(descriptor); strings.HasPrefix(path, dir) {
				t.Errorf("%s was not closed", path)
			}
		}
	})
}
