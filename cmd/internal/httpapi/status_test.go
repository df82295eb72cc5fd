package httpapi_test

import (
	"context"
	"crypto/x509"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/status"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Each problem is one sentence, on any member.
func TestStatusListsProblems(t *testing.T) {
	w := newWorld(t)
	w.a.lags = map[string]uint64{"near": 10, "far": 7000, "silent": status.Silent, "gone": status.Silent}
	w.a.ask("POST", "/v1/jobs", jobJSON("bad", "false")).want(201, "")
	w.a.ask("POST", "/v1/jobs", jobJSON("asleep", "false")).want(201, "")
	w.a.ask("POST", "/v1/jobs", jobJSON("soon", "true", `"schedule":"@every 1h"`)).want(201, "")
	for _, name := range []string{"bad", "asleep"} {
		w.a.ask("POST", "/v1/jobs/"+name+"?wait=30s", "").want(200, "")
	}
	w.a.ask("POST", "/v1/jobs/asleep/disable", "").want(200, "")
	eventually(t, "the state is raised", func() bool {
		return w.a.ask("DELETE", "/v1/jobs/soon/executions", "").status == 200
	})
	w.a.ask("POST", "/v1/schedule/pause", "").want(200, "")
	for _, m := range []*member{w.a, w.b} {
		s := as[api.Status](m.ask("GET", "/v1/status", "").want(200, `"well":false`))
		problems := strings.Join(s.Problems, "\n")
		for _, part := range []string{
			"server gone does not answer",
			"server far is 7000 log entries behind",
			"server silent is not accepting log entries from the leader",
			"the schedule is paused: run orrery resume to continue",
			"job bad failed",
			"exit code 1",
		} {
			if !strings.Contains(problems, part) {
				t.Errorf("%s does not say %q:\n%s", m.name, part, problems)
			}
		}
		if len(s.Problems) != 5 || s.Member != "a" || s.Leader != "a" ||
			s.Members != 3 || s.Servers != 2 || s.Jobs != 3 || !s.SchedulePaused {
			t.Errorf("%s: %+v", m.name, s)
		}
		if !slices.ContainsFunc(s.Next, func(n api.UpcomingStart) bool { return n.Job == "soon" }) ||
			s.FailedJobs[0].Execution == "" {
			t.Errorf("%s: next %v, failed %v", m.name, s.Next, s.FailedJobs)
		}
	}
}

// A skewed clock is reported by its member and in the status, whichever member leads.
func TestSkewedClocksAreReported(t *testing.T) {
	w := newWorld(t)
	problems := func() string {
		return strings.Join(as[api.Status](w.a.ask("GET", "/v1/status", "").want(200, "")).Problems, "\n")
	}
	for _, c := range []struct {
		a, b time.Duration
		want []string // of two that respond
	}{
		{time.Second, -2 * time.Second, nil},
		{
			0,
			-2 * time.Hour,
			[]string{
				"the clock of b is 2h0m0s behind: synchronize it",
				"1 of 2 clocks are wrong, so no majority confirms the cluster time",
			},
		},
		{61 * time.Second, 0, []string{"the clock of a is 1m1s ahead: synchronize it"}},
	} {
		w.a.clock = c.a
		w.b.clock = c.b
		got := problems()
		if strings.Contains(got, "clock") != (c.want != nil) {
			t.Errorf("with clocks that are off by %v and %v: %s", c.a, c.b, got)
		}
		for _, part := range c.want {
			if !strings.Contains(got, part) {
				t.Errorf("it does not say %q: %s", part, got)
			}
		}
	}
	for _, path := range []string{"/health", "/health/live"} {
		w.a.ask("GET", path, "").want(200, `"clock_ahead":"1m1s"`)
		if said := w.b.ask("GET", path, "").body; strings.Contains(said, "clock") {
			t.Errorf("a clock that is right is shown: %s", said)
		}
	}
}

// elsewhere is a backend with made-up members.
type elsewhere struct {
	*member
	leader  string
	members []api.Member
}

func (e elsewhere) Leader() string        { return e.leader }
func (e elsewhere) Members() []api.Member { return slices.Clone(e.members) }

// RoundTripper lets b respond for b2, too.
func (e elsewhere) RoundTripper(name string) http.RoundTripper {
	return e.member.RoundTripper(strings.TrimSuffix(name, "2"))
}

func (e elsewhere) Standing() gateway.Standing {
	return gateway.Standing{Leader: e.leader, CaughtUp: true, Waits: "its secret is another one"}
}

// Ask treats jobs that never ran as unplaced, since no time passes here in which they could become so.
func (e elsewhere) Ask(ctx context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
	response, err := e.member.Ask(ctx, r)
	if err == nil && r.GetAttention() != nil {
		idle, _ := e.member.Ask(ctx, &orrerypb.Request{
			Body: &orrerypb.Request_ListJobs{ListJobs: &orrerypb.ListJobsRequest{Status: "untriggered"}},
		})
		response = proto.CloneOf(response)
		for _, v := range idle.GetJobs() {
			concern := store.ConcernOf(v.GetState(), "unplaced", time.Now().Add(-time.Second))
			concern.SinceNs = concern.AtNs
			response.Concerns = append(response.Concerns, concern)
		}
	}
	return response, err
}

func (e elsewhere) get(path string) reply {
	r := httptest.NewRecorder()
	httpapi.New(e, httpapi.Options{}).ServeHTTP(r, httptest.NewRequest("GET", "http://127.0.0.1"+path, nil))
	return reply{t: e.t, status: r.Code, body: r.Body.String()}
}

func (e elsewhere) status() api.Status { return as[api.Status](e.get("/v1/status")) }

// Gossip considers all members alive, but c does not respond.
func TestStatusOfMembers(t *testing.T) {
	w := newWorld(t)
	server := func(name string) api.Member { return api.Member{Name: name, Status: api.MemberAlive, Server: true} }
	a := server("a")
	b := server("b")
	c := server("c")
	left := server("d")
	left.Status = api.MemberLeft
	drains := b
	drains.Draining = true
	leaves := server("b2")
	leaves.Draining = true
	foreign := server("f")
	foreign.Foreign = true
	for name, test := range map[string]struct {
		leader  string
		members []api.Member
		noSpare bool
		want    []string
		lags    map[string]uint64 // of the voters, as the leader knows them; nil: a is not the leader
	}{
		"well":                  {"a", []api.Member{a, b, server("b2")}, false, nil, nil},
		"one of three has left": {"a", []api.Member{a, b, left}, true, nil, nil},
		"one has just crashed":  {"a", []api.Member{a, b, c}, true, []string{"server c does not answer"}, nil},
		"the leader has": {
			"c",
			[]api.Member{a, b, c},
			true,
			[]string{"server c was the leader and does not answer: no job starts until a new leader is elected"},
			nil,
		},
		"one of another cluster": {
			"a",
			[]api.Member{a, b, server("b2"), foreign},
			false,
			[]string{"server f belongs to another cluster: to make it join this one, start it with an empty data-dir" +
				", and keep the old data-dir, which contains the other cluster's jobs"},
			nil,
		},
		"a drain that is forgotten": {
			"a",
			[]api.Member{a, drains},
			true,
			[]string{"server b is drained and gets no new work: to undo, run orrery member drain --undo b"},
			nil,
		},
		"one that leaves": {
			"a",
			[]api.Member{a, leaves},
			true,
			[]string{
				"server b2 will leave the cluster when its jobs have ended: to keep it, run orrery member join on it",
			},
			nil,
		},
		"not let in": {
			"", []api.Member{a}, false, []string{"a knows no leader: its secret is another one"}, nil,
		},
		"well, says the leader": {
			"a", []api.Member{a, b, server("b2")}, false, nil, map[string]uint64{"b": 0, "b2": 1},
		},
		"one does not vote yet": {
			"a",
			[]api.Member{a, b, server("b2")},
			true,
			[]string{"server b2 is not a voter: it becomes one when it has caught up"},
			map[string]uint64{"b": 0},
		},
		"one is behind": {
			"a",
			[]api.Member{a, b, server("b2")},
			false,
			[]string{"server b2 is 5000 log entries behind"},
			map[string]uint64{"b": 0, "b2": 5000},
		},
		"one is a little behind": {
			"a", []api.Member{a, b, server("b2")}, false, nil, map[string]uint64{"b": 0, "b2": 4999},
		},
		"one does not hear it": {
			"a",
			[]api.Member{a, b, server("b2")},
			true,
			[]string{"server b2 is not accepting log entries from the leader"},
			map[string]uint64{"b": 0, "b2": status.Silent},
		},
	} {
		w.a.lags = test.lags
		s := elsewhere{w.a, test.leader, test.members}.status()
		if (!slices.Equal(s.Problems, test.want) && len(s.Problems)+len(test.want) > 0) ||
			s.NoSpare != test.noSpare || s.Well != (len(test.want) == 0) {
			t.Errorf("%s: %q, no spare: %t; want %q, %t", name, s.Problems, s.NoSpare, test.want, test.noSpare)
		}
	}
}

// answering is a backend to which all other members respond with this health.
type answering struct {
	elsewhere
	status int
	text   string
}

func (a answering) RoundTripper(string) http.RoundTripper {
	return roundTripper(func(*http.Request) (*http.Response, error) {
		w := httptest.NewRecorder()
		w.WriteHeader(a.status)
		w.WriteString(a.text)
		return w.Result(), nil
	})
}

func TestAFullTemporaryDirectoryThreatensNoQuorum(t *testing.T) {
	w := newWorld(t)
	servers := []api.Member{{Name: "a", Status: api.MemberAlive, Server: true}, {Name: "b", Status: api.MemberAlive, Server: true}}
	says := answering{
		elsewhere: elsewhere{w.a, "a", servers},
		status:    200,
		text:      `{"status":"unhealthy","trouble":"disk","temp_only":true,"reason":"b cannot write to its disk: its temporary directory is full"}`,
	}
	r := httptest.NewRecorder()
	httpapi.New(says, httpapi.Options{}).ServeHTTP(r, httptest.NewRequest("GET", "http://127.0.0.1/v1/status", nil))
	if body := r.Body.String(); !strings.Contains(body, "temporary directory is full") || strings.Contains(body, "will stop") {
		t.Errorf("the status is %s", body)
	}
}

// Each server that cannot write is named, and does not count towards the quorum.
func TestStatusOfServersThatCannotWrite(t *testing.T) {
	w := newWorld(t)
	server := func(name string) api.Member { return api.Member{Name: name, Status: api.MemberAlive, Server: true} }
	says := answering{
		status: 200,
		text:   `{"status":"healthy","trouble":"disk","reason":"b cannot write to its disk: no space left on device"}`,
	}
	for _, tt := range []struct {
		members []api.Member
		want    []string
	}{
		{
			[]api.Member{server("a"), server("b")},
			[]string{
				"some servers cannot write to their disks, and scheduling will stop when their raft logs are full: free some disk space",
				"server b cannot write to its disk: no space left on device",
			},
		},
		{
			[]api.Member{server("a"), {Name: "b", Status: api.MemberAlive}},
			[]string{"member b cannot write to its disk: no space left on device"},
		},
	} {
		says.elsewhere = elsewhere{w.a, "a", tt.members}
		r := httptest.NewRecorder()
		httpapi.New(says, httpapi.Options{}).ServeHTTP(r, httptest.NewRequest("GET", "http://127.0.0.1/v1/status", nil))
		s := as[api.Status](reply{t: t, status: r.Code, body: r.Body.String()})
		if !slices.Equal(s.Problems, tt.want) || !s.NoSpare || s.Well {
			t.Errorf("%q, no spare: %t; want %q", s.Problems, s.NoSpare, tt.want)
		}
	}
}

// refusing is a backend that finds the certificates of all other members expired.
type refusing struct{ elsewhere }

func (refusing) RoundTripper(string) http.RoundTripper {
	return roundTripper(func(*http.Request) (*http.Response, error) {
		return nil, fmt.Errorf("connect: %w", x509.CertificateInvalidError{Reason: x509.Expired})
	})
}

// The status reports the certificate, not a missing leader.
func TestStatusOfAMemberWhoseCertificateHasExpired(t *testing.T) {
	w := newWorld(t)
	server := func(name string) api.Member { return api.Member{Name: name, Status: api.MemberAlive, Server: true} }
	r := httptest.NewRecorder()
	httpapi.New(refusing{elsewhere{w.a, "a", []api.Member{server("a"), server("b")}}}, httpapi.Options{}).
		ServeHTTP(r, httptest.NewRequest("GET", "http://127.0.0.1/v1/status", nil))
	want := []string{"server b needs a new certificate: the current one has expired, so other members reject it"}
	if s := as[api.Status](reply{t: t, status: r.Code, body: r.Body.String()}); !slices.Equal(s.Problems, want) {
		t.Errorf("%q, want %q", s.Problems, want)
	}
}

// The member falls back to its own status, and reports a problem.
func TestStatusWhenTheLeaderDoesNotRespond(t *testing.T) {
	w := newWorld(t)
	server := func(name string) api.Member { return api.Member{Name: name, Status: api.MemberAlive, Server: true} }
	for text, c := range map[string]answering{
		"leader c did not report its status to a: it answered 500 Internal Server Error": {status: 500},
		"leader c did not report its status to a: invalid character 'x' looking for beginning of value": {
			status: 200,
			text:   "x",
		},
	} {
		c.elsewhere = elsewhere{w.a, "c", []api.Member{server("a"), server("c")}}
		r := httptest.NewRecorder()
		httpapi.New(c, httpapi.Options{}).ServeHTTP(r, httptest.NewRequest("GET", "http://127.0.0.1/v1/status", nil))
		s := as[api.Status](reply{t: t, status: r.Code, body: r.Body.String()})
		if got := strings.Join(s.Problems, ""); got != text || s.Member != "a" || s.Well {
			t.Errorf("it says %+v, want %q", s, text)
		}
	}
}

// The status names what is missing, however recent the waiting execution is.
func TestStatusOfJobsThatFindNoMember(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("render", "true", `"tags":{"gpu":"yes"}`)).want(201, "")
	alone := []api.Member{{Name: "a", Status: api.MemberAlive, Server: true, Tags: map[string]string{"dc": "dc1"}}}
	s := elsewhere{w.a, "a", alone}.status()
	why := "no member has gpu=yes; a has no gpu"
	want := []string{
		"job render did not run at its last due time: " + why +
			"; start a member that can run it, or edit the job: orrery job export render",
	}
	if !slices.Equal(s.Problems, want) || !slices.Equal(s.Unplaced, []api.UnplacedJob{{Job: "render", Why: why}}) {
		t.Errorf("%q, want %q; unplaced are %+v", s.Problems, want, s.Unplaced)
	}
}

