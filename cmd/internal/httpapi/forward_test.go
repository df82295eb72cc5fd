package httpapi

import (
	"context"
	"maps"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// follower is a backend whose state is at log index 5 with the job old, while the leader's is at index leads with
// the job new.
type follower struct {
	alone
	leads  uint64
	leader string
	starts bool // it has not caught up
	asked  int  // the leader
}

func (f *follower) Leader() string { return f.leader }
func (f *follower) Standing() gateway.Standing {
	s := gateway.Standing{Leader: f.leader, CaughtUp: !f.starts}
	if f.leader == "" {
		s.Waits = "missing: s2, s3"
	}
	return s
}
func (f *follower) Ask(_ context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
	index, job := uint64(5), "old"
	switch read := r.GetGetJob(); {
	case read == nil: // a write
		return &orrerypb.Response{Answer: &orrerypb.Answer{Index: f.leads}}, nil
	case read.GetConsistent():
		index, job = f.leads, "new"
		f.asked++
	}
	state := &orrerypb.JobState{Name: job}
	return &orrerypb.Response{
		Index: index,
		Jobs:  []*orrerypb.JobView{{Record: &orrerypb.JobRecord{Job: &orrerypb.Job{Name: job}}, State: state}},
	}, nil
}

// ask requests the job and reports which state responded.
func (f *follower) ask(a *API, path string, headers http.Header) string {
	r := httptest.NewRequest("GET", "/v1/jobs/any"+path, nil)
	r.Host = "localhost"
	maps.Copy(r.Header, headers)
	w := httptest.NewRecorder()
	a.ServeHTTP(w, r)
	text := strconv.Itoa(w.Code)
	for _, word := range []string{"old", "new"} {
		if strings.Contains(w.Body.String(), `"name":"`+word) {
			text = word + " " + w.Header().Get(headerIndex)
		}
	}
	if w.Code == http.StatusServiceUnavailable {
		text += " " + w.Header().Get("Retry-After") + " " + w.Body.String()
	}
	return text
}

func write(a *API) {
	r := httptest.NewRequest("POST", "/v1/schedule/pause", nil)
	r.Host = "localhost"
	a.ServeHTTP(httptest.NewRecorder(), r)
}

// A read reflects all writes that were confirmed to its client or by its member.
func TestReadsReflectConfirmedWrites(t *testing.T) {
	seen := func(index string) http.Header { return http.Header{headerIndex: {index}} }
	f := &follower{leads: 9, leader: "other"}
	a := New(f, Options{})
	for _, ask := range []struct {
		what, path string
		header     http.Header
		want       string
	}{
		{"what is known here", "", nil, "old 5"},
		{"after a write by another member that is known here", "", seen("5"), "old 5"},
		{"after one that is not", "", seen("6"), "new 9"},
		{"after one of another cluster", "", seen("1000"), "new 9"},
		{"what is so now", "?consistent", nil, "new 9"},
		{"nonsense", "", seen("x"), "400"},
	} {
		if got := f.ask(a, ask.path, ask.header); got != ask.want {
			t.Errorf("%s: %s, want %s", ask.what, got, ask.want)
		}
	}
	write(a)
	if got := f.ask(a, "", nil); got != "new 9" {
		t.Errorf("after a write by this member: %s", got)
	}
	// The cluster was re-created while an agent kept running.
	f.leads = 3
	f.asked = 0
	f.ask(a, "", nil)
	f.ask(a, "", nil)
	if f.asked != 1 {
		t.Errorf("a new cluster's leader was asked %d times, want once: its index is authoritative", f.asked)
	}
}

// A server that is still replaying its log does not serve reads from its state.
func TestLaggingServerDoesNotServeReads(t *testing.T) {
	f := &follower{leads: 9, leader: "other", starts: true}
	a := New(f, Options{})
	if got := f.ask(a, "", nil); got != "new 9" {
		t.Errorf("with a leader: %s", got)
	}
	f.leader = ""
	if got := f.ask(a, "", nil); got != "503 1 a may not have the latest state: missing: s2, s3" {
		t.Errorf("without: %s", got)
	}
}
