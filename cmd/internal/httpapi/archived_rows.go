package httpapi

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Only servers have credentials for the archive. Other members read its rows through them, but nothing else of it.

const (
	// archivedRowsPath is served only to members: it is not an operation of the API. The parameter name is an object,
	// of which offset and length may select a part, or a folder, which is listed in JSON.
	archivedRowsPath = "/archived-rows"

	// The statuses of an object that does not exist and of a storage that fails. 404 is that of an older release.
	statusNoObject, statusStorageFailed = http.StatusGone, http.StatusBadGateway

	// maxRelayedListing is enough for [archive.MaxListed] files.
	maxRelayedListing = 32 << 20
)

// openArchive is a [gateway.OpenArchive].
func (a *API) openArchive(at *orrerypb.ArchiveLocation) (archive.Bucket, error) {
	if a.backend.Self().Server {
		return a.opts.OpenArchive(at)
	}
	return relayedRows{a.backend}, nil
}

func (a *API) serveArchivedRows(w http.ResponseWriter, r *http.Request) {
	name := r.URL.Query().Get("name")
	if !a.backend.Self().Server || !strings.HasPrefix(name, archive.RowsFolder) { // the bucket refuses names with ..
		http.Error(w, "expected a server, and a name in "+archive.RowsFolder, http.StatusForbidden)
		return
	}
	state, err := a.gateway.AsMember(r.Context()).Archive()
	if state == nil {
		http.Error(w, fmt.Sprint("it knows no archive: ", err), http.StatusServiceUnavailable)
		return
	}
	bucket, err := a.opts.OpenArchive(state.GetLocation())
	if err == nil {
		err = copyArchived(w, r, bucket, name)
	}
	if orrery.CodeOf(err) == orrery.NotFound {
		http.Error(w, err.Error(), statusNoObject)
	} else if err != nil {
		http.Error(w, err.Error(), statusStorageFailed)
	}
}

// copyArchived responds unless it returns an error.
func copyArchived(w http.ResponseWriter, r *http.Request, bucket archive.Bucket, name string) (err error) {
	if strings.HasSuffix(name, "/") {
		listed, err := bucket.List(r.Context(), name)
		if err == nil {
			_ = json.NewEncoder(w).Encode(listed) // fails only if the other member disconnected
		}
		return err
	}
	var body io.ReadCloser
	offset, _ := strconv.ParseInt(r.URL.Query().Get("offset"), 10, 64) // absent is 0, as in the following
	if length, _ := strconv.ParseInt(r.URL.Query().Get("length"), 10, 64); length > 0 {
		body, err = bucket.GetRange(r.Context(), name, offset, length)
	} else {
		body, err = bucket.Get(r.Context(), name)
	}
	if err != nil {
		return err
	}
	defer body.Close()
	if _, err := io.Copy(w, body); err != nil {
		panic(http.ErrAbortHandler) // a part must not look like a damaged whole
	}
	return nil
}

// relayedRows is an [archive.Bucket] that reads through the servers.
type relayedRows struct{ backend Backend }

func (relayedRows) Put(context.Context, string, io.ReadSeeker) error {
	return orrery.Errorf(orrery.Unavailable, "only servers write to the archive")
}

func (b relayedRows) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	return b.GetRange(ctx, name, 0, 0)
}

// GetRange asks the leader, and then the other servers until one answers.
func (b relayedRows) GetRange(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	var servers []string
	for _, m := range b.backend.Members() {
		if m.Name == b.backend.Leader() {
			servers = append([]string{m.Name}, servers...)
		} else if m.Server && m.Status == api.MemberAlive {
			servers = append(servers, m.Name)
		}
	}
	path := fmt.Sprintf("%s?name=%s&offset=%d&length=%d", archivedRowsPath, url.QueryEscape(name), offset, length)
	failure := orrery.Errorf(orrery.Unavailable, "no server is alive")
	for _, server := range servers {
		response, err := peers(b).get(ctx, server, path, nil)
		if err != nil {
			failure = orrery.Errorf(orrery.Unavailable, "server %s: %v", server, err)
			continue
		} else if response.StatusCode == http.StatusOK {
			return relayedBody{response.Body, server}, nil
		}
		cause, _ := io.ReadAll(io.LimitReader(response.Body, maxWarning)) // a part of it will do
		response.Body.Close()
		failure = orrery.Errorf(orrery.Unavailable, "server %s: %s", server, strings.TrimSpace(string(cause)))
		if response.StatusCode == statusNoObject {
			failure.Code = orrery.NotFound
			break
		}
	}
	return nil, failure
}

// relayedBody marks errors of the connection, so that readers do not take them for damage.
type relayedBody struct {
	io.ReadCloser
	server string
}

func (b relayedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err != nil && err != io.EOF {
		err = orrery.Errorf(orrery.Unavailable, "server %s: %v", b.server, err)
	}
	return n, err
}

func (b relayedRows) List(ctx context.Context, folder string) (listed []archive.Object, _ error) {
	body, err := b.Get(ctx, folder)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	if err := json.NewDecoder(io.LimitReader(body, maxRelayedListing)).Decode(&listed); err != nil {
		return nil, orrery.Errorf(orrery.Unavailable, "list %s: %v", folder, err)
	}
	return listed, nil
}
