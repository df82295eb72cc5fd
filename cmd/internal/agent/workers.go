package agent

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httputil"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/link"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
)

// workersPath is served to other members, since only servers have links. It lists the remote workers, and
// workersPath/NAME/PATH is PATH on one of them.
const workersPath = "/remote-workers"

// remoteMembers returns the remote workers in no order. The result must not be modified.
func (m *clusterMember) remoteMembers() (members []api.Member) {
	if m.workers.hub == nil {
		return m.workers.list.get(m.fetchWorkers)
	}
	for _, w := range m.workers.hub.Workers() {
		members = append(members, remoteMemberOf(w))
	}
	return members
}

// isWorker reports whether a remote worker has a name. Status asks that of each, so a server first tries its links.
func (m *clusterMember) isWorker(name string) bool {
	return m.linkTo(name) != nil ||
		slices.ContainsFunc(m.remoteMembers(), func(w api.Member) bool { return w.Name == name })
}

func remoteMemberOf(w link.Info) api.Member {
	r, p := w.Record, w.Profile
	m := api.Member{
		Name: r.GetName(), ID: r.GetName(), Incarnation: w.Incarnation, Tags: wire.ToRemote(r).WithTags(p.Tags),
		Executors: p.Executors, Slots: p.Slots, Version: p.Version, Draining: r.GetDrained() || (p.Draining && w.Up),
		Remote: api.FromWorker(r, w.Up, time.Now()),
	}
	m.SetStatus(placement.MemberFailed)
	if w.Up {
		m.SetStatus(placement.MemberAlive)
	}
	return m
}

// withWorkers returns the holder of each name among the members of the gossip and the remote workers, by name.
func withWorkers(members, workers []api.Member) []api.Member {
	claim := func(m api.Member) placement.Claim {
		return placement.ClaimOf(m.Remote != nil, m.Status == api.MemberLeft)
	}
	all := append(members, workers...)
	slices.SortFunc(all, func(a, b api.Member) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(claim(b), claim(a)))
	})
	return slices.CompactFunc(all, func(a, b api.Member) bool { return a.Name == b.Name })
}

const (
	listFreshFor = 500 * time.Millisecond // one request of the API reads the list several times
	listPatience = 500 * time.Millisecond // after which a reader takes the old list
	listTimeout  = 5 * time.Second
)

// workerList is a copy of a server's list of remote workers. It is fetched on demand, so idle members cost nothing.
type workerList struct {
	mu       sync.Mutex
	members  []api.Member
	at       time.Time       // when the last fetch ended
	fetching context.Context // ends when readers should stop waiting; nil: no fetch is under way
}

// get returns the list, or the last one while no server answers.
func (l *workerList) get(fetch func() ([]api.Member, error)) []api.Member {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.fetching == nil && time.Since(l.at) > listFreshFor {
		ctx, done := context.WithTimeout(context.Background(), listPatience)
		l.fetching = ctx
		go func() {
			defer done()
			members, err := fetch()
			l.mu.Lock()
			defer l.mu.Unlock()
			l.at = time.Now()
			l.fetching = nil
			if err == nil {
				l.members = members
			}
		}()
	}
	if fetching := l.fetching; fetching != nil {
		l.mu.Unlock()
		<-fetching.Done()
		l.mu.Lock()
	}
	return l.members
}

func (m *clusterMember) fetchWorkers() (members []api.Member, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), listTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://member"+workersPath, nil)
	if err != nil {
		return nil, err
	}
	response, err := m.askServer(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	err = json.NewDecoder(response.Body).Decode(&members)
	return members, err
}

// askServer sends a request to the best server.
func (m *clusterMember) askServer(r *http.Request) (*http.Response, error) {
	server := m.bestServer()
	if server == "" {
		return nil, errors.New("no server is alive")
	}
	return m.transport.RoundTripper(server).RoundTrip(r)
}

// linkTo returns this server's link to a worker, or nil if it has none.
func (m *clusterMember) linkTo(name string) http.RoundTripper {
	if m.workers.hub == nil {
		return nil
	}
	if to, admission := m.workers.hub.RoundTripper(name); to != nil {
		return httpapi.WorkerScreen{Link: to, Admission: admission}
	}
	return nil
}

// toWorker sends requests to a remote worker: over this server's link, or else over that of another.
type toWorker struct {
	m    *clusterMember
	name string
}

func (t toWorker) RoundTrip(r *http.Request) (*http.Response, error) {
	if own := t.m.linkTo(t.name); own != nil {
		return own.RoundTrip(r)
	}
	errNoLink := fmt.Errorf("%s is not connected", t.name)
	if t.m.leader.get() == t.m.name {
		return nil, errNoLink
	}
	r = r.Clone(r.Context())
	r.URL.Path = workersPath + "/" + t.name + r.URL.Path
	r.URL.RawPath = ""
	response, err := t.m.askServer(r)
	if err == nil && response.StatusCode == http.StatusBadGateway { // the screen lets no worker answer that
		_ = response.Body.Close()
		return nil, errNoLink
	}
	return response, err
}

// serveWorkers answers another member's request for workersPath, or below it.
func (m *clusterMember) serveWorkers(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == workersPath {
		_ = json.NewEncoder(w).Encode(m.remoteMembers()) // fails only if the other member disconnected
		return
	}
	name, path, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, workersPath+"/"), "/")
	to := m.linkTo(name)
	if to == nil {
		w.WriteHeader(http.StatusBadGateway)
		return
	}
	proxy := httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Path = "/" + path
			r.Out.URL.RawPath = ""
		},
		Transport: to, ErrorLog: slog.NewLogLogger(m.logger("link").Handler(), slog.LevelDebug),
	}
	proxy.ServeHTTP(w, r)
}
