package agent_test

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

func TestTakingAnArchiveBackLeavesAGap(t *testing.T) {
	t.Parallel()
	for name, restored := range map[string]bool{"never restored": false, "after a restore": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			at := map[string]string{"url": "file://" + t.TempDir()}
			first, second := start(t, devConfig(t)), start(t, devConfig(t))
			first.must("PUT", "/v1/archive", at)
			if restored {
				first.restore([]byte(first.must("GET", "/v1/snapshot", nil)), false)
			}
			first.flushArchive()
			second.must("PUT", "/v1/archive?take_over=true", at)
			second.must("POST", "/v1/jobs", shell("a", "@manually", "true"))
			second.flushArchive()
			since := time.Now().UTC().Format(time.RFC3339Nano)
			second.runToEnd("a")

			first.must("PUT", "/v1/archive?take_over=true", at)
			for range 2 {
				for _, list := range []string{"/v1/executions?limit=50&from=", "/v1/audit?from="} {
					if _, h := first.listed(list + since); !strings.Contains(h.Get("X-Orrery-Gaps"), `"lost"`) {
						t.Errorf("%s names no gap: %v", list, h)
					}
				}
				first.flushArchive()
			}
		})
	}
}

func TestEachMemberShowsWhyAnIdleArchiveCannotBeUsed_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	share, bare := t.TempDir(), t.TempDir()
	point := t.TempDir() + "/mnt"
	mount := func(dir string) {
		if err := os.Symlink(dir, point+".next"); err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(point+".next", point); err != nil {
			t.Fatal(err)
		}
	}
	mount(share)
	server, worker := serverAndWorker(t, archive.Location{URL: "file://" + point})
	shows := func(cause string) {
		for _, r := range []*running{server, worker} {
			r.until("the error: "+cause, func() bool {
				a, err := r.operator().Archive(t.Context())
				return err == nil && strings.Contains(a.Error, cause) && a.FailingSince.IsZero() == (cause == "")
			})
		}
	}
	server.flushArchive()
	mount(bare)
	shows("mount the share")
	mount(share)
	shows("")
	start(t, devConfig(t)).must("PUT", "/v1/archive?take_over=true", map[string]string{"url": "file://" + share})
	shows("has taken over")
}
