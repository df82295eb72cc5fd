package offload

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
)

// slowLine leads to servers that share nothing but the archive: each request reaches another.
type slowLine struct {
	archive     archive.Bucket
	fastFor     int64         // bytes, after which it has 512 kbit/s
	breaksEvery time.Duration // 0: never
	carried     atomic.Int64
}

func (l *slowLine) RoundTrip(r *http.Request) (*http.Response, error) {
	var body bytes.Buffer
	breaks := time.Now().Truncate(l.breaksEvery).Add(l.breaksEvery)
	for int64(body.Len()) < r.ContentLength {
		n, _ := io.CopyN(&body, r.Body, 16<<10)
		if l.carried.Add(n) > l.fastFor {
			time.Sleep(time.Duration(n) * time.Second / 64_000)
		}
		if r.Context().Err() != nil || (l.breaksEvery > 0 && time.Now().After(breaks)) {
			return nil, errors.New("the line is broken")
		}
	}
	r.Body = io.NopCloser(&body)
	w := httptest.NewRecorder()
	current := func(context.Context, bool) (archive.Bucket, error) { return l.archive, nil }
	archive.NewRelayServer(current).Serve(w, r, Origin{Member: "w1"}.Policy())
	return w.Result(), nil
}

// sendOver ends the attempt with 4 MB that do not compress, behind a line. It returns them.
func (w *world) sendOver(l *slowLine) string {
	l.archive = w.archive
	w.relay = archive.NewRelay(archive.RelayConfig{
		Servers:      func() []string { return []string{"s1"} },
		RoundTripper: func(string) http.RoundTripper { return l },
	})
	w.restart(true)
	text := make([]byte, 4_000_000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(text)
	w.write(string(text), 0)
	w.end(cut)
	return string(text)
}

func TestOutputResumesOnASlowLine(t *testing.T) {
	for name, c := range map[string]struct {
		line     *slowLine
		restarts bool
		most     int64 // bytes on the line
	}{
		"steady":             {line: &slowLine{}, most: 4_020_000},
		"it breaks":          {line: &slowLine{breaksEvery: 20 * time.Second}, most: 5_000_000},
		"it breaks often":    {line: &slowLine{breaksEvery: 5 * time.Second}, most: 9_000_000},
		"it was fast":        {line: &slowLine{fastFor: 1_500_000, breaksEvery: 10 * time.Second}, most: 7_000_000},
		"the agent restarts": {line: &slowLine{}, restarts: true, most: 5_000_000},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				text := w.sendOver(c.line)
				for range 10 {
					time.Sleep(20 * time.Second)
					if c.restarts {
						w.restart(false)
					}
				}
				w.equalsSpool()
				if n := c.line.carried.Load(); n > c.most || w.zcat() != text {
					w.Errorf("the line has carried %d bytes, want at most %d and no overlap: %v", n, c.most, w.names())
				}
			})
		})
	}
}

func TestAFastLineTakesFewObjects(t *testing.T) {
	inWorld(t, func(w *world) {
		w.sendOver(&slowLine{fastFor: 1 << 30})
		w.equalsSpool()
		if len(w.names()) > 3 {
			w.Error(w.names())
		}
	})
}

func TestTriesInVainAreNoProgress(t *testing.T) {
	inWorld(t, func(w *world) {
		w.sendOver(&slowLine{})
		time.Sleep(50 * time.Second)
		if b := w.Backlog(); b.Waiting != 1 || !b.Moving {
			w.Errorf("while it is sent: %+v", b)
		}
		w.archive.fail(errOff, false)
		for range 10 {
			time.Sleep(rangeTime)
			if w.Backlog().Moving {
				w.Fatal("output moves while the archive is away")
			}
		}
	})
}
