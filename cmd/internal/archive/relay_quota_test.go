package archive_test

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/internal/check"
)

func TestAnUntrustedWriterHasAQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		storage, p := &sink{err: errors.New("away")}, anything
		p.MaxSize = 1 << 20
		p.Quota = archive.NewQuota(1<<20, slog.New(slog.NewTextHandler(&log, nil)))
		flood := func(caller string, size, want int) (last error) {
			t.Helper()
			p.Untrusted = caller
			b, stored := through(serving(relayServer(storage), p)), 0
			for range 200 {
				last = b.Put(t.Context(), "a", bytes.NewReader(make([]byte, size)))
				if last == nil {
					stored++
				}
			}
			if stored != want {
				t.Errorf("%s has stored %d objects of %d bytes, want %d", caller, stored, size, want)
			}
			return last
		}
		wantError(t, flood("w1", 32<<10, 0), check.Unavailable, "away")
		storage.err = nil
		wantError(t, flood("w1", 32<<10, 32), check.Forbidden, "raise remote-output-per-day")
		if strings.Count(log.String(), "member=w1") != 1 {
			t.Errorf("want one line in the log:\n%s", &log)
		}
		flood("w2", 0, 128)
		time.Sleep(6 * time.Hour)
		flood("w1", 32<<10, 8)
		time.Sleep(100 * time.Hour)
		flood("w1", 32<<10, 32)
	})
}
