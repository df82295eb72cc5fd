package status

import (
	"context"
	"sync"
	"time"
)

// sharedScan shares among requests for the status what was found by reading all jobs, or by asking all remote workers.
type sharedScan[T any] struct {
	mu      sync.Mutex
	found   []T
	until   time.Time     // of reusing found
	running chan struct{} // closed at the end of the scan; nil: none runs
}

const (
	// scanReuse is how long the result of scanning many jobs is used at least. A scan of 100,000 takes about a second.
	scanReuse = time.Minute

	// scanRest is how many times its own duration the result of a scan is used, so that scans of a million jobs take a
	// few percent of a processor.
	scanRest = 30

	// scanWait is how long a status waits for a scan before it uses the previous result. Together with probeTimeout,
	// it must stay below the two seconds that other members wait for a status.
	scanWait = 700 * time.Millisecond

	// briefScanWait is like scanWait, for what needs attention: a status waits for both, and pages ask often.
	briefScanWait = 100 * time.Millisecond
)

// get returns the result of scan, which runs in the background, one at a time and for at most scanReuse. With
// reuse, the result also serves later calls. After an error, the previous result stays.
func (s *sharedScan[T]) get(
	ctx context.Context, wait time.Duration, scan func(context.Context) (found []T, reuse bool, err error),
) []T {
	s.mu.Lock()
	if s.running == nil && time.Now().After(s.until) {
		s.running = make(chan struct{})
		go s.run(scan)
	}
	running := s.running
	s.mu.Unlock()
	if running != nil {
		select {
		case <-running:
		case <-ctx.Done():
		case <-time.After(wait):
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.found
}

func (s *sharedScan[T]) run(scan func(context.Context) ([]T, bool, error)) {
	ctx, cancel := context.WithTimeout(context.Background(), scanReuse)
	defer cancel()
	began := time.Now()
	found, reuse, err := scan(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil {
		s.found = found
	}
	if reuse {
		s.until = time.Now().Add(max(scanReuse, scanRest*time.Since(began)))
	}
	close(s.running)
	s.running = nil
}
