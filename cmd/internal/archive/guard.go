package archive

import (
	"cmp"
	"context"
	"io"
	"sync/atomic"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A folder is checked for each call, through the same handle that the call uses, so no unmount can come between them.
// On S3 a check is a request, so calls share one.
const (
	// trustFor is how long a check of S3 covers reads and output: 2,880 listings a day.
	trustFor = 30 * time.Second

	// trustAbsenceFor is how long it covers the answer that something is not there. A search may get hundreds.
	trustAbsenceFor = time.Second
)

// Owner is the cluster for which a server uses the archive.
type Owner struct {
	Cluster func() string // the origin of its id; "": not known yet
	State   func(context.Context) (*orrerypb.ArchiveState, error)
}

// Guard is a [Bucket] that works only while its storage shows the cluster's identity. Otherwise its errors have code
// Unavailable, and say what to do. A storage without any identity gets it if it has the [Trace] of the state.
type Guard struct {
	storage Bucket
	at      Location
	own     Identity // zero: an earlier release has set the archive
	owner   Owner

	checking chan struct{}           // held during a check of S3
	passed   atomic.Pointer[passage] // the latest check of S3; nil: none, or it has failed
}

// passage is a check that has succeeded.
type passage struct {
	began time.Time
	mark  Identity
}

// NewGuard returns the archive of a setting, which is in storage.
func NewGuard(storage Bucket, l *orrerypb.ArchiveLocation, owner Owner) *Guard {
	return &Guard{
		storage:  storage,
		at:       LocationOf(l),
		own:      IdentityOf(l.GetIdentity()),
		owner:    owner,
		checking: make(chan struct{}, 1),
	}
}

// IsFolder reports whether the storage is a folder, which each server mounts by itself.
func (g *Guard) IsFolder() bool {
	_, is := g.storage.(*folder)
	return is
}

// UsesOtherCredentials is [UsesOtherCredentials] for the storage.
func (g *Guard) UsesOtherCredentials() bool { return UsesOtherCredentials(g.storage) }

// Verify returns the identity that the storage shows, if that is the cluster's.
func (g *Guard) Verify(ctx context.Context) (shown Identity, err error) {
	err = g.use(ctx, trustFor, func(_ Bucket, mark Identity) error {
		shown = mark
		return nil
	})
	return shown, err
}

// Renew adds the object of a day to the cluster's mark.
func (g *Guard) Renew(ctx context.Context, day time.Time) error {
	return g.use(ctx, 0, func(b Bucket, mark Identity) error { return putMark(ctx, b, mark.mark(), day) })
}

// Write calls write between two new checks. It is for rows and snapshots, which are few, and which a cluster must not
// write once another has taken over.
func (g *Guard) Write(ctx context.Context, write func(Bucket) error) error {
	if err := g.use(ctx, 0, func(b Bucket, _ Identity) error { return write(b) }); err != nil {
		return err
	}
	return g.confirm(ctx, 0)
}

// Put implements [Bucket].
func (g *Guard) Put(ctx context.Context, name string, body io.ReadSeeker) error {
	return g.use(ctx, trustFor, func(b Bucket, _ Identity) error { return b.Put(ctx, name, body) })
}

// Create is Put for a name that may be taken. It fails with code Conflict if the object has other content, or content
// that cannot be read. It reads first, as not all servers know conditional writes.
func (g *Guard) Create(ctx context.Context, name string, body io.ReadSeeker) error {
	return g.use(ctx, trustFor, func(b Bucket, _ Identity) error {
		switch same, err := hasContent(ctx, b, name, body); {
		case same, check.CodeOf(err) == check.NotFound:
			return b.Put(ctx, name, body)
		case err != nil && !IsRefused(err):
			return err
		}
		return check.Errorf(check.Conflict, "%s exists with other content", name)
	})
}

// Get implements [Bucket].
func (g *Guard) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	return g.open(ctx, func(b Bucket) (io.ReadCloser, error) { return b.Get(ctx, name) })
}

// GetRange implements [Bucket].
func (g *Guard) GetRange(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	return g.open(ctx, func(b Bucket) (io.ReadCloser, error) { return b.GetRange(ctx, name, offset, length) })
}

// List implements [Bucket].
func (g *Guard) List(ctx context.Context, folder string) ([]Object, error) {
	return g.list(ctx, func(b Bucket) ([]Object, error) { return b.List(ctx, folder) })
}

