package status_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/memserver"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/status"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/withheld"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// cluster is a server in memory and in virtual time, which starts at midnight. The test decides what its list of
// members says. Attempts run on a, so a job with the tag role=db finds no member even while db1 is listed as alive.
type cluster struct {
	memserver.SoleLeader
	t        *testing.T
	server   *memserver.Server
	status   map[string]int // of the members; absent: gossip has forgotten it
	broken   map[string]string
	failing  []gateway.Undelivered
	givenUp  []string
	memory   *api.MemoryUse // of a
	listing  time.Duration
	elected  time.Time
	reporter *status.Reporter

	beforeAsk func(*orrerypb.Request) // may be nil
}

func inCluster(t *testing.T, test func(*cluster)) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // the goroutine of the closed state ends at its next tick
		state, err := store.Open()
		if err != nil {
			t.Fatal(err)
		}
		c := &cluster{t: t, server: memserver.Start(t, state, nil), listing: 24 * time.Hour}
		c.status = map[string]int{"a": api.MemberAlive, "db1": api.MemberAlive}
		c.failOver()
		test(c)
	})
}

// failOver replaces the reporter with one that has seen nothing.
func (c *cluster) failOver() {
	c.reporter = status.New(c, healthyPeers{}, withheld.New("a", nil, nil))
	c.elected = time.Now()
}

type healthyPeers struct{ status.Peers }

func (healthyPeers) Liveness(context.Context, string) (api.Health, error) { return api.Health{}, nil }

func (healthyPeers) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader("{}"))}, nil
}

func (c *cluster) RoundTripper(string) http.RoundTripper { return healthyPeers{} }
func (c *cluster) Self() gateway.Self                    { return gateway.Self{Name: "a", Server: true} }
func (c *cluster) ListsFailedFor() time.Duration         { return c.listing }

func (c *cluster) Ask(ctx context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
	if c.beforeAsk != nil {
		c.beforeAsk(r)
	}
	return c.server.Host.AskInOrder(ctx, r, func() { gateway.Sent(ctx) })
}

func (c *cluster) Standing() gateway.Standing {
	reports := map[string]actors.MemberReported{"a": {WatchProblems: c.broken}}
	undelivered := func() []gateway.Undelivered { return slices.Clone(c.failing) }
	return gateway.Standing{
		Leader: "a", Since: c.elected, CaughtUp: true, Reports: reports, Undelivered: undelivered, Memory: c.memory,
	}
}

func (c *cluster) Members() (all []api.Member) {
	for _, m := range []api.Member{{Name: "a", Server: true}, {Name: "db1", Tags: map[string]string{"role": "db"}}} {
		m.Status = c.status[m.Name]
		if m.Status != 0 {
			all = append(all, m)
		}
	}
	return all
}

func (c *cluster) client() *gateway.Client {
	return gateway.New(c, gateway.Options{}).AsMember(c.t.Context())
}

// adminSecret is the token of all requests. Without one, no scope can be defined.
const adminSecret = "0123456789abcdef0123456789abcdef"

func (c *cluster) ask(method, path, body string) {
	c.t.Helper()
	w := httptest.NewRecorder()
	request := httptest.NewRequest(method, "http://127.0.0.1/v1/"+path, strings.NewReader(body))
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Authorization", "Bearer "+adminSecret)
	admin, err := auth.ParseToken(auth.TokenLine("boss", "admin", adminSecret))
	if err != nil {
		c.t.Fatal(err)
	}
	httpapi.New(c, httpapi.Options{Tokens: []auth.Token{admin}}).ServeHTTP(w, request)
	if w.Code >= 300 {
		c.t.Fatalf("%s %s: %d %s", method, path, w.Code, w.Body)
	}
	synctest.Wait()
}

// put creates a job for each name, with more fields.
func (c *cluster) put(names, command, more string) {
	c.t.Helper()
	for name := range strings.FieldsSeq(names) {
		c.ask("POST", "jobs", fmt.Sprintf(`{"name":%q,"executor":"shell","executor_config":{"command":%q},%s}`,
			name, command, more))
	}
}

// lose runs jobs that hang, and ends their attempts as a shutdown of their member does.
func (c *cluster) lose(names string) {
	c.end(names, execution.Result{ExitCode: 143, Reason: execution.ReasonShutdown})
}

