package notify

import (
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
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/incident"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/job"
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
	h := leading(t, Hooks{Services: services(t, "alertmanager http://"+server.address), Cluster: "main"})
	h.surveyed = time.Since(ended)
	backup := failureOf("backup", int(h.surveyed.Seconds())-60)
	h.surveyUntil("an active alert", func() bool { return len(server.alerts()) == 1 }, backup)
	if a := server.alerts()[0]; a.Labels["cluster"] != "main" || time.Until(*a.EndsAt) > 10*time.Minute {
		t.Errorf("it has %+v", a)
	}

	server.stop()
	server.start()
	h.surveyUntil("its repetition", func() bool { return len(server.alerts()) == 1 }, backup)
	if a := server.alerts()[0]; !a.StartsAt.Equal(backup.Since) {
		t.Errorf("it has %+v", a)
	}

	h.surveyed = time.Since(ended) - incident.ResolveAfter // its end is a few seconds ahead
	h.surveyUntil("its end", func() bool { return len(server.alerts()) == 0 })
}

func alertsIn(t *testing.T, body string) (all []alert) {
	t.Helper()
	if err := json.Unmarshal([]byte(body), &all); err != nil {
		t.Fatal(err)
	}
	return all
}

// Routes and silences match these names and labels.
func TestAlertsFollowTheKindsOfAnIncident(t *testing.T) {
	url, got := listen(t, nil)
	h := leading(t, Hooks{Services: services(t, "alertmanager "+url+"/am KEY"), When: job.NewsAll, Cluster: "main"})
	firing := func() (names []string) {
		isFiring := map[string]bool{}
		for _, r := range got() {
			for _, a := range alertsIn(t, r.body) {
				l := a.Labels
				isFiring[strings.Join([]string{l["alertname"], l["job_name"] + l["problem"], l["severity"], l["cluster"]}, " ")] = a.EndsAt == nil
			}
		}
		maps.DeleteFunc(isFiring, func(_ string, is bool) bool { return !is })
		return slices.Sorted(maps.Keys(isFiring))
	}
	until := func(entries []incident.Entry, want ...string) {
		h.surveyUntil(fmt.Sprint(want), func() bool { return slices.Equal(firing(), want) }, entries...)
	}
	failed, slow := failureOf("backup", 0), failureOf("backup", 0)
	slow.Kind = attention.Slow
	disk := incident.Entry{ID: incident.OfProblem("trouble:m1:disk"), Severity: incident.Error, Since: ended}
	until([]incident.Entry{failed, slow, disk}, "OrreryClusterProblem trouble:m1:disk error main",
		"OrreryJobFailed backup error main", "OrreryJobSlow backup warning main")
	disk.Acknowledged = true
	until([]incident.Entry{failed, disk}, "OrreryJobFailed backup error main")
	n := len(got())
	h.surveyUntil("a repetition", func() bool { return len(got()) > n }, failed, disk)
	if r := got()[n]; len(alertsIn(t, r.body)) != 1 || r.path != "/am/api/v2/alerts" || r.header.Get("Authorization") != "Bearer KEY" {
		t.Errorf("received %+v", r)
	}
	until(nil)
}

// Thousands of alerts are split into requests that a service accepts.
func TestThousandsOfAlerts(t *testing.T) {
	url, got := listen(t, nil)
	h := leading(t, Hooks{Services: services(t, "alertmanager "+url)})
	h.surveyUntil("two requests", func() bool { return len(got()) >= 2 }, failuresOf(alertsPerRequest+1)...)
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
