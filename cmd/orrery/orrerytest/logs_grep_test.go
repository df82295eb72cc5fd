package orrerytest

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

// servePast serves a trimmed history of three executions. The first was retried, the member of the second is away, and
// only the end of the third's output is left.
func servePast(t *testing.T) {
	mux := http.NewServeMux()
	list := func(w http.ResponseWriter, q *http.Request) {
		all := []api.Execution{
			{ID: "3", Group: 3, Attempt: 1},
			{ID: "2", Group: 2, Attempt: 1},
			{ID: "1", Group: 1, Attempt: 2, Attempts: []api.Attempt{{N: 2}}},
		}
		for i := range all {
			all[i].JobName = "a"
			all[i].State = "failed"
			all[i].CreatedAt = time.Now()
		}
		if limit, _ := strconv.Atoi(q.FormValue("limit")); limit < len(all) {
			all = all[:limit]
			w.Header().Set("X-Orrery-More", all[limit-1].ID)
		}
		w.Header().Set("X-Orrery-Complete-Since", "2020-03-01T08:00:00Z")
		_ = json.NewEncoder(w).Encode(all)
	}
	mux.HandleFunc("GET /v1/executions", list)
	mux.HandleFunc("GET /v1/jobs/a/executions", list)
	mux.HandleFunc("GET /v1/jobs", func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode([]api.Job{{Name: "a"}})
	})
	mux.HandleFunc("GET /v1/jobs/a/executions/{id}/{what...}", func(w http.ResponseWriter, q *http.Request) {
		id := q.PathValue("id")
		line, missing := api.OutputEvent{Stream: "stdout", Data: "ERROR " + id + "." + q.FormValue("attempt")}, ""
		if id == "3" {
			missing = "showing only the end of the output"
		}
		switch {
		case id == "2":
			http.Error(w, "the output was on gone, which is no longer a member", http.StatusNotFound)
		case q.PathValue("what") == "output/matches":
			_ = json.NewEncoder(w).Encode(api.Matches{
				Lines:   []api.MatchedLine{{OutputEvent: line}},
				Total:   1,
				Missing: missing,
			})
		default:
			w.Header().Set("Content-Type", "application/x-ndjson")
			if missing != "" {
				w.Header().Set("Warning", `299 orrery "`+missing+`"`)
			}
			_ = json.NewEncoder(w).Encode(line)
		}
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	t.Setenv("ORRERY_ADDR", server.URL)
	t.Setenv("ORRERY_TOKEN", "")
}

func TestLogsSayWhatTheyLack(t *testing.T) {
	servePast(t)
	lacks := []string{
		"complete only since 2020-03-01", "output is missing from 2 executions", "execution 2 of a: ",
		"no longer a member", "execution 3 of a: ", "only the end of the output",
	}
	for flags, want := range map[string]struct {
		stdout string
		stderr []string
	}{
		"--since 7d": {"a | ERROR 1.2\na | ERROR 3.1\n", append(lacks, "earlier attempts")},
		"--grep ERROR": {
			"a | ERROR 1.1\na | ERROR 1.2\na | ERROR 3.1\n",
			append(lacks, "incomplete search: found 3 lines in 2 of 3 executions; 2 could not be searched fully"),
		},
		"a* --grep ERROR --limit 1": {"a | ERROR 3.1\n", nil},
		"--since 7d --limit 1":      {"a | ERROR 3.1\n", []string{"only the latest 1 execution;"}},
	} {
		stdout, stderr, code := run(t, "", append([]string{"logs"}, strings.Fields(flags)...)...)
		if stdout != want.stdout || code != 0 {
			t.Errorf("%s: exit code %d:\n%s%s", flags, code, stdout, stderr)
		}
		for _, text := range want.stderr {
			if !strings.Contains(stderr, text) {
				t.Errorf("%s: stderr lacks %q:\n%s", flags, text, stderr)
			}
		}
	}
}

func TestLogsRejectFlagsThatDoNotFit(t *testing.T) {
	servePast(t)
	for flags, want := range map[string]string{
		"--grep (":              "missing closing )",
		"--grep=":               "expected a regular expression",
		"-i":                    "needs --grep",
		"--limit 0":             "expected 1 to",
		"--grep x -n 5":         "cannot be combined with",
		"-f --until 1h":         "cannot be combined with",
		"--since 1h --until 2h": "expected a time after",
	} {
		_, stderr, code := run(t, "", append([]string{"logs"}, strings.Fields(flags)...)...)
		if code != exit.Usage || !strings.Contains(stderr, want) {
			t.Errorf("%s: exit code %d: %s", flags, code, stderr)
		}
	}
}

func TestFollowedLinesAreFiltered(t *testing.T) {
	r := newFakeCluster(t)
	close(r.finish)
	lines, stop := r.logs("-f", "--grep", "^2")
	r.report(api.Digest{Executions: []api.ExecutionDigest{r.set(1, 1, "a", "failed"), r.set(2, 1, "b", "failed")}})
	r.want(lines, "b | 2.1")
	stop()
	for line := range lines {
		t.Errorf("it also writes %q", line)
	}
}
