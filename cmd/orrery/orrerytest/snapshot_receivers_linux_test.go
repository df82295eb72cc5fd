package orrerytest

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// chats counts the messages that receivers get, by the path of each.
type chats struct {
	url string

	mu       sync.Mutex
	messages map[string]int
	isDown   bool // they are counted, and refused
}

func startChats(t *testing.T) *chats {
	c := &chats{messages: map[string]int{}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.messages[r.URL.Path[1:]]++
		if c.isDown {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	t.Cleanup(server.Close)
	c.url = server.URL + "/"
	return c
}

// expect waits until exactly the named chats have got messages, and then forgets those messages.
func (c *chats) expect(s session, names ...string) {
	s.Helper()
	s.poll(func() error {
		c.mu.Lock()
		defer c.mu.Unlock()
		if !slices.Equal(slices.Sorted(maps.Keys(c.messages)), names) {
			return fmt.Errorf("the chats have got %v, want messages for %q", c.messages, names)
		}
		clear(c.messages)
		return nil
	})
}

// startTwin starts a cluster of one server that can read the secrets of the other twins.
func startTwin(t *testing.T) session {
	return startSessionWith(t, "admin", map[string]any{"encrypt": strings.Repeat("A", 43) + "="})
}

// setArchive sets a new archive, waits for its first snapshot, and returns its folder.
func (s session) setArchive() string {
	s.Helper()
	folder := s.TempDir()
	s.do("archive set file://" + folder)
	s.untilStored(folder+"/snapshots/*.snapshot", 1)
	return folder
}

// firstSnapshotIn returns the address of the oldest snapshot of an archive.
func firstSnapshotIn(folder string) string {
	stored, _ := filepath.Glob(folder + "/snapshots/*.snapshot")
	return "file://" + stored[0]
}

func TestARestoreBringsBackNoReceiver_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	s, c := startTwin(t), startChats(t)
	for _, name := range []string{"deleted", "moved", "stays"} {
		s.pipe(c.url+name, "notify set --service slack "+name, exit.OK)
	}
	s.pipe(c.url+"of-job", "secret set job-hook", exit.OK)
	s.pipe(c.url+"of-scope", "secret set scope-hook", exit.OK)
	s.apply(`
- {scope: shop, run_as: [any], secrets: [scope-hook], notify: ["slack secret://scope-hook"]}
- {scope: gone, run_as: [any], notify: ["slack ` + c.url + `of-gone"]}
- {name: load, schedule: "@manually", command: "echo load >> DIR/ran; false", notify: {after: {url: "secret://job-hook"}}}
- {name: ship, scope: shop, schedule: "@manually", command: "false"}
- {name: past, scope: gone, schedule: "@manually", command: "false"}`)
	folder := s.setArchive()
	snapshot := s.save()
	s.do("notify delete deleted --yes")
	s.pipe(c.url+"new", "notify set --service slack moved", exit.OK)
	s.do("secret delete job-hook --yes --force")
	s.do("secret delete scope-hook --yes --force")
	s.do("job delete past --yes")
	s.do("scope delete gone --yes")
	s.do("archive flush")
	failAll := func(s session) {
		for _, job := range []string{"ship", "past", "load"} {
			s.do("job run " + job)
			s.latest(job, "failed")
		}
	}
	const dropped = `drop +secret +job-hook, orrery.receiver.slack.deleted, `

	rebuilt := startTwin(t)
	rebuilt.restore(firstSnapshotIn(folder), dropped+"orrery.receiver.slack.moved, scope-hook ", `drop +receivers +gone`)
	failAll(rebuilt)
	c.expect(s, "stays")
	s.untilFile("ran", "load") // a job runs without the address of its notification

	s.restore(snapshot, dropped+"scope-hook ", `drop +receivers +gone`)
	failAll(s)
	c.expect(s, "new", "stays")
}
