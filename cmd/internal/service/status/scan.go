package status

import (
	"context"
	"sync"
	"time"
)

// jobScan shares among requests for the status what was found by reading all jobs.
type jobScan struct {
	mu      sync.Mutex
	found   []suspect
	until   time.Time     // of reusing found
	running chan struct{} // closed at the end of the scan; nil: none runs
}

const (
	// scanReuse is how long the result of scanning many jobs is used. A scan of 100,000 takes about a second.
	scanReuse = time.Minute

	// scanWait is how long a status waits for a scan before it uses the previous result. Together with probeTimeout,
	// it must stay below the two seconds that other members wait for a status.
	scanWait = 700 * time.Millisecond

	// briefScanWait is like scanWait, for what needs attention: a status waits for both, and pages ask often.
	briefScanWait = 100 * time.Millisecond
)

// get returns the result of scan, which runs in the background, one at a time and for at most scanReuse. With
// reuse, the result also serves later calls. After an error, the previous result stays.
func (s *jobScan) get(ctx context.Context, wait time.Duration, scan func(context.Context) (found []suspect, reuse bool, err error)) []suspect {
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

func (s *jobScan) run(scan func(context.Context) ([]suspect, bool, error)) {
	ctx, cancel := context.WithTimeout(context.Background(), scanReuse)
	defer cancel()
	found, reuse, err := scan(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil {
		s.found = found
	}
	if reuse {
		s.until = time.Now().Add(scanReuse)
	}
	close(s.running)
	s.running = nil
}
