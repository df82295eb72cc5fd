package agent

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/transport"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/offload"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Only servers have credentials for the archive. Other members reach its output through any of them.

const (
	// outputPath is served only to members: it is not an operation of the API. The parameter name is an object, or a
	// folder that GET lists with one name a line.
	outputPath = "/archived-output"

	// Timeouts of a request to the archive: a few megabytes may take long, but a reader waits for each listing.
	objectTimeout, listTimeout = 45 * time.Second, 10 * time.Second

	// relayMargin lets a server report its own timeout, which names the cause.
	relayMargin = 2 * time.Second
)

func timeoutFor(name string) time.Duration {
	if strings.HasSuffix(name, "/") {
		return listTimeout
	}
	return objectTimeout
}

// relayStatus has the status of each error that a member must recognize. Others are 503, and 404 means an older release.
var relayStatus = map[orrery.Code]int{orrery.NotFound: http.StatusGone, orrery.Invalid: http.StatusUnprocessableEntity}

// statusNoArchive stands for [offload.ErrNoArchive].
const statusNoArchive = http.StatusConflict

// currentArchive returns the cluster's archive on a server, or nil if there is none.
func (m *member) currentArchive(ctx context.Context, consistent bool) (archive.Bucket, error) {
	status, err := m.ask(ctx, &orrerypb.Request{Body: &orrerypb.Request_Status{Status: &orrerypb.StatusRequest{Consistent: consistent}}})
	if err != nil {
		return nil, orrery.Errorf(orrery.Unavailable, "read the setting of the archive: %v", err)
	}
	if at := status.GetArchive().GetLocation(); at != nil {
		return m.archive.Open(at)
	}
	return nil, nil
}

// accessOutput writes, reads or lists output in the archive, on a server.
func (m *member) accessOutput(ctx context.Context, method, name string, data []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, timeoutFor(name))
	defer cancel()
	bucket, err := m.currentArchive(ctx, false)
	if bucket == nil && err == nil && method == http.MethodPut { // the sender will give up, so this server must not be behind
		bucket, err = m.currentArchive(ctx, true)
	}
	switch {
	case err != nil:
		return nil, err
	case bucket == nil:
		return nil, offload.ErrNoArchive
	case method == http.MethodPut:
		return nil, bucket.Put(ctx, name, bytes.NewReader(data))
	case !strings.HasSuffix(name, "/"):
		return archive.Read(ctx, bucket, name, offload.MaxObject)
	}
	objects, err := bucket.List(ctx, name)
	var names []byte
	for _, o := range objects {
		names = append(names, name+o.Name+"\n"...)
	}
	return names, err
}

// serveOutput is accessOutput for another member, which may write only to its own folder.
func (m *member) serveOutput(w http.ResponseWriter, r *http.Request) {
	name, folder := r.URL.Query().Get("name"), offload.Root
	if peer, _ := transport.Peer(r.Context()); r.Method == http.MethodPut {
		folder = offload.FolderOf(peer)
	}
	if !strings.HasPrefix(name, folder) { // the bucket refuses names with ..
		http.Error(w, "expected a name in "+folder, http.StatusForbidden)
		return
	}
	data, err := io.ReadAll(http.MaxBytesReader(w, r.Body, offload.MaxObject))
	if err == nil {
		data, err = m.accessOutput(r.Context(), r.Method, name, data)
	}
	switch status, known := relayStatus[orrery.CodeOf(err)]; {
	case err == nil:
		_, _ = w.Write(data) // the member notices a part
	case errors.Is(err, offload.ErrNoArchive):
		w.WriteHeader(statusNoArchive)
	case known:
		http.Error(w, err.Error(), status)
	default:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	}
}

// outputRelay implements [offload.Objects] on any member. It stays with a server until that fails.
type outputRelay struct {
	member *member
	server atomic.Value // the name of the last that answered
}

func (o *outputRelay) Put(ctx context.Context, name string, data []byte) error {
	_, err := o.access(ctx, http.MethodPut, name, data)
	return err
}

func (o *outputRelay) Get(ctx context.Context, name string) ([]byte, error) {
	return o.access(ctx, http.MethodGet, name, nil)
}

func (o *outputRelay) List(ctx context.Context, folder string) ([]string, error) {
	names, err := o.access(ctx, http.MethodGet, folder, nil)
	return strings.Fields(string(names)), err
}

// access asks one server after another. None is asked after the time that one may take, so that a bucket that hangs
// is waited for only once.
func (o *outputRelay) access(ctx context.Context, method, name string, data []byte) (answer []byte, err error) {
	began := time.Now()
	err = orrery.Errorf(orrery.Unavailable, "no server is alive")
	for _, server := range o.servers() {
		if server == o.member.name {
			answer, err = o.member.accessOutput(ctx, method, name, data)
		} else {
			answer, err = o.ask(ctx, server, method, name, data)
		}
		if orrery.CodeOf(err) != orrery.Unavailable {
			o.server.Store(server)
			break
		}
		if o.server.Store(""); ctx.Err() != nil || time.Since(began) >= timeoutFor(name) {
			break
		}
	}
	return answer, err
}

// servers returns the live servers in random order, but first the last that answered, or else this member.
func (o *outputRelay) servers() (names []string) {
	first, _ := o.server.Load().(string)
	if first == "" {
		first = o.member.name
	}
	for _, s := range o.member.gossip.Members() {
		if s.Server && s.Status == actors.MemberAlive {
			names = append(names, s.Name)
		}
	}
	rand.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	for i, name := range names {
		if name == first {
			names[0], names[i] = name, names[0]
		}
	}
	return names
}

func (o *outputRelay) ask(ctx context.Context, server, method, name string, data []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, timeoutFor(name)+relayMargin)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, "http://member"+outputPath+"?name="+url.QueryEscape(name), bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	response, err := o.member.transport.RoundTripper(server).RoundTrip(request)
	if err == nil {
		defer response.Body.Close()
		data, err = io.ReadAll(io.LimitReader(response.Body, offload.MaxObject))
	}
	switch {
	case err != nil:
		return nil, orrery.Errorf(orrery.Unavailable, "server %s: %v", server, err)
	case response.StatusCode == http.StatusOK:
		return data, nil
	case response.StatusCode == statusNoArchive, response.StatusCode == http.StatusNotFound && method == http.MethodGet:
		return nil, offload.ErrNoArchive
	}
	for code, status := range relayStatus {
		if status == response.StatusCode {
			return nil, orrery.Errorf(code, "%s", bytes.TrimSpace(data))
		}
	}
	return nil, orrery.Errorf(orrery.Unavailable, "server %s: %.500s", server, bytes.TrimSpace(data))
}
