package orrerytest

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// snapshotOf returns a snapshot with the given number of jobs.
func snapshotOf(t *testing.T, jobs int) []byte {
	t.Helper()
	state, err := store.Open()
	if err != nil {
		t.Fatal(err)
	}
	defer state.Close()
	for i := range jobs {
		job := job.Job{
			Name:     fmt.Sprint("job", i),
			Schedule: "0 30 2 * * *",
			Executor: option.ExecutorShell,
		}.WithDefaults(job.ClusterConfig{})
		put := &orrerypb.Command_PutJob{PutJob: &orrerypb.PutJob{Job: wire.FromJob(job)}}
		answers, _ := state.Apply(uint64(i+5), 3, &orrerypb.Entry{
			Term:     3,
			Commands: []*orrerypb.Command{{AtNs: noon.UnixNano(), Body: put}},
		})
		if answers[0].GetCode() != "" {
			t.Fatal(answers[0].GetText())
		}
	}
	return snapshotOfState(state)
}

func snapshotOfState(state *store.State) (all []byte) {
	snapshot := state.Snapshot()
	defer snapshot.Close()
	for last := false; !last; {
		var piece []byte
		piece, last = snapshot.Next(1 << 20)
		all = append(all, piece...)
	}
	return all
}

func TestSnapshots(t *testing.T) {
	snapshot := snapshotOf(t, 2)
	dir := t.TempDir()
	path := filepath.Join(dir, "state.snapshot")
	var restored []byte
	mux := http.NewServeMux()
	mux.HandleFunc("POST /v1/snapshot:plan", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("{}")) })
	mux.HandleFunc("GET /v1/snapshot", func(w http.ResponseWriter, r *http.Request) { _, _ = w.Write(snapshot) })
	mux.HandleFunc("POST /v1/snapshot", func(w http.ResponseWriter, r *http.Request) {
		restored, _ = io.ReadAll(r.Body)
	})
	server := httptest.NewServer(mux)
	defer server.Close()
	t.Setenv("ORRERY_ADDR", server.URL)

	if _, stderr, code := run(t, "", "snapshot", "save", path); code != 0 ||
		!strings.Contains(stderr, "2 jobs, 0 executions") {
		t.Fatalf("save: exit code %d, %s", code, stderr)
	}
	if stdout, _, code := run(t, "", "snapshot", "save", "-"); code != 0 || stdout != string(snapshot) {
		t.Errorf("save to stdout: exit code %d, %d bytes, want %d", code, len(stdout), len(snapshot))
	}
	stdout, stderr, code := run(t, "", "snapshot", "inspect", path)
	for _, want := range []string{
		"INDEX       6\n",
		"TERM        3\n",
		"JOBS        2\n",
		"AT          2027-01-31 12:00:00Z\n",
		fmt.Sprintf("BYTES       %d\n", len(snapshot)),
	} {
		if !strings.Contains(stdout, want) {
			t.Errorf("inspect: exit code %d, %s; does not say %q:\n%s", code, stderr, want, stdout)
		}
	}
	_, stderr, code = run(t, "", "snapshot", "restore", path)
	if code != exit.Usage || !strings.Contains(stderr, "--force") || restored != nil {
		t.Errorf("restore without --force: exit code %d, %s, %d bytes sent", code, stderr, len(restored))
	}
	_, stderr, code = run(t, "", "snapshot", "restore", path, "--force")
	if code != 0 || len(restored) != len(snapshot) {
		t.Errorf("restore: exit code %d, %s, %d bytes sent, want %d", code, stderr, len(restored), len(snapshot))
	}

	restored = nil
	_, stderr, code = run(t, string(snapshot), "snapshot", "restore", "-", "--force")
	if code != 0 || len(restored) != len(snapshot) {
		t.Errorf("restore of stdin: exit code %d, %s, %d bytes sent, want %d",
			code, stderr, len(restored), len(snapshot))
	}
	_, stderr, code = run(t, "\ufeff[\r\n{\"name\": \"a\"}]", "snapshot", "restore", "-", "--force")
	if code != exit.Usage || !strings.Contains(stderr, "job import dkron") {
		t.Errorf("an export of Dkron: exit code %d, %s", code, stderr)
	}

	snapshot = snapshot[:len(snapshot)-5] // truncated
	_, stderr, code = run(t, "", "snapshot", "save", path)
	if code == 0 || !strings.Contains(stderr, "received an invalid snapshot") {
		t.Errorf("a truncated snapshot was saved: exit code %d, %s", code, stderr)
	}
	if _, _, code = run(t, "", "snapshot", "inspect", path); code != 0 {
		t.Error("the previous snapshot is gone")
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) != 1 {
		t.Errorf("%d files are left, %v", len(left), err)
	}
	if err := os.WriteFile(path, []byte("nothing of ours"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, stderr, code = run(t, "", "snapshot", "restore", path, "--force"); code != exit.Usage || len(restored) == 15 {
		t.Errorf("not a snapshot: exit code %d, %s", code, stderr)
	}
}

func TestRestoreListsMissedWork(t *testing.T) {
	var restores []string
	plan := api.RestorePlan{
		SchedulePaused: true,
		Jobs:           3,
		Runs:           7,
		Missed:         []api.MissedJob{{Job: "bill", From: noon, To: noon, Open: 1, Runs: 2}},
	}
	mux := http.NewServeMux()
	mux.HandleFunc("POST /v1/snapshot:plan", func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(plan)
	})
	mux.HandleFunc("POST /v1/snapshot", func(_ http.ResponseWriter, r *http.Request) {
		query := r.URL.Query()
		query.Del("now")
		restores = append(restores, query.Encode())
	})
	server := httptest.NewServer(mux)
	defer server.Close()
	t.Setenv("ORRERY_ADDR", server.URL)
	for _, test := range []struct{ flags, says string }{
		{"", "will be skipped; executions that --run-missed would run: 7"},
		{"--force", "restored 1 jobs"},
		{"--force --run-missed", "executions that run because of --run-missed: 7"},
	} {
		_, stderr, code := run(
			t, string(snapshotOf(t, 1)), append([]string{"snapshot", "restore", "-"}, strings.Fields(test.flags)...)...,
		)
		for _, want := range []string{
			test.says,
			"bill  2027-01-31 12:00:00Z",
			"and 2 more jobs",
			"the schedule stays paused",
		} {
			if !strings.Contains(stderr, want) || (code == 0) != (test.flags != "") {
				t.Errorf("%q: exit code %d, want %q in:\n%s", test.flags, code, want, stderr)
			}
		}
	}
	if !slices.Equal(restores, []string{"", "run_missed=true"}) {
		t.Errorf("restores: %q", restores)
	}
}
