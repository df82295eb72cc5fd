package offload

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// sink is an archive that only counts writes.
type sink struct {
	archive.Bucket
	puts atomic.Int64
}

func (s *sink) Put(context.Context, string, io.ReadSeeker) error {
	s.puts.Add(1)
	return nil
}

// BenchmarkShortResponses measures all that a member does to archive a response of 200 bytes.
func BenchmarkShortResponses(b *testing.B) {
	var to sink
	s, err := NewSender(SenderConfig{
		Member: "w1", Dir: b.TempDir(), Spool: spool.Open(b.TempDir(), nil), Archive: &to,
		Every: time.Minute, Log: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		b.Fatal(err)
	}
	s.packer.keepFileOpen(true) // as Run does
	defer s.packer.keepFileOpen(false)
	result := execution.Result{Output: bytes.Repeat([]byte("0123456789"), 20), Finished: time.Now()}
	for a := id; b.Loop(); a.Execution++ {
		s.Started(a, 0, time.Now())
		s.Ended(a, result)
		if a.Execution%(10*shelfSize) == 0 {
			_, _, _ = s.sendPacks(b.Context()) // the sink never fails
		}
	}
	b.ReportMetric(float64(to.puts.Load())/float64(b.N), "puts/op")
}
