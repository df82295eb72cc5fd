// Package digest summarizes the events of the state, at most once a second and once for all readers.
package digest

import (
	"context"
	"reflect"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const (
	// Every is the minimum interval between digests.
	Every = time.Second

	// debounce is how long a digest waits for related events after a quiet period: one step of an
	// execution causes several.
	debounce = 50 * time.Millisecond
)

// Member is the source of events.
type Member interface {
	// Events with index 0 subscribes to the events of the state, from the next one on. The channel is closed if the
	// reader falls too far behind, or if the state is replaced. It is nil on members without a state.
	Events(index uint64, nth uint32) (events <-chan *orrerypb.Event, all bool, stop func())

	Leader() string
	Members() []api.Member
}

// Format returns a digest as readers get it.
type Format func(*api.Digest) string

// Feed creates digests while it has readers. It is safe for concurrent use.
type Feed struct {
	member Member
	format Format

	mu      sync.Mutex
	readers int
	next    *link // the digest in progress
	end     context.CancelFunc
}

// New returns the feed of a member.
func New(m Member, format Format) *Feed { return &Feed{member: m, format: format} }

// link is a digest in a linked list that each reader follows at its own pace. Links that all readers have
// passed are garbage collected. A slow reader gets several links merged into one. The write timeout limits
// how far a reader can fall behind.
type link struct {
	done    chan struct{} // closed once the other fields are set
	changes *changes
	text    func() string // the digest of all jobs
	next    *link
}

func (l *link) isDone() bool {
	select {
	case <-l.done:
		return true
	default:
		return false
	}
}

// Filter selects the changes for one reader. The zero value selects all.
type Filter struct {
	Job    string
	Rights access.Rights // nil: all scopes
}

func (f Filter) selects(j jobIn) bool {
	return (f.Job == "" || f.Job == j.name) && (f.Rights == nil || f.Rights.May(access.RoleRead, j.scope))
}

// Reader follows a feed at its own pace.
type Reader struct {
	feed   *Feed
	filter Filter
	at     *link
}

// Open returns a reader of the changes from now on, or nil if this member has no events. The caller must close it once.
func (f *Feed) Open(filter Filter) *Reader {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.readers == 0 {
		events, _, stop := f.member.Events(0, 0)
		if events == nil {
			stop()
			return nil
		}
		var ctx context.Context
		ctx, f.end = context.WithCancel(context.Background())
		f.next = &link{done: make(chan struct{})}
		m := &maker{feed: f, events: events, stop: stop, next: f.next, changes: newChanges()}
		m.leader, m.members = m.cluster()
		go m.run(ctx)
	}
	f.readers++
	return &Reader{f, filter, f.next}
}

// Close ends the reading.
func (r *Reader) Close() {
	f := r.feed
	f.mu.Lock()
	defer f.mu.Unlock()
	f.readers--
	if f.readers == 0 {
		f.end()
		f.next = nil
	}
}

// Next waits for the changes since the last call, or until ctx ends. text is "" if the filter selects none of them.
// cluster reports that settings, tokens or scopes may be among them.
func (r *Reader) Next(ctx context.Context) (text string, cluster bool, err error) {
	first := r.at
	select {
	case <-first.done:
	case <-ctx.Done():
		return "", false, ctx.Err()
	}
	r.at = first.next
	if !r.at.isDone() {
		if r.filter.Job == "" && r.filter.Rights == nil {
			return first.text(), first.changes.cluster, nil
		}
		return r.feed.text(first.changes, r.filter), first.changes.cluster, nil
	}
	all := newChanges()
	for r.at = first; r.at.isDone(); r.at = r.at.next {
		all.add(r.at.changes)
	}
	return r.feed.text(all, r.filter), true, nil
}

func (f *Feed) text(c *changes, filter Filter) string {
	if d := c.digest(filter); d != nil {
		return f.format(d)
	}
	return ""
}

// maker creates the linked list of digests.
type maker struct {
	feed    *Feed
	events  <-chan *orrerypb.Event
	stop    func()
	next    *link
	changes *changes
	leader  string
	members []api.Member
}

func (m *maker) run(ctx context.Context) {
	defer func() { m.stop() }()
	poll := time.NewTicker(Every)
	defer poll.Stop()
	var due <-chan time.Time
	var last time.Time
	for {
		select {
		case e, more := <-m.events:
			if more {
				m.changes.event(e)
			} else { // the subscription was dropped, for example while the process was suspended
				m.stop()
				m.events, _, m.stop = m.feed.member.Events(0, 0)
				m.changes.more = true
				m.changes.cluster = true
			}
		case <-poll.C:
			leader, members := m.cluster()
			m.changes.cluster = m.changes.cluster || leader != m.leader || !reflect.DeepEqual(members, m.members)
			m.leader = leader
			m.members = members
		case <-due:
			m.publish(ctx)
			due, last = nil, time.Now()
		case <-ctx.Done():
			return
		}
		if due == nil && !m.changes.empty() {
			due = time.After(max(debounce, Every-time.Since(last)))
		}
	}
}

// cluster returns the leader and members, which are not part of the state and have no events.
func (m *maker) cluster() (leader string, members []api.Member) {
	return m.feed.member.Leader(), m.feed.member.Members()
}

// publish completes the current link.
func (m *maker) publish(ctx context.Context) {
	current, all := m.next, m.changes
	all.at = time.Now().UTC()
	current.changes = all
	current.next = &link{done: make(chan struct{})}
	current.text = sync.OnceValue(func() string { return m.feed.text(all, Filter{}) })
	m.next = current.next
	m.changes = newChanges()
	m.changes.index = all.index
	m.feed.mu.Lock()
	if ctx.Err() == nil { // otherwise a new list may have started
		m.feed.next = m.next
	}
	m.feed.mu.Unlock()
	close(current.done)
}
