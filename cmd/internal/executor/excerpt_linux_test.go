package executor_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/explain"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// excerptOf returns what users see of a failed attempt.
func excerptOf(r execution.Result) string {
	a := &orrerypb.AttemptRecord{Outcome: uint32(execution.OutcomeFailed), Reason: string(r.Reason), Result: wire.FromResult(r)}
	return explain.SlotLines(&orrerypb.SlotRecord{Attempts: []*orrerypb.AttemptRecord{a}}, job.Job{})
}

// Python buffers stdout in a pipe, so its last flush races with the traceback.
func TestTheExcerptHasPythonsTraceback_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	python, err := exec.LookPath("python3")
	if err != nil {
		longtest.Missing(t, "python", err)
	}
	script := filepath.Join(t.TempDir(), "load.py")
	source := "for i in range(200):\n    print('imported row', i)\nraise ValueError('no such customer')\n"
	if err := os.WriteFile(script, []byte(source), 0o644); err != nil {
		t.Fatal(err)
	}
	m := newMember(t)
	for fence := range uint64(50) {
		got := excerptOf(m.run(startOf(fence+1, python+" "+script)))
		if !strings.Contains(got, "row 199\nTraceback") || !strings.HasSuffix(got, "\nValueError: no such customer") {
			t.Fatalf("run %d:\n%s", fence+1, got)
		}
	}
}

func TestTheExcerptHasAnErrorThatTheOutputHasLost(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	proceed := filepath.Join(t.TempDir(), "proceed")
	m.Start(startOf(1, "echo boom >&2; while [ ! -e "+proceed+" ]; do sleep 0.02; done; seq 2000; exit 3"))
	m.waitOutput(1, "boom")
	if err := os.WriteFile(proceed, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	r := m.wait(1)
	if got := excerptOf(r); got != "1998\n1999\n2000\nboom" || !strings.HasSuffix(string(r.Output), "\n2000\n") {
		t.Errorf("the excerpt is %q, and the output %q", got, r.Output)
	}
	if r := m.run(startOf(2, "echo a; echo b >&2")); r.Excerpt != nil {
		t.Errorf("a success has the excerpt %q", r.Excerpt)
	}
}

func TestTheExcerptOfACallHasItsStatusAndTheStartOfItsBody(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		padding, _ := strconv.Atoi(r.URL.RawQuery)
		w.WriteHeader(http.StatusInternalServerError)
		fmt.Fprintf(w, "{\n  \"error\": \"db down\"\n}%s", strings.Repeat("\n", padding))
	}))
	defer server.Close()
	m := newMember(t)
	fence := uint64(0)
	for _, padding := range []int{0, 990, 100_000} { // all fits; it only fits without the first line; it needs a file
		for _, debug := range []string{"false", "true"} {
			fence++
			config := map[string]string{"url": fmt.Sprint(server.URL, "?", padding), "method": "GET", "debug": debug}
			if got := excerptOf(m.run(order(fence, "http", config))); got != `HTTP 500: { "error": "db down" }` {
				t.Errorf("%v: %q", config, got)
			}
		}
	}
}
