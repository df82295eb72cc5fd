package archive_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/internal/check"
)

var anything = archive.Policy{
	Reads:   []string{""},
	MaxSize: 1 << 10,
	Accept:  func(name string, _ []byte) (string, error) { return name, nil },
}

// server answers requests without a network.
type server http.HandlerFunc

func (s server) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	s(w, r)
	return w.Result(), nil
}

func relayServer(b archive.Bucket) *archive.RelayServer {
	return archive.NewRelayServer(func(context.Context, bool) (archive.Bucket, error) { return b, nil })
}

func serving(s *archive.RelayServer, p archive.Policy) server {
	return func(w http.ResponseWriter, r *http.Request) { s.Serve(w, r, p) }
}

func through(servers ...server) archive.Bucket {
	named := map[string]server{}
	for i, s := range servers {
		named[fmt.Sprint("s", i+1)] = s
	}
	return archive.NewRelay(archive.RelayConfig{
		Servers:      func() []string { return slices.Collect(maps.Keys(named)) },
		RoundTripper: func(name string) http.RoundTripper { return named[name] },
	})
}

func TestTheRelayIsABucketWhileOneServerAnswers(t *testing.T) {
	failures := 0
	failing := func(w http.ResponseWriter, _ *http.Request) {
		failures++
		http.Error(w, "no credentials", http.StatusServiceUnavailable)
	}
	conform(t, through(failing, failing, serving(relayServer(openFolder(t, t.TempDir())), anything)))
	if failures > 2 {
		t.Errorf("it asked servers that fail %d times", failures)
	}
	_, err := through(failing).Get(t.Context(), "a")
	wantError(t, err, check.Unavailable, "server s1: no credentials")
}

func TestTheRelayFollowsThePolicy(t *testing.T) {
	s := relayServer(openFolder(t, t.TempDir()))
	b := through(serving(s, archive.Policy{
		Reads:   []string{"own/"},
		MaxSize: 3,
		Accept:  func(name string, _ []byte) (string, error) { return "own/" + name, nil },
	}))
	put(t, b, "a", "123")
	for name, want := range map[string]check.Code{"own/a": "", "a": check.Forbidden, "own/../a": check.Invalid} {
		if _, err := archive.Read(t.Context(), b, name, 3); check.CodeOf(err) != want {
			t.Errorf("read %s: got %v, want %q", name, err, want)
		}
	}
	wantError(t, b.Put(t.Context(), "a", strings.NewReader("1234")), check.Invalid, "at most 3 bytes")
	wantError(t,
		through(serving(s, archive.Policy{})).Put(t.Context(), "a", strings.NewReader("")),
		check.Forbidden,
		"may not write",
	)
}

func TestAWriterHearsOfNoArchiveOnlyIfThatIsCertain(t *testing.T) {
	behind := archive.NewRelayServer(func(_ context.Context, consistent bool) (b archive.Bucket, _ error) {
		if consistent {
			b = openFolder(t, t.TempDir())
		}
		return b, nil
	})
	put(t, through(serving(behind, anything)), "a", "")
	for certain, s := range map[bool]server{true: serving(relayServer(nil), anything), false: http.NotFound} {
		err := through(s).Put(t.Context(), "a", strings.NewReader(""))
		if err == nil || errors.Is(err, archive.ErrNoArchive) != certain {
			t.Errorf("certain: %v, got %v", certain, err)
		}
	}
}

// heldWrites is a bucket whose writes wait.
type heldWrites struct {
	archive.Bucket
	began   atomic.Int32
	release chan struct{}
}

func (b *heldWrites) Put(context.Context, string, io.ReadSeeker) error {
	b.began.Add(1)
	<-b.release
	return nil
}

func TestUntrustedWritersAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &heldWrites{release: make(chan struct{})}
		s := relayServer(b)
		var refused atomic.Int32
		write := func(caller string) {
			p := anything
			p.Untrusted = caller
			if through(serving(s, p)).Put(t.Context(), "a", strings.NewReader("")) != nil {
				refused.Add(1)
			}
		}
		want := func(began int32) {
			t.Helper()
			synctest.Wait()
			if b.began.Load() != began || refused.Load() != 2 {
				t.Errorf("%d writes began and %d were refused, want %d and 2", b.began.Load(), refused.Load(), began)
			}
		}
		for range 10 {
			go write("greedy")
		}
		want(1)
		for i := range 20 {
			go write(fmt.Sprint("w", i))
		}
		want(16)
		go write("")
		want(17)
		close(b.release)
		want(29)
		write("greedy")
		want(30)
	})
}
