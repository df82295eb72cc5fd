package agent_test

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/agent"
	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/store"
)

// beginSkipping starts a server that does not apply the writing of a job named after it; see actors.KnobSkipWrite.
func beginSkipping(t *testing.T, cfg config.Config) *running {
	o := newObserver()
	o.knobs = []string{actors.KnobSkipWrite}
	r := begin(t, agent.Options{Config: cfg, Simulation: o})
	r.opens()
	return r
}

// skippingTrio starts three such servers, and waits until they have compared their states.
func skippingTrio(t *testing.T) (cfgs [4]config.Config, servers []*running) {
	cfgs = trio(t)
	for _, cfg := range cfgs[:3] {
		servers = append(servers, beginSkipping(t, cfg))
	}
	for _, s := range servers {
		s.until("a comparison", func() bool { return s.metric("orrery_state_compared_timestamp_seconds") > 0 })
	}
	return cfgs, servers
}

func (r *running) statusSays(text string) {
	r.t.Helper()
	r.until("a status with "+text, func() bool {
		_, status := r.ask("GET", "/v1/status", nil)
		return strings.Contains(status, text)
	})
}

func (r *running) putManual(job string) {
	r.t.Helper()
	r.until("the writing of "+job, func() bool {
		r.ask("PUT", "/v1/jobs/"+job, shell(job, "@manually", "true")) // a leader that skips it gives a wrong answer
		return r.has(job)
	})
}

func (r *running) has(job string) bool {
	code, _ := r.ask("GET", "/v1/jobs/"+job, nil)
	return code == http.StatusOK
}

// keptState returns the only old state of a server.
func keptState(t *testing.T, cfg config.Config) (path string, jobs int) {
	t.Helper()
	files, _ := filepath.Glob(filepath.Join(cfg.DataDir, "diverged", "*"))
	if len(files) != 1 {
		t.Fatalf("kept: %v", files)
	}
	f, err := os.Open(files[0])
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	state, err := store.Open()
	if err != nil {
		t.Fatal(err)
	}
	defer state.Close()
	if err := state.Restore(f); err != nil {
		t.Fatal(err)
	}
	return files[0], state.JobCount()
}

// A file in place of the folder for old states holds up the rebuild, so that the test sees the time before it.
func TestADivergedServerIsNamedAndRebuilt_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	cfgs, servers := skippingTrio(t)
	bad := 0
	servers[0].until("the leader", func() bool {
		bad = (bad + 1) % 3
		code, _ := servers[bad].ask("GET", "/v1/isleader", nil)
		return code == http.StatusOK
	})
	name := cfgs[bad].NodeName
	good := servers[(bad+1)%3]
	obstacle := filepath.Join(cfgs[bad].DataDir, "diverged")
	job := "skipped-by-" + name
	if err := os.WriteFile(obstacle, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	good.putManual(job)
	good.statusSays("the state of server " + name + " has diverged")
	good.statusSays("cannot be rebuilt yet: keep the old state")

	isOutOfUse := func(r *running) {
		t.Helper()
		if ready, why := r.isReady(); ready || r.metric("orrery_state_diverged") != 1 {
			t.Errorf("ready: %v, %s; orrery_state_diverged %v", ready, why, r.metric("orrery_state_diverged"))
		}
		r.must("GET", "/v1/jobs/"+job, nil) // only the others have it
	}
	isOutOfUse(servers[bad])
	servers[bad].stopCleanly()
	servers[bad] = beginSkipping(t, cfgs[bad])
	isOutOfUse(servers[bad])

	if err := os.Remove(obstacle); err != nil {
		t.Fatal(err)
	}
	good.statusSays("the state of server " + name + " had diverged and was rebuilt")
	servers[bad].becomesReady()
	servers[bad].must("GET", "/v1/jobs/"+job, nil)
	path, jobs := keptState(t, cfgs[bad])
	if kept := servers[bad].metric("orrery_diverged_states_kept"); jobs != 0 || kept != 1 {
		t.Errorf("the old state has %d jobs; orrery_diverged_states_kept %v", jobs, kept)
	}

	servers[bad].stopCleanly()
	again := beginSkipping(t, cfgs[bad])
	again.until("a comparison", func() bool { return again.metric("orrery_state_compared_timestamp_seconds") > 0 })
	again.must("GET", "/v1/jobs/"+job, nil)
	if strings.Contains(again.log.String(), "has diverged") {
		t.Error("the new state did not survive a restart")
	}
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	good.statusSays(`"well":true`)
}