// end runs jobs that hang, and ends their attempts with a result.
func (c *cluster) end(names string, result execution.Result) {
	for name := range strings.FieldsSeq(names) {
		c.ask("POST", "jobs/"+name+"/run", "")
	}
	time.Sleep(time.Second)
	for _, run := range c.server.Machine.Running() {
		c.server.Machine.Finish(run.GetAttempt().GetExecution(), result)
	}
	time.Sleep(time.Second)
}

// shows runs a check of the monitor, and compares the entries of the status with a text such as "member:a(x y) z". It
// also demands that the status counts them, and has a sentence for each.
func (c *cluster) shows(want string) api.Status {
	c.t.Helper()
	if err := c.reporter.CheckOnce(c.client()); err != nil {
		c.t.Fatal(err)
	}
	s := c.reporter.Status(c.client())
	jobsUnder := func(id string) (jobs []string) {
		for _, a := range s.Attention {
			if a.Under == id {
				jobs = append(jobs, a.Job)
			}
		}
		slices.Sort(jobs)
		return jobs
	}
	var entries []string
	for _, f := range s.Findings {
		if f.Acknowledged == nil {
			entries = append(entries, strings.TrimSuffix(f.ID+"("+strings.Join(jobsUnder(f.ID), " ")+")", "()"))
		}
	}
	entries = append(entries, jobsUnder("")...)
	lines := len(s.Problems) - len(slices.DeleteFunc(slices.Clone(s.ProblemsUnder), func(id string) bool { return id == "" }))
	if got := strings.Join(entries, " "); got != want || s.AllEntries != len(entries) || lines != len(entries) {
		c.t.Fatalf("%q, counted as %d; want %q:\n%s", got, s.AllEntries, want, strings.Join(s.Problems, "\n"))
	}
	return s
}

const (
	manual = `"schedule":"@manually"`
	onDB   = `"schedule":"0 5 0 * * *","misfire":"skip","tags":{"role":"db"}`
)

func TestARebootIsOneEntryUntilItsJobsAreRepaired(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.put("dump vacuum", "true", onDB)
		c.put("train", "true", `"schedule":"0 5 0 * * *","misfire":"skip","tags":{"gpu":"yes"}`)
		c.status["db1"] = api.MemberFailed
		began := c.shows("member:db1(dump vacuum) train").Findings[0].Since
		time.Sleep(10 * time.Minute)
		c.shows("member:db1(dump vacuum) train")

		c.status["db1"] = api.MemberAlive
		c.shows("member:db1(dump vacuum) train")
		time.Sleep(10 * time.Minute)
		c.failOver()
		s := c.shows("member:db1(dump vacuum) train")
		if f := s.Findings[0]; !f.Since.Equal(began) || f.Jobs != 2 || !strings.Contains(f.Text, "is back") {
			t.Errorf("after its return: %+v", f)
		}
		if s.AllAttention != 3 || s.AllProblems != 4 || len(s.OtherProblems) != 1 {
			t.Errorf("the released counts: %+v", s)
		}
		if own, _ := c.reporter.Attention(c.client(), "dump"); len(own) != 1 || own[0].Under != "member:db1" {
			t.Errorf("the entries of one job: %+v", own)
		}
		c.ask("POST", "jobs/dump/dismiss", "{}")
		c.shows("train vacuum")
	})
}

func TestAMemberThatWasPresentIsNoCauseOfAMiss(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.put("dump vacuum", "true", onDB)
		time.Sleep(20 * time.Minute)
		c.shows("dump vacuum")
	})
}

func TestAMemberIsNoCauseOfAnEviction(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.put("p q x y", "hang", manual)
		c.end("p q", execution.Result{Reason: execution.ReasonRestarted, Output: []byte("its pod was evicted\n")})
		c.end("x y", execution.Result{Reason: execution.ReasonRestarted, Output: []byte("killed: the supervisor of its member ended\n")})
		c.shows("member:a(x y) p q")
	})
}

