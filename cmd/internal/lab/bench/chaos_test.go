//go:build linux

package bench

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// TestChaosHealsWhenItIsInterrupted_long interrupts a run while a command has stopped one of the real servers.
// Afterwards all servers are back and the jobs are gone.
func TestChaosHealsWhenItIsInterrupted_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	programs, err := live.Build{}.Make(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	c, err := live.New(live.Options{Programs: programs, Servers: 3, Direct: true})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	if _, err := c.Ready(ctx); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for _, m := range c.Members() {
		if err := os.WriteFile(filepath.Join(dir, m.Name), fmt.Appendln(nil, m.PID()), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	breaker, err := Commands(map[string]string{
		Pause: "cd " + dir + " && kill -STOP $(cat {{.Member}}) && touch stopped",
	},
		"cd "+dir+" && kill -CONT $(cat {{.Member}}) && touch {{.Fault}}-healed")
	if err != nil {
		t.Fatal(err)
	}
	interrupted, interrupt := context.WithCancel(ctx)
	defer interrupt()
	go func() {
		_ = poll(ctx, func(context.Context) error { _, err := os.Stat(filepath.Join(dir, "stopped")); return err })
		interrupt()
	}()
	b := New(Options{Addr: c.Member("m1").URL(), Clients: 4, Say: t.Logf})
	plan := ""
	var r Result
	err = poll(ctx, func(context.Context) error { // retry, because a busy machine may hold an election at any time
		r, err = b.Chaos(interrupted, Chaos{
			Breaker: breaker,
			Members: []string{"m2", "m3"},
			For:     2 * time.Hour,
			Every:   time.Second,
			Down:    time.Hour,
			Rate:    5,
			Agree:   func(text string) error { plan = text; return nil },
		})
		if plan != "" && err != nil {
			return live.Final{Err: err}
		}
		return err
	})
	if err != nil || !slices.Contains(r.Notes, "interrupted") || len(r.Rows) != 3 {
		t.Errorf("Chaos = %+v, %v", r, err)
	}
	if !strings.Contains(plan, "m2, m3") ||
		!strings.Contains(plan, "kill -STOP $(cat m2)") ||
		!strings.Contains(plan, "kill -CONT $(cat m2)") {
		t.Errorf("the plan is %s", plan)
	}
	if _, err := os.Stat(filepath.Join(dir, "pause-healed")); err != nil {
		t.Error(err)
	}
	if _, err := c.Ready(ctx); err != nil {
		t.Error(err)
	}
	var jobs []any
	if err := c.Member("m1").Call(ctx, "GET", "/v1/jobs?consistent=true", nil, &jobs); err != nil || len(jobs) != 0 {
		t.Errorf("%d jobs are left (%v)", len(jobs), err)
	}
}

// dkron fakes the part of Dkron's API that the bench uses. It calls the sink as Dkron does, never catches up, and is
// its own Breaker.
type dkron struct {
	mu     sync.Mutex
	jobs   map[string]string // addresses, by second and name
	broken bool
	healed int
}

func (d *dkron) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	d.mu.Lock()
	defer d.mu.Unlock()
	member := func(n, status int) string {
		return fmt.Sprintf(
			`{"Name":"d%d","Addr":"10.0.0.%d","Port":8946,"Tags":{"server":"true","role":"dkron"},"Status":%d}`,
			n, n, status,
		)
	}
	switch {
	case r.URL.Path == "/v1/leader":
		fmt.Fprint(w, member(1, 1))
	case r.URL.Path == "/v1/members":
		fmt.Fprintf(w, "[%s,%s,%s]", member(1, 1), member(2, 1), member(3, 1))
	case r.Method == "POST":
		var job struct {
			Name, Schedule string
			Tags           map[string]string
			Config         map[string]string `json:"executor_config"`
		}
		if json.NewDecoder(r.Body).Decode(&job) != nil || job.Tags["role"] != "dkron:1" {
			// Without this tag it would run on all members.
			w.WriteHeader(http.StatusBadRequest)
		}
		second, _, _ := strings.Cut(job.Schedule, "/")
		d.jobs[second+" "+job.Name] = job.Config["url"]
	case r.Method == "DELETE":
		for key := range d.jobs {
			if strings.HasSuffix(key, " "+strings.TrimPrefix(r.URL.Path, "/v1/jobs/")) {
				delete(d.jobs, key)
			}
		}
	}
}

func (d *dkron) run(ctx context.Context) {
	for {
		next := time.Now().Truncate(time.Second).Add(time.Second)
		if sleep(ctx, time.Until(next)) != nil {
			return
		}
		d.mu.Lock()
		for key, url := range d.jobs {
			if second, _, _ := strings.Cut(key, " "); !d.broken && second == fmt.Sprint(next.Unix()%period) {
				go http.Get(url)
			}
		}
		d.mu.Unlock()
	}
}

func (d *dkron) Faults() []string                        { return []string{Kill} }
func (d *dkron) How(_, member string) (_, healed string) { return "break " + member, "heal " + member }
func (d *dkron) set(broken bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.broken = broken
}

func (d *dkron) Break(context.Context, string, string) error {
	d.set(true)
	return errors.New("half done")
}
func (d *dkron) Heal(context.Context, string, string) error {
	d.healed++
	if d.healed == 1 {
		return errors.New("not at the first try")
	}
	d.set(false)
	return nil
}

// TestChaosAgainstDkron_long checks that only Dkron's API is used. A fault that fails halfway is still healed, and no
// further fault is injected.
func TestChaosAgainstDkron_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	d := &dkron{jobs: map[string]string{}}
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	go d.run(ctx)
	api := httptest.NewServer(d)
	defer api.Close()
	b := New(Options{Addr: api.URL, Clients: 4, Say: t.Logf})
	r, err := b.Chaos(ctx, Chaos{
		Breaker: d, For: time.Minute, Every: time.Second, Down: 2 * time.Second, Rate: 3, late: time.Second,
		Agree: func(string) error { return nil },
	})
	if err == nil || !strings.Contains(err.Error(), "half done") || d.healed != 2 || d.broken || len(d.jobs) != 0 {
		t.Errorf("Chaos returns %v after %d tries to heal; broken: %t; %d jobs are left",
			err, d.healed, d.broken, len(d.jobs))
	}
	if !strings.HasPrefix(r.Cluster, "Dkron, 3 members, 3 of them servers") || len(r.Rows) != 3 {
		t.Fatalf("found %+v", r)
	}
	all := map[string]float64{}
	for _, f := range r.Rows[2].Figures {
		all[f.Name] = f.Value
	}
	if all["due"] < 3 || all["doubled"] != 0 || all["latest"] <= 0 || all["latest"] > 10_000 {
		t.Errorf("found %v", all)
	}
}