func TestTheOperatorChoosesAmongThreeStates_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	cfgs, servers := skippingTrio(t)
	m1 := servers[0]
	m2 := servers[1]
	m3 := servers[2]
	if code, text := m1.ask("POST", "/v1/members/m2/choose-state", nil); code != http.StatusConflict {
		t.Errorf("a choice among equal states: %d %s", code, text)
	}
	for _, cfg := range cfgs[:3] { // a server that is outvoted before all differ must not be rebuilt
		if err := os.WriteFile(filepath.Join(cfg.DataDir, "diverged"), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	m2.putManual("skipped-by-m1")
	m2.putManual("skipped-by-m3")
	m1.statusSays("3 different states, and none has a majority: m1 (jobs: 1), m2 (jobs: 2), m3 (jobs: 1); compare")
	m2.until("the metric", func() bool { return m2.metric("orrery_state_split") == 1 })
	for _, cfg := range cfgs[:3] {
		if err := os.Remove(filepath.Join(cfg.DataDir, "diverged")); err != nil {
			t.Fatal(err)
		}
	}

	if err := m1.operator().ChooseState(t.Context(), "m2"); err != nil {
		t.Fatal(err)
	}
	for i, s := range map[int]*running{0: m1, 2: m3} {
		m2.statusSays("the state of server " + cfgs[i].NodeName + " had diverged and was rebuilt")
		s.must("GET", "/v1/jobs/skipped-by-"+cfgs[i].NodeName, nil)
		if _, jobs := keptState(t, cfgs[i]); jobs != 1 {
			t.Errorf("the old state of %s has %d jobs", cfgs[i].NodeName, jobs)
		}
	}
	m2.until("the end of the split", func() bool { return m2.metric("orrery_state_split") == 0 })
	if audit := m2.must("GET", "/v1/audit", nil); !strings.Contains(audit, store.ActionChooseState) {
		t.Errorf("audit log: %s", audit)
	}
}

// takesOver makes a server the leader, while only one other is up.
func (r *running) takesOver(other *running) {
	r.t.Helper()
	leads := func(s *running) bool { code, _ := s.ask("GET", "/v1/isleader", nil); return code == http.StatusOK }
	r.until("the leadership", func() bool {
		if leads(other) {
			_ = other.operator().TransferLeader(r.t.Context()) // it is asked again
		}
		return leads(r)
	})
}

// m1 leads with a wrong state, and m3 is replaced. The restore has emptied the logs, so m3 needs m1's snapshot.
func TestAReplacedServerDoesNotOutvoteTheRightState_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	const job, confirmed = "skipped-by-m1", "has copied is confirmed"
	cfgs, servers := skippingTrio(t)
	m1, m2 := servers[0], servers[1]
	m1.restore([]byte(m1.must("GET", "/v1/snapshot", nil)), false)
	for _, s := range servers {
		s.logs(confirmed)
	}
	servers[2].stopCleanly()
	if err := os.RemoveAll(filepath.Join(cfgs[2].DataDir, "raft")); err != nil {
		t.Fatal(err)
	}
	m2.takesOver(m1)
	ran := filepath.Join(t.TempDir(), "ran")
	m2.must("PUT", "/v1/jobs/"+job, shell(job, "@manually", "echo started >> "+ran))
	m1.takesOver(m2)
	m1.must("GET", "/v1/snapshot", nil)

	var m3 *running
	for life := range 2 {
		if life > 0 {
			m3.stopCleanly()
		}
		m3 = beginSkipping(t, cfgs[2])
		m3.logs("none has a majority")
		m2.statusSays("m1 and m3 (jobs: 0), m2 (jobs: 1); a copied state has no vote, and m3 started from a copy")
		now := float64(time.Now().Unix())
		m2.until("a comparison", func() bool { return m2.metric("orrery_state_compared_timestamp_seconds") > now+2 })
		if strings.Contains(m2.log.String(), "has diverged") || !m2.has(job) {
			t.Fatal("the right state was outvoted")
		}
	}

	if err := m2.operator().ChooseState(t.Context(), "m2"); err != nil {
		t.Fatal(err)
	}
	m2.statusSays("the state of server m1 had diverged and was rebuilt")
	m2.statusSays("the state of server m3 had diverged and was rebuilt")
	m3.logs(confirmed)
	m1.must("POST", "/v1/jobs/"+job+"/run", nil)
	m1.until("one start", func() bool { return len(linesOf(ran)) == 1 })

	// The copies count again: they outvote m2 without an operator.
	m1.putManual("skipped-by-m2")
	m1.statusSays("the state of server m2 had diverged and was rebuilt")
}

func TestARestoreRaisesNoFalseAlarm_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	_, servers := skippingTrio(t)
	var backup bytes.Buffer
	servers[0].putManual("before")
	if err := servers[0].operator().Snapshot(t.Context(), &backup); err != nil {
		t.Fatal(err)
	}
	servers[0].putManual("after")
	servers[0].until("the restore", func() bool {
		return servers[0].operator().RestoreSnapshot(t.Context(), bytes.NewReader(backup.Bytes()), api.RestoreOptions{}) == nil
	})
	for _, s := range servers {
		s.until("the restored state", func() bool { return s.has("before") && !s.has("after") })
	}
	for _, s := range servers {
		s.comparesQuietly()
	}
}

// The survivors have logs of different lengths, so their states differ until one leads.
func TestARecoveredQuorumRaisesNoFalseAlarm_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	cfgs, servers := skippingTrio(t)
	servers[1].stopCleanly()
	servers[0].putManual("late")
	servers[0].stopCleanly()
	servers[2].stopCleanly()
	peers := fmt.Sprintf(`[{"id": "m1", "address": "127.0.0.1:%d"}, {"id": "m2", "address": "127.0.0.1:%d"}]`,
		cfgs[0].RPCPort, cfgs[1].RPCPort)
	for i := range 2 {
		if err := os.WriteFile(filepath.Join(cfgs[i].DataDir, "raft", "peers.json"), []byte(peers), 0o600); err != nil {
			t.Fatal(err)
		}
		servers[i] = beginSkipping(t, cfgs[i])
	}
	for _, s := range servers[:2] {
		s.until("the job", func() bool { return s.has("late") })
		s.comparesQuietly()
	}
}

// comparesQuietly waits for a comparison, and fails if any has found a difference.
func (r *running) comparesQuietly() {
	r.t.Helper()
	now := float64(time.Now().Unix())
	r.until("a comparison", func() bool { return r.metric("orrery_state_compared_timestamp_seconds") > now })
	if log := r.log.String(); strings.Contains(log, "has diverged") || strings.Contains(log, "none has a majority") {
		r.t.Error("a false alarm")
	}
}
