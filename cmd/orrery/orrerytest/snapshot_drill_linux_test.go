package orrerytest

import (
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// filesIn returns when each file below a folder was last written.
func filesIn(t *testing.T, folder string) map[string]time.Time {
	all := map[string]time.Time{}
	err := filepath.WalkDir(folder, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		info, err := entry.Info()
		if err == nil {
			all[path] = info.ModTime()
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func TestADrillReachesNothing_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	production, c := startTwin(t), startChats(t)
	c.mu.Lock()
	c.isDown = true // so the snapshot has a notification that waits
	c.mu.Unlock()
	production.pipe(c.url+"ops", "notify set ops --service slack", exit.OK)
	const start = `echo $ORRERY_JOB >> DIR/starts`
	production.apply(`
- {name: tick, schedule: "@every 1s", command: "` + start + `"}
- {name: boot, schedule: "@reboot", command: "` + start + `"}
- {name: load, triggers: [{file: "DIR/*.csv", settle: 1s}], params: {path: {}}, command: "` + start + `"}
- {name: flaky, schedule: "@manually", retries: {count: 1, backoff: {initial: 1h, max: 1h}}, command: "` + start + `; false"}
- {name: broken, schedule: "@manually", command: "` + start + `; false"}
- {name: after, needs: [{job: broken}], command: "` + start + `"}`)
	folder := production.setArchive()
	production.do("job run flaky")
	production.do("job run broken")
	failed := production.latest("broken", "failed")
	production.do("job run tick --key later --at 1h")
	c.expect(production, "ops")
	snapshot := production.save()
	production.pipe("", "snapshot restore --drill --force "+snapshot, exit.Conflict, "this cluster's own")

	// Production falls silent, so that whatever happens from now on is the drill's doing.
	production.do("notify delete ops --yes")
	production.do("pause")
	production.do("job delete load --yes")
	production.do("archive delete --force")
	drill := startTwin(t)
	drill.pipe("", "snapshot restore --drill --run-missed "+snapshot, exit.Usage, "starts no job")
	production.remove("starts")
	production.write("a.csv", "a")
	archived := filesIn(t, folder)
	c.mu.Lock()
	clear(c.messages)
	c.mu.Unlock()

	empty := " --archive file://" + t.TempDir() // production's would show that ops was deleted
	drill.restore(snapshot+" --drill"+empty, "this is a drill", "restore again without --drill")
	drill.untilStatus("the cluster is in a drill", "restore again without --drill")
	for _, command := range []string{
		"resume", "job run tick", "job run tick --key now", "execution retry " + failed, "execution done " + failed,
		"notify test ops", "archive set file://" + folder + " --take-over",
	} {
		drill.pipe("", command, exit.Conflict, "in a drill")
	}
	const draft = `{"name": "draft", "schedule": "@manually", "command": "true"}`
	if got := drill.status("POST", "/v1/jobs:test", "Accept", "text/event-stream", draft); got != http.StatusConflict {
		t.Errorf("a test run gets %d", got)
	}
	time.Sleep(3 * time.Second) // nothing can be awaited: by now tick was due, and the file had settled
	if starts, err := os.ReadFile(filepath.Join(production.dir, "starts")); err == nil {
		t.Errorf("the drill has started %q", starts)
	}
	c.expect(drill)
	if !maps.Equal(archived, filesIn(t, folder)) {
		t.Error("the drill has written to the archive")
	}
	if status := drill.pipe("", "status", exit.Failed); strings.Contains(status, "orrery archive set") {
		t.Errorf("the drill asks for an archive:\n%s", status)
	}

	drill.restore(snapshot+empty, "from another cluster", "stays paused")
	drill.untilStatus("the archive file://" + folder + " is off since the restore")
	c.expect(drill, "ops")
	drill.do("resume")
	drill.latest("tick", "succeeded")
}

func TestARebuildAsksForItsArchive_long(t *testing.T) {
	lost := newSession(t)
	lost.apply(chargeJob)
	address := "file://" + lost.setArchive()
	for _, decision := range []string{"archive delete", "archive set " + address} {
		rebuilt := startSession(t)
		rebuilt.restore(address)
		rebuilt.untilStatus("the archive " + address + " is off since the restore")
		rebuilt.do(decision)
		rebuilt.until("status", "all is well")
	}
}