func TestVictims(t *testing.T) {
	with := func(servers int, alive ...string) clusterStatus {
		s := clusterStatus{leader: "s1", servers: servers, alive: map[string]bool{}}
		for _, name := range alive {
			s.alive[name] = name[0] == 's'
		}
		return s
	}
	for name, c := range map[string]struct {
		is    clusterStatus
		only  []string
		want  string // victims
		wrong string // in the error
	}{
		"three servers":              {with(3, "s1", "s2", "s3"), nil, "s1 s2 s3", ""},
		"one alone":                  {with(1, "s1"), nil, "", "three or more"},
		"one that is down already":   {with(3, "s1", "s2", "a1"), nil, "a1", ""},
		"an agent of one server":     {with(1, "s1", "a1"), []string{"a1"}, "a1", ""},
		"the only server, asked for": {with(1, "s1", "a1"), []string{"s1"}, "", "no majority"},
		"somebody else":              {with(3, "s1", "s2", "s3"), []string{"x"}, "", "s1, s2, s3"},
		"a name that runs a command": {with(3, "s1", "s2", "s3", "a;reboot"), nil, "s1 s2 s3", ""},
		"such a name, when asked for": {
			with(3, "s1", "s2", "s3", "a;reboot"), []string{"a;reboot"}, "", "cannot be used in a command",
		},
	} {
		got, err := c.is.victims(c.only)
		if strings.Join(got, " ") != c.want ||
			(err == nil) != (c.wrong == "") ||
			(err != nil && !strings.Contains(err.Error(), c.wrong)) {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
	if with(3, "s1", "s2").check() != nil || with(3, "s1").check() == nil || with(4, "s1", "s2").check() == nil {
		t.Error("a majority is taken for none, or none for one")
	}
}

func TestFaultCommands(t *testing.T) {
	for name, c := range map[string]struct{ kill, heal, want string }{
		"no heal":    {"kill {{.Member}}", "", "heal: missing"},
		"no member":  {"reboot", "start {{.Member}}", "expected {{.Member}}"},
		"a typo":     {"kill {{.Membre}}", "start {{.Member}}", "Membre"},
		"both right": {"kill {{.Member}}", "start {{.Member}}", ""},
	} {
		_, err := Commands(map[string]string{Kill: c.kill}, c.heal)
		if (err == nil) != (c.want == "") || (err != nil && !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}

// TestGuessDueTime checks that a call without a due time, as from Dkron, counts for the latest one.
func TestGuessDueTime(t *testing.T) {
	s := newSink()
	w := newPortableLoad(2, s)
	from := time.Now().Truncate(period * time.Second)
	call := func(job int, at time.Duration) {
		key, ok := w.guess(httptest.NewRequest("GET", "/"+w.job(job), nil), from.Add(at))
		if !ok {
			t.Fatalf("job %d is not known", job)
		}
		s.record(key, from.Add(at), "")
	}
	call(3, 3*time.Second+20*time.Millisecond)
	call(3, 4*time.Second)
	call(13, 9*time.Second)
	call(0, 12*time.Second)
	v := w.evaluate([]span{{from, from.Add(period * time.Second)}})
	if v.due != 2*period || v.missed != 2*period-2 || v.doubled != 1 || v.lateness[1] != 6*time.Second {
		t.Errorf("judged %+v", v)
	}
	if gap := w.gap([]span{{from, from.Add(10 * time.Second)}}); gap != 5980*time.Millisecond {
		t.Errorf("the gap is %v", gap)
	}
	if _, ok := w.guess(httptest.NewRequest("GET", "/favicon.ico", nil), from); ok {
		t.Error("a stranger counts")
	}
}

func TestResultComparedWithEarlierOne(t *testing.T) {
	former := Result{Measurement: "chaos", Cluster: "Dkron", Took: Seconds(time.Minute)}
	former.add("kill", count("lost", 17))
	former.add("cut", count("lost", 4))
	text, err := json.Marshal(former)
	if err != nil {
		t.Fatal(err)
	}
	now := Result{Measurement: "chaos", Former: new(Result)}
	now.add("kill", count("lost", 0))
	if err := json.Unmarshal(text, now.Former); err != nil || now.Former.Took != former.Took {
		t.Fatalf("%v: %+v", err, now.Former)
	}
	var b strings.Builder
	if err := now.WriteText(&b); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"kill     0\n",
		"before    17\n",
		"cut, before     4\n",
		"before: 0001-01-01 00:00:00Z, Dkron",
	} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("it lacks %q:\n%s", want, b.String())
		}
	}
}
