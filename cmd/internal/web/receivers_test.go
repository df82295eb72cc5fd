//go:build linux

package web_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/browsertest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

func TestAReceiverFromTheBrowserOutlivesTheLeader_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	var notified atomic.Bool
	slack := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/s3cret" {
			http.Error(w, "no_service at "+r.URL.Path, http.StatusNotFound)
			return
		}
		if body, _ := io.ReadAll(r.Body); strings.Contains(string(body), "backup failed") {
			notified.Store(true)
		}
		fmt.Fprint(w, "ok")
	}))
	defer slack.Close()
	servers := startServers(t, 3)
	leader := leaderOf(servers)
	m := servers[(slices.Index(servers, leader)+1)%len(servers)]
	browser := browsertest.Start(t)
	b := browsertest.Open(t, browser, m.page("cluster"), m.url)
	b.Look(1300, 900, false)
	b.Press("Set up and test receivers")
	b.Press("New receiver")
	b.Fill("Name", "ops")
	b.Fill("URL of an incoming webhook", slack.URL+"/s3cret-typo")
	inspect(b, "receiver-new")
	b.Press("Save")
	b.Press("Test ops")
	b.Says("404 Not Found: no_service at /…")
	inspect(b, "receiver-refuses")
	b.Press("Edit ops")
	b.Fill("URL of an incoming webhook", slack.URL+"/s3cret")
	b.Press("Save")
	b.Wait(`!document.querySelector("dialog[open], .entries .amber")`)
	b.Press("Test ops")
	b.Says(leader.name + " sent: an incident and its end.")
	for path, want := range map[string]string{"v1/receivers": slack.URL, "v1/audit": "test_receiver", "v1/snapshot": ""} {
		if text := string(m.ask("GET", path, "")); strings.Contains(text, "s3cret") || !strings.Contains(text, want) {
			t.Errorf("%s is %q", path, text)
		}
	}

	m.ask("POST", "v1/jobs", `{"name":"backup","schedule":"@manually","command":"false"}`)
	b.Expect("503") // while there is no leader
	b.Expect("502")
	if err := leader.process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	m.until("the leader has stopped", func() bool { return leader.process.Signal(syscall.Signal(0)) != nil })
	m.ready()
	m.run("backup", 1)
	m.until("the failure has arrived", notified.Load)

	b.Press("Delete ops")
	b.Says("Its open incidents will be closed.")
	inspect(b, "receiver-delete")
	b.Press("Delete")
	b.Says("There are no receivers yet.")
}
