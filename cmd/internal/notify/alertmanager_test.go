package notify

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// alertmanagerServer is a real Alertmanager on loopback, without receivers.
type alertmanagerServer struct {
	t       *testing.T
	program string
	address string
	process *exec.Cmd
}

func newAlertmanager(t *testing.T) *alertmanagerServer {
	program, err := exec.LookPath("prometheus-alertmanager")
	if err != nil {
		longtest.Missing(t, "alertmanager", "apt-get install prometheus-alertmanager")
	}
	a := &alertmanagerServer{t: t, program: program, address: networktest.Address(t)}
	a.start()
	t.Cleanup(a.stop)
	return a
}

// start starts it with an empty state.
func (a *alertmanagerServer) start() {
	a.t.Helper()
	dir := a.t.TempDir()
	config := filepath.Join(dir, "alertmanager.yml")
	err := os.WriteFile(config, []byte("route: {receiver: nobody}\nreceivers: [{name: nobody}]\n"), 0o600)
	if err != nil {
		a.t.Fatal(err)
	}
	a.process = exec.Command(
		a.program,
		"--config.file="+config,
		"--storage.path="+dir,
		"--web.listen-address="+a.address,
		"--cluster.listen-address=",
	)
	if err := a.process.Start(); err != nil {
		a.t.Fatal(err)
	}
	a.until("it listens", func() bool {
		conn, err := net.Dial("tcp", a.address)
		if err == nil {
			conn.Close()
		}
		return err == nil
	})
}

func (a *alertmanagerServer) stop() {
	_ = a.process.Process.Kill()
	_ = a.process.Wait()
}

func (a *alertmanagerServer) until(what string, holds func() bool) {
	a.t.Helper()
	for end := time.Now().Add(timeout); !holds(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			a.t.Fatal("timed out waiting: " + what)
		}
	}
}

// alerts returns those that are active.
func (a *alertmanagerServer) alerts() (all []alert) {
	a.t.Helper()
	response, err := http.Get("http://" + a.address + "/api/v2/alerts")
	if err != nil {
		a.t.Fatal(err)
	}
	defer response.Body.Close()
	if err := json.NewDecoder(response.Body).Decode(&all); err != nil {
		a.t.Fatal(err)
	}
	return all
}

// A real Alertmanager keeps a firing alert across its restart, and accepts the recovery although our
// clock is ahead.
func TestRealAlertmanager_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	server := newAlertmanager(t)
	defer http.DefaultClient.CloseIdleConnections()
	b := &fakeState{jobs: map[string]*troubled{"backup": failing(42)}}
	h := open(t, Hooks{Services: services(t, "alertmanager http://"+server.address), Cluster: "main"}, b.ask)
	h.cfg.Leads = func() bool { return true }

	if done := h.notify(end(7, orrery.OutcomeFailed)); done.Err != "" {
		t.Fatalf("%+v", done)
	}
	server.until("the alert is active", func() bool { return len(server.alerts()) == 1 })
	if a := server.alerts()[0]; a.Labels["cluster"] != "main" || time.Until(*a.EndsAt) > 10*time.Minute {
		t.Errorf("it has %+v", a)
	}

	server.stop()
	server.start()
	if all := server.alerts(); len(all) != 0 {
		t.Fatalf("it still has %+v", all)
	}
	if err := h.repeatAlerts(t.Context()); err != nil {
		t.Fatal(err)
	}
	server.until("the alert is active again", func() bool { return len(server.alerts()) == 1 })
	if a := server.alerts()[0]; !a.StartsAt.Equal(ended) {
		t.Errorf("it has %+v", a)
	}

	b.mu.Lock()
	b.jobs["backup"].state = &orrerypb.JobState{LastOutcome: uint32(orrery.OutcomeSucceeded)}
	b.mu.Unlock()
	recovery := recovered(8, orrery.NewsFailure)
	recovery.AtNs = time.Now().Add(3 * time.Second).UnixNano()
	if done := h.notify(recovery); done.Err != "" {
		t.Fatalf("%+v", done)
	}
	server.until("the alert is over", func() bool { return len(server.alerts()) == 0 })
}

// fakeState is a fake cluster state for a Sender.
type fakeState struct {
	mu   sync.Mutex
	jobs map[string]*troubled
}

// troubled is a job, and its executions, the latest first.
type troubled struct {
	state *orrerypb.JobState
	job   orrery.Job
	runs  []*orrerypb.ExecutionRecord
}