// Walk implements [Bucket].
func (g *Guard) Walk(ctx context.Context, folder, after string) ([]Object, error) {
	return g.list(ctx, func(b Bucket) ([]Object, error) { return b.Walk(ctx, folder, after) })
}

func (g *Guard) open(ctx context.Context, get func(Bucket) (io.ReadCloser, error)) (body io.ReadCloser, err error) {
	err = g.use(ctx, trustFor, func(b Bucket, _ Identity) (err error) {
		body, err = get(b)
		return err
	})
	if check.CodeOf(err) == check.NotFound {
		return nil, cmp.Or(g.confirm(ctx, trustAbsenceFor), err)
	}
	return body, err
}

func (g *Guard) list(ctx context.Context, list func(Bucket) ([]Object, error)) (listed []Object, err error) {
	err = g.use(ctx, trustFor, func(b Bucket, _ Identity) (err error) {
		listed, err = list(b)
		return err
	})
	if err == nil && len(listed) == 0 {
		return nil, g.confirm(ctx, trustAbsenceFor)
	}
	return listed, err
}

func (g *Guard) confirm(ctx context.Context, maxAge time.Duration) error {
	return g.use(ctx, maxAge, func(Bucket, Identity) error { return nil })
}

// use calls do with the storage and its mark, after a check that on S3 may be maxAge old.
func (g *Guard) use(ctx context.Context, maxAge time.Duration, do func(Bucket, Identity) error) error {
	f, isFolder := g.storage.(*folder)
	if !isFolder {
		mark, err := g.checkSince(ctx, time.Now().Add(-maxAge))
		if err != nil {
			return err
		}
		return do(g.storage, mark)
	}
	pinned, release, err := f.pin(ctx)
	if err != nil {
		return err
	}
	defer release()
	mark, err := g.check(ctx, pinned)
	if err != nil {
		return err
	}
	return do(pinned, mark)
}

// checkSince checks the storage, unless a check that began after a time has succeeded.
func (g *Guard) checkSince(ctx context.Context, since time.Time) (Identity, error) {
	if p := g.passed.Load(); p != nil && p.began.After(since) {
		return p.mark, nil
	}
	if !enter(ctx, g.checking) {
		return Identity{}, failure("identify", g.at.URL, ctx.Err())
	}
	defer func() { <-g.checking }()
	if p := g.passed.Load(); p != nil && p.began.After(since) {
		return p.mark, nil
	}
	began := time.Now()
	mark, err := g.check(ctx, g.storage)
	if err != nil {
		g.passed.Store(nil)
		return mark, err
	}
	g.passed.Store(&passage{began, mark})
	return mark, nil
}

func (g *Guard) check(ctx context.Context, b Bucket) (Identity, error) {
	own := g.own
	if own == (Identity{}) { // all servers give it the same
		cluster := g.owner.Cluster()
		own = Identity{ID: cluster, Writer: cluster, Term: 1}
	}
	if own.Writer == "" {
		return Identity{}, ErrNoCluster
	}
	marks, _, err := readMarks(ctx, b)
	if err == nil && len(marks) == 0 {
		marks, err = g.markIfOurs(ctx, b, own)
	}
	if err != nil { // about the whole storage, not about the object that the caller wants
		return Identity{}, check.Errorf(check.Unavailable, "%v", err)
	}
	return marks.admit(own, g.at.URL)
}

// ErrNoCluster says that a server has just started, and cannot tell whose archive is its own.
var ErrNoCluster error = check.Errorf(check.Unavailable, "the server does not know the id of its cluster yet")

// markIfOurs gives an identity to a storage that has none, if the state recognizes it. It returns the marks afterwards.
func (g *Guard) markIfOurs(ctx context.Context, b Bucket, own Identity) (Marks, error) {
	state, err := g.owner.State(ctx)
	if err != nil || LocationOf(state.GetLocation()) != g.at {
		return nil, err
	}
	s, err := TakeSurvey(ctx, b, TraceOf(state))
	if err != nil || len(s.Marks) > 0 {
		return s.Marks, err
	}
	if !s.HasLatest && !s.Idle {
		return nil, Unmarked(check.Unavailable, g.at.URL, s, TraceOf(state))
	}
	if g.own == (Identity{}) && g.IsFolder() {
		if was, err := wasSet(ctx, b); !was {
			return nil, err
		}
	}
	if err := Claim(ctx, b, own, nil); err != nil {
		return nil, err
	}
	marks, _, err := readMarks(ctx, b)
	return marks, err
}
