//go:build unix

package shell

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/platform"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// The guard looks once after each step. A step creates a file, or deletes it after a minus.
func TestALaterWriteDoesNotHideACleanUp(t *testing.T) {
	for steps, want := range map[string]bool{
		"results -results -marker results": true,
		"results -results results":         false, // the command has withdrawn them
		"results -marker results":          false,
		"-marker draft results":            false,
	} {
		run := &orrerypb.RunAttempt{HandOver: &orrerypb.HandOver{Taken: true}}
		g := new(Executor).newResultsGuard(platform.User{}, filepath.Join(t.TempDir(), "1"), run)
		g.begin()
		g.stop()
		paths := map[string]string{"results": string(g.results), "draft": string(g.results) + "~", "marker": g.markerPath()}
		for step := range strings.FieldsSeq(steps) {
			if name, deletes := strings.CutPrefix(step, "-"); deletes {
				_ = os.Remove(paths[name])
			} else {
				_ = os.WriteFile(paths[name], []byte("n=5\n"), 0o600)
			}
			g.look()
		}
		if got := g.wereRemoved(nil); got != want {
			t.Errorf("%s: removed is %t, want %t", steps, got, want)
		}
		g.end()
	}
}
