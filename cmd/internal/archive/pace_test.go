package archive_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestAWritePausesOnlyWithTimeToSpare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, written := t.TempDir(), make(chan actors.ArchiveWritten)
		claimed(t, openFolder(t, dir))
		admit := func(context.Context, *archive.Guard, actors.WriteArchive) error { return nil }
		port := archive.NewPort(nil, archive.Owner{}, admit, func(w actors.ArchiveWritten) { written <- w })
		defer port.Close()
		for i, test := range []struct {
			blocks     uint64
			idle, want time.Duration
		}{
			{5, time.Hour, 40 * time.Millisecond},
			{5, 0, 0},
			{5, 20 * time.Millisecond, 10 * time.Millisecond},
			{1, time.Hour, 0},
		} {
			file := actors.WriteArchive{
				Location: &orrerypb.ArchiveLocation{Url: "file://" + dir, Identity: founder.Proto()},
				Name:     fmt.Sprintf("runs/2027/03/01/%016d.jsonl.gz", i),
			}
			for n := range test.blocks {
				file.Rows = append(file.Rows, ended(n+1, n+1, "a", march, march, strings.Repeat("x", 128<<10)))
			}
			time.Sleep(test.idle)
			began := time.Now()
			port.Write(file)
			if w := <-written; w.Err != "" || time.Since(began) != test.want {
				t.Errorf("%d blocks after %v took %v, want %v: %s", test.blocks, test.idle, time.Since(began), test.want, w.Err)
			}
		}
	})
}