// Long lists are truncated, with a count of the rest.
func TestStatusTruncatesLists(t *testing.T) {
	w := newWorld(t)
	for i := range 7 {
		w.a.ask("POST", "/v1/jobs", jobJSON(fmt.Sprintf("render-%02d", i), "true")).want(201, "")
		name := fmt.Sprintf("bad-%02d", i)
		w.a.ask("POST", "/v1/jobs", jobJSON(name, "false")).want(201, "")
		w.a.ask("POST", "/v1/jobs/"+name+"?wait=30s", "").want(200, "")
	}
	w.a.ask("POST", "/v1/pause", "").want(200, "")
	free := []api.Member{{Name: "a", Status: api.MemberAlive, Server: true, Executors: []string{"shell"}}}
	s := elsewhere{w.a, "a", free}.status()
	problems := strings.Join(s.Problems, "\n")
	for part, times := range map[string]int{
		"creating and changing jobs is paused: run orrery resume --writes to continue": 1,
		"exit code 1": 5,
		"2 more jobs failed: see orrery job list --status attention":                  1,
		"ago: all members were unavailable or full at the time; one is available now": 5,
		"2 more jobs missed a run: see orrery job list --status attention":            1,
	} {
		if n := strings.Count(problems, part); n != times {
			t.Errorf("%d times %q, want %d:\n%s", n, part, times, problems)
		}
	}
	if !s.WritesPaused || s.AllFailed != 7 || s.AllUnplaced != 7 || len(s.FailedJobs) != 5 || len(s.Unplaced) != 5 {
		t.Errorf("%+v", s)
	}
}

// The reason is found even if newer executions are open.
func TestStatusKnowsWhyAJobFailed(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("r", "false")).want(201, "")
	w.a.ask("POST", "/v1/jobs/r/run?wait=30s", "").want(200, "")
	w.a.ask("POST", "/v1/jobs", jobJSON("r", "hang")).want(201, "")
	for range 7 {
		w.a.ask("POST", "/v1/jobs/r/run", "").want(200, "")
	}
	s := as[api.Status](w.b.ask("GET", "/v1/status", "").want(200, ""))
	if len(s.FailedJobs) != 1 || s.FailedJobs[0].Why != "exit code 1" || s.FailedJobs[0].Execution != "1" {
		t.Errorf("failed are %+v", s.FailedJobs)
	}
}
