package transport_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/transport"
)

// Members of two clusters exchange nothing, not even on connections opened before they had ids.
func TestMembersOfTwoClusters(t *testing.T) {
	t.Parallel()
	both(t, func(t *testing.T, insecure bool) {
		b := newBook()
		var of, other atomic.Value
		of.Store("")
		other.Store("")
		handler := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "hello") })
		m := join(t, b, "m", options{insecure: insecure, cluster: func() string { return of.Load().(string) }})
		n := join(t, b, "n", options{
			insecure: insecure,
			http:     handler,
			cluster:  func() string { return other.Load().(string) },
		})
		former := join(t, b, "former", options{insecure: insecure, http: handler}) // knows of no ids
		ask := func(member string) (int, string) {
			t.Helper()
			r, err := (&http.Client{Transport: m.RoundTripper(member), Timeout: patience}).Get("http://x/")
			if err != nil {
				t.Fatal(err)
			}
			defer r.Body.Close()
			text, _ := io.ReadAll(r.Body)
			return r.StatusCode, string(text)
		}
		seq := uint64(0)
		for _, c := range []struct {
			of, other string
			hears     bool
		}{
			{"", "", true}, {"one", "", true}, {"one", "one", true}, {"one", "two", false},
			{"two", "two", true}, {"two", "three", false}, {"", "three", true},
		} {
			of.Store(c.of)
			other.Store(c.other)
			seq++
			code, text := ask("n")
			if c.hears {
				m.reaches(t, n, seq)
				if code != http.StatusOK {
					t.Errorf("%+v: a request is answered %d %s", c, code, text)
				}
				continue
			}
			want := fmt.Sprintf("the sender belongs to cluster %q, and this member to %q", c.of, c.other)
			eventually(t, func() bool {
				m.beat("n", seq)
				err := m.Refusal("n")
				return err != nil && strings.Contains(err.Error(), want)
			}, "m does not know why n refuses it: %v", m.Refusal("n"))
			if n.heard(seq) || code != http.StatusMisdirectedRequest || !strings.Contains(text, want) {
				t.Errorf("%+v: n has heard m: %t, and a request is answered %d %s", c, n.heard(seq), code, text)
			}
		}
		of.Store("one")
		m.reaches(t, former, seq)
		former.reaches(t, m, seq)
		if code, _ := ask("former"); code != http.StatusOK {
			t.Errorf("an earlier release answers %d", code)
		}
	})
}

// deed decides whether a name is confirmed, in place of gossip.
type deed struct{ mine atomic.Bool }

func (d *deed) own(ctx context.Context) error {
	for !d.mine.Load() {
		select {
		case <-time.After(time.Millisecond):
		case <-ctx.Done():
			return errors.New("another has the name")
		}
	}
	return nil
}

// A member sends nothing while another one has its name, and is heard as soon as it owns the name.
func TestNoTrafficUntilTheNameIsConfirmed(t *testing.T) {
	t.Parallel()
	both(t, func(t *testing.T, insecure bool) {
		b, d := newBook(), new(deed)
		m, n := join(t, b, "m", options{insecure: insecure, own: d.own}), join(t, b, "n", options{insecure: insecure})
		m.beat("n", 1)
		if c, err := m.Raft().Dial("n@"+"127.0.0.1:1", 10*time.Millisecond); err == nil {
			c.Close()
			t.Error("raft is connected")
		}
		if n.heard(1) {
			t.Fatal("it was heard before the name was its own")
		}
		d.mine.Store(true)
		m.reaches(t, n, 2)
		raft, err := m.Raft().Dial("n", patience)
		if err != nil {
			t.Fatal(err)
		}
		d.mine.Store(false)
		if _, err := raft.Write([]byte("x")); err == nil {
			t.Error("raft writes under a name that was lost")
		}
		eventually(t,
			func() bool { m.beat("n", 3); return m.Stats().Connected == 0 },
			"frames continue under a name that was lost",
		)
		if n.heard(3) {
			t.Error("n received a frame from a member that lost its name")
		}
		d.mine.Store(true)
		m.reaches(t, n, 4)
	})
}

// An incarnation that gossip has not reported is refused and notified, and accepted once reported.
func TestUnknownIncarnation(t *testing.T) {
	t.Parallel()
	b := newBook()
	n := join(t, b, "n", options{})
	b.write("m", "127.0.0.1:1", 4)
	m := join(t, b, "m", options{incarnation: 5, unlisted: true, unknown: func(string) {
		if n.heard(1) {
			t.Error("it was heard before the gossip knew it")
		}
		b.write("m", "127.0.0.1:1", 5)
	}})
	m.reaches(t, n, 1)
}

// A member learns which members refuse it, and whether permanently.
func TestARefusalIsKnown(t *testing.T) {
	t.Parallel()
	b := newBook()
	n := join(t, b, "n", options{})
	b.write("m", "127.0.0.1:1", 5)
	m := join(t, b, "m", options{incarnation: 4, unlisted: true})
	eventually(t, func() bool { m.beat("n", 1); return m.Refusal("n") != nil }, "m does not know that n refuses it")
	want := `member "n" refuses this one: incarnation 4 of member "m" is over, 5 is known`
	if err := m.Refusal("n"); !errors.Is(err, transport.ErrOver) || err.Error() != want {
		t.Errorf("the refusal is %q, want %q, for good", err, want)
	}
	b.write("m", m.address, 4)
	m.reaches(t, n, 2)
	if err := m.Refusal("n"); err != nil {
		t.Errorf("n hears m, and yet there is %v", err)
	}
}

// New connections evict unidentified ones.
func TestUnidentifiedConnectionsAreEvicted(t *testing.T) {
	t.Parallel()
	b := newBook()
	m, n := join(t, b, "m", options{}), join(t, b, "n", options{})
	const most = 256 + 50
	ended := make([]atomic.Bool, most)
	var last time.Time
	for i := range most {
		c, err := net.Dial("tcp", n.address)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		last = time.Now()
		go func() {
			_, _ = c.Read(make([]byte, 1))
			ended[i].Store(true)
		}()
	}
	eventually(t, ended[0].Load, "the first silent connection is still open")
	if late := ended[most-1].Load(); late && time.Since(last) < 4*time.Second { // else it may have had its time
		t.Error("the last connection was closed, and not one that was silent for longer")
	}
	m.reaches(t, n, 1)
}
