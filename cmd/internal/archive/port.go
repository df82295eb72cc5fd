package archive

import (
	"context"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/pace"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Port implements [actors.Archive], and shares a server's connections to the archive. It is safe for concurrent use.
type Port struct {
	network network.Network
	owner   Owner
	admit   Admit
	deliver func(actors.ArchiveWritten)
	writes  sync.WaitGroup

	idleSince time.Time // when the last write ended; only writes use it, and they take turns

	mu      sync.Mutex
	guard   *Guard             // of the latest setting; nil: none was opened
	abandon context.CancelFunc // ends the latest write; nil: there was none
	ended   chan struct{}      // closed when it has
	closed  bool
}

// Admit returns why a file of rows must not be written to an archive now, or nil.
type Admit func(context.Context, *Guard, actors.WriteArchive) error

// blockPause is a few times the work of encoding a block. It delays a full file by a second or two.
const blockPause = 10 * time.Millisecond

// NewPort returns a port that calls deliver with the result of each write.
func NewPort(n network.Network, owner Owner, admit Admit, deliver func(actors.ArchiveWritten)) *Port {
	return &Port{network: n, owner: owner, admit: admit, deliver: deliver, idleSince: time.Now()}
}

// LocationOf returns where the archive of a setting is. That of nil is zero.
func LocationOf(l *orrerypb.ArchiveLocation) Location {
	return Location{l.GetUrl(), l.GetEndpoint(), l.GetRegion(), l.GetAddressing(), l.GetSse(), l.GetSseKmsKeyId()}
}

// Guard returns the archive of a setting without reaching it: the same while the setting stays the same. The error is
// that of [Open].
func (p *Port) Guard(l *orrerypb.ArchiveLocation) (*Guard, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if g := p.guard; g == nil || g.at != LocationOf(l) || g.own != IdentityOf(l.GetIdentity()) {
		storage, err := Open(LocationOf(l), p.network)
		if err != nil {
			return nil, err
		}
		p.guard = NewGuard(storage, l, p.owner)
	}
	return p.guard, nil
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
		spread := pace.New(blockPause, time.Since(p.idleSince)/2) // so a backlog is written at full speed
		guard, err := p.Guard(w.Location)
		if err == nil {
			err = p.admit(ctx, guard, w)
		}
		if err == nil {
			err = guard.Write(ctx, func(b Bucket) error { return writeRows(ctx, b, w.Name, w.Rows, spread) })
		}
		p.idleSince = time.Now()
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
