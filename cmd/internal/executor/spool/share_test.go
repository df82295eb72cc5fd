//go:build unix

package spool_test

import (
	"os"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

func TestTheScopeWithMostLosesItsOutput(t *testing.T) {
	limits := spool.Limits{Total: 3 * 4096}
	d, path := create(t, limits)
	write := func(scope string, ids ...int) {
		for _, id := range ids {
			w := d.Writer(attempt(id)).InScope(scope)
			w.Write(spool.Stdout, []byte("x"))
			w.Close()
		}
	}
	want := func(names string) {
		t.Helper()
		entries, _ := os.ReadDir(path)
		var left []string
		for _, e := range entries {
			left = append(left, e.Name())
		}
		if got := strings.Join(left, " "); got != names {
			t.Errorf("left are %s, want %s", got, names)
		}
	}
	write("quiet", 1)
	write("busy", 2, 3, 4, 5)
	want("1.0.1 1.0.1.scope 4.0.1 4.0.1.scope 5.0.1 5.0.1.scope")

	if err := d.Reader().Remove(attempt(4)); err != nil {
		t.Fatal(err)
	}
	d, err := spool.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	d.Limit(limits)
	write("busy", 6, 7, 8)
	want("1.0.1 1.0.1.scope 7.0.1 7.0.1.scope 8.0.1 8.0.1.scope")
}

func TestAStampLastsAsLongAsItsFile(t *testing.T) {
	path, a := t.TempDir(), execution.AttemptID{Execution: 1, N: 1}
	d, err := spool.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, stamp := range []int64{1, 0, 2} {
		w := d.Writer(a).OfExecution(stamp)
		w.Write(spool.Stdout, []byte("text"))
		if _, err := w.Close(); err != nil || d.Reader().CreatedNs(a) != stamp {
			t.Errorf("the stamp is %d, want %d: %v", d.Reader().CreatedNs(a), stamp, err)
		}
	}
	d.Limit(spool.Limits{Total: 1})
	if left, _ := os.ReadDir(path); len(left) != 0 {
		t.Errorf("the spool still has %v", left)
	}
}
