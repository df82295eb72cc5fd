package agent_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent"
	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
)

// soleServer runs a server that takes two snapshots, with a job before, between and after them, and stops it. Each job
// has run once, and has added its name to the file ran.
func soleServer(t *testing.T) (cfg config.Config, ran string) {
	cfg, ran = persistentConfig(t), filepath.Join(t.TempDir(), "ran")
	r := start(t, cfg)
	for i, job := range []string{"a", "b", "c"} {
		if i > 0 {
			r.must("GET", "/v1/snapshot", nil)
		}
		r.must("POST", "/v1/jobs", shell(job, "@manually", "echo "+job+" >> "+ran))
		r.runToEnd(job)
	}
	r.stopCleanly()
	return cfg, ran
}

// hasLostNothing checks the jobs of soleServer, and that none of them runs again unasked.
func (r *running) hasLostNothing(ran string) {
	r.t.Helper()
	r.becomesReady()
	for _, job := range []string{"a", "b", "c"} {
		if x := r.executions(job); len(x) != 1 || x[0].State != "succeeded" {
			r.t.Errorf("the executions of %s: %v", job, x)
		}
	}
	r.must("POST", "/v1/jobs/c/run", nil)
	r.until("a further start", func() bool { return len(linesOf(ran)) > 3 })
	if got := linesOf(ran); !slices.Equal(got, []string{"a", "b", "c", "c"}) {
		r.t.Errorf("started: %v", got)
	}
}

func TestTheOnlyServerSurvivesADamagedSnapshot(t *testing.T) {
	t.Parallel()
	cfg, ran := soleServer(t)
	files, _ := filepath.Glob(filepath.Join(cfg.DataDir, "raft", "snapshots", "*", "state.bin"))
	index := func(file string) (n int) {
		_, _ = fmt.Sscanf(filepath.Base(filepath.Dir(file)), "%d-%d", new(int), &n)
		return n
	}
	newest := slices.MaxFunc(files, func(a, b string) int { return index(a) - index(b) })
	save(t, newest, "damage")

	r := start(t, cfg)
	r.hasLostNothing(ran)
	kept := filepath.Join(cfg.DataDir, "raft", "damaged", filepath.Base(filepath.Dir(newest)))
	if log := r.log.String(); !strings.Contains(log, "a snapshot is damaged") || !strings.Contains(log, kept) ||
		read(t, filepath.Join(kept, "state.bin")) != "damage" {
		t.Errorf("the log does not name %s, or that is not the damaged snapshot", kept)
	}
}

func TestTheAdviceToTheOnlyServerLosesNothing(t *testing.T) {
	t.Parallel()
	cfg, ran := soleServer(t)
	dir := filepath.Join(cfg.DataDir, "raft")
	salvaged := filepath.Join(dir+".damaged", "salvaged.snapshot")
	save(t, filepath.Join(dir, "log", "wal-meta.db"), strings.Repeat("damage ", 5000))
	begin(t, agent.Options{Config: cfg}).exitsWith(
		"delete nothing: move " + dir + " to " + dir + ".damaged, start the agent, and run orrery snapshot restore " + salvaged,
	)

	if err := os.Rename(dir, dir+".damaged"); err != nil {
		t.Fatal(err)
	}
	r := start(t, cfg)
	r.restore([]byte(read(t, salvaged)), false)
	r.hasLostNothing(ran)
}