func TestAcknowledgingAMemberCoversWhatItHasLost(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.put("x y", "hang", manual)
		c.put("after", "true", `"needs":[{"job":"x"}]`)
		c.put("bad", "false", manual)
		c.ask("POST", "jobs/bad/run", "")
		c.lose("x")
		c.shows("bad x")
		c.lose("y")
		if f := c.shows("member:a(x y) bad").Findings[0]; f.Jobs != 3 {
			t.Errorf("with the stranded job: %+v", f)
		}
		c.ask("PUT", "problems/member:a/acknowledgement", "{}")
		if s := c.shows("bad"); s.AllAttention != 1 || s.AllAcknowledged != 3 {
			t.Errorf("acknowledged: %+v", s)
		}
		c.ask("DELETE", "problems/member:a/acknowledgement", "")
		c.shows("member:a(x y) bad")
		c.ask("PUT", "jobs/x/acknowledgement", "{}")
		c.shows("bad y")
	})
}

func TestAnotherAbsenceEndsAnAcknowledgement(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.put("dump vacuum", "true", onDB)
		c.status["db1"] = api.MemberFailed
		c.shows("member:db1(dump vacuum)")
		c.ask("PUT", "problems/member:db1/acknowledgement", "{}")
		time.Sleep(10 * time.Minute)
		c.status["db1"] = api.MemberAlive
		c.shows("")
		c.status["db1"] = api.MemberFailed
		c.shows("member:db1(dump vacuum)")
	})
}

func TestTheMissesOfAnOutageAreOneEntry(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.put("x", "true", `"schedule":"0 5 0 * * *","misfire":"skip"`)
		c.put("y", "true", `"schedule":"0 5 0 * * *","start_deadline":"1m"`)
		c.ask("POST", "schedule/pause", "")
		time.Sleep(10 * time.Minute)
		c.ask("POST", "schedule/resume", "")
		time.Sleep(time.Minute)
		c.shows("outage(x y)")
		c.ask("POST", "jobs/x/run", "")
		c.shows("y")
	})
}

func TestJobsBeyondTheListAreStillBelowTheirCause(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.put("a b c d e f g h i j k l", "true", onDB)
		c.status["db1"] = api.MemberFailed
		s := c.reporter.Status(c.client())
		if s.AllEntries != 1 || s.Findings[0].Jobs != 12 || !slices.Contains(s.Problems, "and 2 more: see orrery job attention") {
			t.Errorf("%+v", s)
		}
	})
}

func TestADeadWorkerIsAProblemUntilItIsBackOrDeleted(t *testing.T) {
	for name, end := range map[string]func(*cluster){
		"back": func(c *cluster) { c.status["db1"] = api.MemberAlive },
		"deleted": func(c *cluster) {
			if err := c.client().Note(store.ActionRemoveMember, "db1", ""); err != nil {
				t.Error(err)
			}
		},
		"members come and go": func(c *cluster) { c.listing = time.Minute },
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(c *cluster) {
				c.put("dump", "true", onDB)
				c.status["db1"] = api.MemberFailed
				began := c.shows("member:db1(dump)").Findings[0].Since
				time.Sleep(2 * time.Minute)
				delete(c.status, "db1")
				c.failOver()
				if f := c.shows("member:db1(dump)").Findings[0]; !f.Since.Equal(began) {
					c.t.Errorf("since %v, want %v", f.Since, began)
				}
				c.ask("DELETE", "jobs/dump", "")
				c.shows("member:db1")
				end(c)
				c.shows("")
				if known, err := c.client().KnownProblems(); len(known) > 0 || err != nil {
					c.t.Errorf("the state keeps %v, %v", known, err)
				}
			})
		})
	}
}

func TestANewLeaderKnowsBrokenTriggers(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.put("broken fixed", "true", `"triggers":[{"file":"/in/*.csv"}],"params":{"path":{}}`)
		c.broken = map[string]string{"broken": "no such folder", "fixed": "no such folder"}
		before := c.shows("broken fixed").Attention[0]
		time.Sleep(5 * time.Minute)
		c.broken = nil
		c.failOver()
		if a := c.shows("broken fixed").Attention[0]; a.Cause != before.Cause || !a.Since.Equal(before.Since) {
			t.Errorf("%+v, want %+v", a, before)
		}
		c.broken = map[string]string{"broken": "no such folder"}
		time.Sleep(5 * time.Minute)
		if a := c.shows("broken").Attention[0]; !a.Since.Equal(before.Since) {
			t.Errorf("since %v, want %v", a.Since, before.Since)
		}
	})
}
