package orrerytest

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

// Pruning lists the jobs to delete, and asks first on a terminal.
func TestPruneAsksForConfirmation(t *testing.T) {
	var applied []api.Declaration
	answer := func(done bool) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			var d api.Declaration
			_ = json.NewDecoder(r.Body).Decode(&d)
			if done {
				applied = append(applied, d)
			}
			changes := []api.Change{{Name: "a", Action: api.ActionCreate}}
			if d.Prune || d.PruneScope {
				changes = append(changes,
					api.Change{Name: "old", Action: api.ActionDelete},
					api.Change{Name: "older", Action: api.ActionDelete},
				)
			}
			_ = json.NewEncoder(w).Encode(api.Plan{Changes: changes, Applied: done})
		}
	}
	mux := http.NewServeMux()
	mux.Handle("POST /v1/jobs:plan", answer(false))
	mux.Handle("POST /v1/jobs:apply", answer(true))
	server := httptest.NewServer(mux)
	defer server.Close()
	file := t.TempDir() + "/a.json"
	if err := os.WriteFile(file, []byte(`{"name":"a","schedule":"@daily","command":"true"}`), 0o600); err != nil {
		t.Fatal(err)
	}

	for _, test := range []struct {
		flags, typed string // "": stdin is not a terminal
		asks         bool
		code         int
	}{
		{"--prune", "", false, exit.OK}, // a script is not asked
		{"--prune --scope team-a", "", false, exit.OK},
		{"--prune", "y\n", true, exit.OK},
		{"--prune", "\n", true, exit.Failed},
		{"--prune", "no\n", true, exit.Failed},
		{"--prune --yes", "\n", false, exit.OK},
		{"", "\n", false, exit.OK},
	} {
		applied = nil
		var stderr bytes.Buffer
		args := append([]string{"job", "apply", "--addr", server.URL, "-f", file}, strings.Fields(test.flags)...)
		code := runWith(context.Background(), args, typing(t, test.typed), io.Discard, &stderr)
		if code != test.code || len(applied) != map[int]int{exit.OK: 1}[code] ||
			strings.Contains(stderr.String(), "[y/N]") != test.asks {
			t.Errorf("%s, %q: exit code %d, %d applied, %s", test.flags, test.typed, code, len(applied), &stderr)
		}
		names := "jobs to delete (2): old, older\n"
		if strings.Contains(stderr.String(), names) != strings.Contains(test.flags, "prune") {
			t.Errorf("%s: %s", test.flags, &stderr)
		}
		if code == exit.OK && strings.Contains(test.flags, "team-a") &&
			(!applied[0].PruneScope || applied[0].Prune || applied[0].Scope != "team-a") {
			t.Errorf("%s: asks for %+v", test.flags, applied[0])
		}
	}
}