func (b *fakeState) ask(_ context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	response := &orrerypb.Response{Answer: &orrerypb.Answer{}}
	view := func(name string) *orrerypb.JobView {
		j := b.jobs[name]
		j.state.Name = name
		j.job.Name = name
		return &orrerypb.JobView{Record: &orrerypb.JobRecord{Job: wire.FromJob(j.job)}, State: j.state}
	}
	switch {
	case r.GetGetJob() != nil:
		response.Jobs = []*orrerypb.JobView{view(r.GetGetJob().GetName())}
	case r.GetListJobs() != nil:
		for _, name := range slices.Sorted(maps.Keys(b.jobs)) {
			if name > r.GetListJobs().GetAfter() {
				response.Jobs = append(response.Jobs, view(name))
			}
		}
	case r.GetListExecutions() != nil:
		for _, x := range b.jobs[r.GetListExecutions().GetJob()].runs {
			if !r.GetListExecutions().GetOpen() || x.GetClosedNs() == 0 {
				response.Executions = append(response.Executions, x)
			}
		}
	default:
		for _, j := range b.jobs {
			for _, x := range j.runs {
				if x.GetId() == r.GetGetExecution().GetId() {
					response.Executions = []*orrerypb.ExecutionRecord{x}
					return response, nil
				}
			}
		}
		response.Answer.Code = string(orrery.NotFound)
	}
	return response, nil
}

// failing is a job whose last execution has failed.
func failing(id uint64) *troubled {
	x := &orrerypb.ExecutionRecord{
		Id:       id,
		Outcome:  uint32(orrery.OutcomeFailed),
		ClosedNs: ended.UnixNano(),
		Slots: []*orrerypb.SlotRecord{{
			N:       1,
			Member:  "m2",
			Outcome: uint32(orrery.OutcomeFailed),
			Attempts: []*orrerypb.AttemptRecord{
				{
					N:       1,
					Member:  "m2",
					Outcome: uint32(orrery.OutcomeFailed),
					Result:  &orrerypb.Result{ExitCode: 3, Output: []byte("disk full")},
				},
			},
		}},
	}
	return &troubled{
		state: &orrerypb.JobState{Trouble: uint32(orrery.NewsFailure), LastOutcome: x.Outcome, LastFailure: id},
		runs:  []*orrerypb.ExecutionRecord{x},
	}
}

func alertsIn(t *testing.T, body string) (all []alert) {
	t.Helper()
	if err := json.Unmarshal([]byte(body), &all); err != nil {
		t.Fatal(err)
	}
	return all
}

// The leader repeats exactly the unresolved alerts.
func TestFiringAlertsAreRepeated(t *testing.T) {
	b := &fakeState{jobs: map[string]*troubled{
		"fails": failing(1), "was-disabled": failing(2), "only-recoveries": failing(3),
		"works": {state: &orrerypb.JobState{LastOutcome: uint32(orrery.OutcomeSucceeded)}},
		"missed": {
			state: &orrerypb.JobState{Trouble: uint32(orrery.NewsMissed), MissedNs: ended.UnixNano()},
			runs: []*orrerypb.ExecutionRecord{
				{Id: 5, Outcome: uint32(orrery.OutcomeSkipped), Reason: string(orrery.ReasonOverlap), ClosedNs: 1},
				{
					Id:       4,
					Outcome:  uint32(orrery.OutcomeSkipped),
					Reason:   string(orrery.ReasonMisfire),
					Missed:   true,
					ClosedNs: 1,
				},
			},
		},
		"missed-long-ago": {state: &orrerypb.JobState{Trouble: uint32(orrery.NewsMissed), MissedNs: ended.UnixNano()}},
		"slow": {
			state: &orrerypb.JobState{Trouble: uint32(orrery.NewsSlow)},
			runs: []*orrerypb.ExecutionRecord{
				{
					Id:        6,
					StartedNs: 1,
					Watch: &orrerypb.Watch{
						SetNs: ended.Add(-time.Hour).UnixNano(),
						ForNs: int64(time.Hour),
						Slow:  true,
					},
				},
			},
		},
		"was-slow": {
			state: &orrerypb.JobState{Trouble: uint32(orrery.NewsSlow)},
			runs:  []*orrerypb.ExecutionRecord{{Id: 7, ClosedNs: 1, Watch: &orrerypb.Watch{Slow: true}}},
		},
	}}
	b.jobs["was-disabled"].state.Disabled = true
	b.jobs["only-recoveries"].job.Notify.When = orrery.NewsRecovery
	url, got := listen(t, nil)
	h := open(t, Hooks{
		Services: services(t, "alertmanager "+url+"/am KEY", "pagerduty "+url+"/v2 KEY"),
		When:     orrery.NewsAll,
		Cluster:  "main",
	}, b.ask)
	leads := false
	h.cfg.Leads = func() bool { return leads }
	if err := h.repeatAlerts(t.Context()); err != nil || len(got()) != 0 {
		t.Fatalf("one that does not lead: %v, received %v", err, got())
	}
	leads = true
	if err := h.repeatAlerts(t.Context()); err != nil || len(got()) != 1 {
		t.Fatalf("%v, received %v", err, got())
	}
	if r := got()[0]; r.path != "/am/api/v2/alerts" || r.header.Get("Authorization") != "Bearer KEY" {
		t.Errorf("received %+v", r)
	}
	var stand []string
	for _, a := range alertsIn(t, got()[0].body) {
		if a.StartsAt == nil || !a.StartsAt.Equal(ended) || a.EndsAt != nil || a.Labels["cluster"] != "main" {
			t.Errorf("received %+v", a)
		}
		stand = append(stand,
			a.Labels["alertname"]+": "+a.Annotations["summary"]+". "+
				strings.Split(a.Annotations["description"], "\n")[0])
	}
	want := []string{
		"OrreryJobFailed: fails failed on m2. Attempt 1 of 1 failed on m2.",
		"OrreryJobMissed: missed did not start. It was skipped because its due time was missed. The job catches up on the latest missed due time only.",
		"OrreryJobMissed: missed-long-ago did not start. It was skipped because its due time was missed. The job catches up on the latest missed due time only.",
		"OrreryJobSlow: slow is slow. It has run for more than 1h0m0s, its slow_after limit. It is still running.",
	}
	if !slices.Equal(stand, want) {
		t.Errorf("repeated\n%s\nwant\n%s", strings.Join(stand, "\n"), strings.Join(want, "\n"))
	}
}

