package archive

import (
	"context"
	"sync"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Port implements [actors.Archive], and shares a server's connections to the archive. It is safe for concurrent use.
type Port struct {
	network network.Network
	deliver func(actors.ArchiveWritten)
	writes  sync.WaitGroup

	mu      sync.Mutex
	at      Location
	bucket  Bucket             // of at; nil: none was opened
	abandon context.CancelFunc // ends the latest write; nil: there was none
	ended   chan struct{}      // closed when it has
	closed  bool
}

// NewPort returns a port that calls deliver with the result of each write.
func NewPort(n network.Network, deliver func(actors.ArchiveWritten)) *Port {
	return &Port{network: n, deliver: deliver}
}

// Open is [Open] for a setting. It returns the same bucket while the setting stays the same.
func (p *Port) Open(l *orrerypb.ArchiveLocation) (Bucket, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if at := (Location{l.GetUrl(), l.GetEndpoint(), l.GetRegion()}); p.bucket == nil || at != p.at {
		bucket, err := Open(at, p.network)
		if err != nil {
			return nil, err
		}
		p.at = at
		p.bucket = bucket
	}
	return p.bucket, nil
}

// Write implements [actors.Archive]. It ends the write before, for which the Archiver no longer waits.
func (p *Port) Write(w actors.WriteArchive) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return
	}
	if p.abandon != nil {
		p.abandon()
	}
	// End a little early, so that the cause arrives in time.
	ctx, cancel := context.WithTimeout(context.Background(), actors.ArchiveTimeout*9/10)
	former, ended := p.ended, make(chan struct{})
	p.abandon = cancel
	p.ended = ended
	p.writes.Go(func() {
		defer close(ended)
		defer cancel()
		if former != nil {
			<-former
		}
		bucket, err := p.Open(w.Location)
		if err == nil {
			err = WriteRows(ctx, bucket, w.Name, w.Rows)
		}
		answer := actors.ArchiveWritten{Ref: w.Ref}
		if err != nil {
			answer.Err = err.Error()
		}
		p.deliver(answer)
	})
}

// Close ends the write in progress, and ignores further ones.
func (p *Port) Close() error {
	p.mu.Lock()
	p.closed = true
	if p.abandon != nil {
		p.abandon()
	}
	p.mu.Unlock()
	p.writes.Wait()
	return nil
}
