// Package archivetest runs an S3 server for tests, in memory and on loopback. It checks no signatures.
package archivetest

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
)

const bucket, prefix = "history", "prod"

// Environment returns static credentials as NAME=VALUE, for agents in other processes. With them, no file
// and no metadata service is asked.
func Environment() []string {
	return []string{"AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=test-secret", "AWS_EC2_METADATA_DISABLED=true"}
}

// Server is an S3 server with one bucket. Its methods may be called concurrently.
type Server struct {
	Location archive.Location
	Bucket   archive.Bucket // a client for Location

	objects *s3mem.Backend
	fake    http.Handler
	http    *httptest.Server

	mu      sync.Mutex
	resumed chan struct{} // nil unless it hangs
	hanging string        // the method of the requests that hang; "": any
	waiting []string      // the paths of the requests that hang
	refusal int
	traffic []*Request

	lock        Lock
	denials     map[Request]denial // by method and name
	virtualOnly bool
	sse, sseKey string // that each PUT must ask for; "": any
}

// Start runs a server until the test ends, and sets [Environment] in this process for good, so that
// parallel tests can use it.
func Start(t testing.TB) *Server {
	t.Helper()
	s, err := New()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}

// New is [Start] for programs. The caller closes the server.
func New() (*Server, error) {
	setCredentials()
	s := &Server{objects: s3mem.New(), denials: map[Request]denial{}}
	if err := s.objects.CreateBucket(bucket); err != nil {
		return nil, err
	}
	s.fake = gofakes3.New(s.objects).Server()
	s.http = httptest.NewServer(http.HandlerFunc(s.serve))
	s.Location = archive.Location{URL: "s3://" + bucket + "/" + prefix, Endpoint: s.http.URL, Region: "us-east-1"}
	var err error
	s.Bucket, err = archive.Open(s.Location, network.System())
	if err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

var setCredentials = sync.OnceFunc(func() {
	for _, variable := range Environment() {
		name, value, _ := strings.Cut(variable, "=")
		_ = os.Setenv(name, value) // fails only for an invalid name
	}
})

// Close stops the server.
func (s *Server) Close() {
	s.Resume()
	s.http.CloseClientConnections()
	s.http.Close()
}

// Hang leaves requests unanswered until [Server.Resume].
func (s *Server) Hang() { s.hang("") }

// HangWrites is [Server.Hang] for writes only.
func (s *Server) HangWrites() { s.hang(http.MethodPut) }

func (s *Server) hang(method string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hanging = method
	if s.resumed == nil {
		s.resumed = make(chan struct{})
	}
}

// Refuse answers every request with an HTTP status until [Server.Resume]. 403 means AccessDenied.
func (s *Server) Refuse(status int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.refusal = status
}

// Resume serves requests again. Those that hung are served too, so a write may happen after its client gave up.
func (s *Server) Resume() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.resumed != nil {
		close(s.resumed)
	}
	s.resumed = nil
	s.refusal = 0
}

// Waiting returns how many requests hang, including those whose clients gave up.
func (s *Server) Waiting() int { return len(s.Held()) }

// Held returns the paths of these requests.
func (s *Server) Held() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.waiting)
}

func (s *Server) serve(w http.ResponseWriter, r *http.Request) {
	if isVirtual(r) {
		r.URL.Path = "/" + bucket + r.URL.Path
	}
	s.mu.Lock()
	if resumed := s.resumed; resumed != nil && (s.hanging == "" || s.hanging == r.Method) {
		s.waiting = append(s.waiting, r.URL.Path)
		s.mu.Unlock()
		<-resumed
		s.mu.Lock()
		i := slices.Index(s.waiting, r.URL.Path)
		s.waiting = slices.Delete(s.waiting, i, i+1)
	}
	refusal := s.refusal
	s.mu.Unlock()
	w = s.count(w, r)
	if refusal != 0 {
		w.WriteHeader(refusal)
		return
	}
	if d := s.denialOf(r); d.status != 0 {
		_, _ = io.Copy(io.Discard, r.Body) // or the client may see a broken connection instead
		d.write(w)
		return
	}
	s.fake.ServeHTTP(w, r)
}

// Names returns the names of all objects at Location, sorted. It also works while the server hangs.
func (s *Server) Names() (names []string) {
	all, err := s.objects.ListBucket(bucket, nil, gofakes3.ListBucketPage{})
	if err != nil {
		panic("archivetest: " + err.Error())
	}
	for _, o := range all.Contents {
		names = append(names, strings.TrimPrefix(o.Key, prefix+"/"))
	}
	return names
}

// Delete removes an object, as a lifecycle rule would.
func (s *Server) Delete(name string) {
	if _, err := s.objects.DeleteObject(bucket, prefix+"/"+name); err != nil {
		panic("archivetest: " + err.Error())
	}
}