// Otherwise an alert that the default raised would expire.
func TestMissedRunsAreRepeatedByDefault(t *testing.T) {
	b := &fakeState{jobs: map[string]*troubled{
		"notified":         {state: &orrerypb.JobState{Trouble: uint32(orrery.NewsMissed), MissedNs: ended.UnixNano()}},
		"before-version-7": {state: &orrerypb.JobState{Trouble: uint32(orrery.NewsMissed)}},
	}}
	url, got := listen(t, nil)
	h := open(t, Hooks{Services: services(t, "alertmanager "+url)}, b.ask)
	h.cfg.Leads = func() bool { return true }
	if err := h.repeatAlerts(t.Context()); err != nil || len(got()) != 1 {
		t.Fatalf("%v, received %v", err, got())
	}
	if all := alertsIn(t, got()[0].body); len(all) != 1 || all[0].Labels["job_name"] != "notified" {
		t.Errorf("received %+v", all)
	}
}

// A repetition that was read before a recovery does not raise the alert again.
func TestRecoveryOvertakesRepetition(t *testing.T) {
	b := &fakeState{jobs: map[string]*troubled{"fails": failing(1)}}
	url, got := listen(t, func(http.ResponseWriter, *http.Request) {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.jobs["fails"].state = &orrerypb.JobState{LastOutcome: uint32(orrery.OutcomeSucceeded)}
	})
	h := open(t, Hooks{Services: services(t, "alertmanager "+url)}, b.ask)
	h.cfg.Leads = func() bool { return true }
	if err := h.repeatAlerts(t.Context()); err != nil || len(got()) != 2 {
		t.Fatalf("%v, received %v", err, got())
	}
	if a := alertsIn(t, got()[1].body); len(a) != 1 || a[0].EndsAt == nil {
		t.Errorf("its last alert is %+v", a)
	}
}

// Thousands of alerts are split into requests that a service accepts.
func TestThousandsOfAlerts(t *testing.T) {
	b := &fakeState{jobs: map[string]*troubled{}}
	for i := range uint64(alertsPerRequest + 1) {
		b.jobs[fmt.Sprintf("job-%04d", i)] = failing(i + 1)
	}
	url, got := listen(t, nil)
	h := open(t, Hooks{Services: services(t, "alertmanager "+url)}, b.ask)
	h.cfg.Leads = func() bool { return true }
	if err := h.repeatAlerts(t.Context()); err != nil || len(got()) != 2 {
		t.Fatalf("%v, received %d requests", err, len(got()))
	}
	first, second := alertsIn(t, got()[0].body), alertsIn(t, got()[1].body)
	if len(first) != alertsPerRequest || len(second) != 1 {
		t.Errorf("%d and %d alerts", len(first), len(second))
	}
}

// The cluster's name is the configured one, or the part of its id that survives a recovery from a lost
// quorum.
func TestClusterName(t *testing.T) {
	h := open(t, Hooks{}, nil)
	if name := h.clusterName(); name != "" {
		t.Errorf("%q", name)
	}
	h.cfg.Cluster = func() string { return "ABCDEFGH-2345" }
	if name := h.clusterName(); name != "ABCDEFGH" {
		t.Errorf("%q", name)
	}
	h.Reload(Hooks{Cluster: "main"})
	if name := h.clusterName(); name != "main" {
		t.Errorf("%q", name)
	}
}
