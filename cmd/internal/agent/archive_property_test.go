package agent_test

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/fixedseed"
)

var archiveLives = flag.Uint64("archive.lives", 8, "how many random lives of an archive to try")

// After random runs, moves, deletions, restores and outages on a real agent, every list, for every role, has what
// really ran or names its gap. So that warnings alone do not pass, what no step has destroyed must be listed, and
// nothing may warn until a step has destroyed something.
func TestEveryListIsCompleteOrNamesItsGap_long(t *testing.T) {
	longtest.Only(t)
	const steps = 24
	for n := range *archiveLives {
		seed := fixedseed.Seed() + n
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			l := newArchiveLife(t, seed)
			for i := range steps {
				choices := harmlessSteps
				if i >= steps/3 && l.random.IntN(3) == 0 {
					choices = harmfulSteps
				}
				l.runSome(1)
				step := pickOne(l.random, choices)
				t.Log(step.name)
				step.do(l)
				l.checkLists()
			}
		})
	}
}

type archiveStep struct {
	name string
	do   func(*archiveLife)
}

var harmlessSteps = []archiveStep{
	{"flush", (*archiveLife).flush},
	{"delete a job", (*archiveLife).deleteJob},
	{"replace a team", (*archiveLife).replaceTeam},
	{"take a snapshot", (*archiveLife).takeSnapshot},
	{"restore", (*archiveLife).restore},
	{"unmount for a while", (*archiveLife).unmount},
	{"copy, then move", (*archiveLife).copyThenMove},
	{"move, then copy", (*archiveLife).moveThenCopy},
}

var harmfulSteps = []archiveStep{
	{"move without copying", (*archiveLife).moveWithoutCopying},
	{"delete a file and the indexes", (*archiveLife).deleteFile},
	{"run with history: 0", (*archiveLife).runWithoutHistory},
	{"turn off for a while", (*archiveLife).turnOff},
	{"lose the cluster, and rebuild it", (*archiveLife).rebuild},
}

var (
	lifeTeams = []string{"shop", "data"}
	lifeRoles = []string{"read", "run", "write", "admin"}
	lifeJobs  = []string{"shop-bill", "shop-mail", "data-load"} // each begins with its team
)

func teamOfJob(job string) string {
	team, _, _ := strings.Cut(job, "-")
	return team
}

func pickOne[T any](random *rand.Rand, from []T) T { return from[random.IntN(len(from))] }

// archiveLife is a cluster with an archive, and what has really happened to them.
type archiveLife struct {
	t      *testing.T
	random *rand.Rand
	root   string // has the archive's folders, and the file to which jobs append their ids

	agent    *running
	tokens   map[string]string // by team and role
	folder   string
	snapshot []byte

	runs   []*realRun
	harmed bool // a step may have destroyed history
	away   bool // the archive's files cannot be read now
}

// realRun is a run whose process has reported itself.
type realRun struct {
	id, job       string
	after, before time.Time // around its creation and its audit entry
	flushed       bool
	mayBeLost     bool
	ofFormerTeam  bool
}

func newArchiveLife(t *testing.T, seed uint64) *archiveLife {
	l := &archiveLife{t: t, random: rand.New(rand.NewPCG(seed, 0)), root: t.TempDir(), tokens: map[string]string{}}
	l.startCluster()
	l.setArchive(l.newFolder())
	for _, team := range lifeTeams {
		l.createTeam(team)
	}
	l.takeSnapshot()
	return l
}

func (l *archiveLife) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

func (l *archiveLife) startCluster() {
	l.agent = startGuarded(l.t, guarded(l.t, devConfig(l.t)))[0]
}

func (l *archiveLife) newFolder() string {
	folder, err := os.MkdirTemp(l.root, "archive")
	l.must(err)
	return folder
}

func (l *archiveLife) setArchive(folder string) {
	l.folder = folder
	l.agent.must("PUT", "/v1/archive", map[string]string{"url": "file://" + folder})
}

func (l *archiveLife) createTeam(team string) {
	l.agent.must("PUT", "/v1/scopes/"+team, map[string]any{"scope": team, "run_as": []string{"any"}})
	for _, role := range lifeRoles {
		token := fmt.Sprintf("%s-%s-%d", team, role, len(l.runs))
		request := api.TokenRequest{Name: token, Role: role, Scope: team, Hash: auth.HashOf(token)}
		l.agent.must("POST", "/v1/tokens", request)
		l.tokens[team+role] = token
	}
}

// runSome runs a job up to three times, with this value of the key history.
func (l *archiveLife) runSome(history int) (runs []*realRun) {
	name, ledger := pickOne(l.random, lifeJobs), filepath.Join(l.root, "ledger")
	job := shell(name, "@manually", "echo $ORRERY_EXECUTION >> "+ledger)
	job["scope"] = teamOfJob(name)
	job["history"] = history
	for range 1 + l.random.IntN(3) {
		// The stamp of an edit is in the cluster's time, which can be some milliseconds behind this machine's.
		var edited api.Job
		job["description"] = fmt.Sprint("run ", len(l.runs))
		l.must(json.Unmarshal([]byte(l.agent.must("PUT", "/v1/jobs/"+name, job)), &edited))
		run := &realRun{job: name, after: edited.UpdatedAt}
		l.agent.must("POST", "/v1/jobs/"+name+"/run", map[string]any{})
		run.before = time.Now()
		l.agent.until("the end of the run", func() bool {
			text, _ := os.ReadFile(ledger)
			run.id = strings.Join(strings.Fields(string(text))[len(l.runs):], " and ")
			return run.id != "" && strings.TrimSpace(l.agent.must("GET", "/v1/busy", nil)) == "[]"
		})
		l.t.Logf("  %s ran as %s at %s", name, run.id, run.after.Format(time.StampMilli))
		l.runs = append(l.runs, run)
		runs = append(runs, run)
	}
	return runs
}

func (l *archiveLife) mayLose(runs ...*realRun) {
	l.harmed = true
	for _, run := range runs {
		run.mayBeLost = true
	}
}

// flush waits until no row waits. Unlike the command, it outlasts the errors of an outage that has just ended.
func (l *archiveLife) flush() {
	l.agent.until("a flush", func() bool { return l.agent.operator().FlushArchive(l.t.Context(), func(uint64) {}) == nil })
	for _, run := range l.runs {
		run.flushed = true
	}
}

func (l *archiveLife) deleteJob() { l.deleteIfThere(pickOne(l.random, lifeJobs)) }

func (l *archiveLife) deleteIfThere(job string) {
	if code, _ := l.agent.ask("GET", "/v1/jobs/"+job, nil); code != http.StatusNotFound {
		l.agent.must("DELETE", "/v1/jobs/"+job, nil)
	}
}

// replaceTeam gives the name of a scope to another team. No later restore brings the former team back.
func (l *archiveLife) replaceTeam() {
	team := pickOne(l.random, lifeTeams)
	for _, job := range lifeJobs {
		if teamOfJob(job) == team {
			l.deleteIfThere(job)
		}
	}
	var tokens []struct{ ID any }
	l.must(json.Unmarshal([]byte(l.agent.must("GET", "/v1/tokens?scope="+team, nil)), &tokens))
	for _, token := range tokens {
		l.agent.must("DELETE", fmt.Sprint("/v1/tokens/", token.ID), nil)
	}
	l.agent.must("DELETE", "/v1/scopes/"+team, nil)
	for _, run := range l.runs {
		run.ofFormerTeam = run.ofFormerTeam || teamOfJob(run.job) == team
	}
	l.createTeam(team)
	l.takeSnapshot()
}

func (l *archiveLife) takeSnapshot() { l.snapshot = []byte(l.agent.must("GET", "/v1/snapshot", nil)) }

// restore may leave out the archive's address. The one in the snapshot is outdated after a move.
func (l *archiveLife) restore() { l.restoreWith(pickOne(l.random, []string{"", "file://" + l.folder})) }

func (l *archiveLife) restoreWith(archiveURL string) {
	how := api.RestoreOptions{Archive: api.ArchiveAddress{URL: archiveURL}}
	var err error
	l.agent.until("a restore", func() bool {
		err = l.agent.operator().RestoreSnapshot(l.t.Context(), bytes.NewReader(l.snapshot), how)
		return check.CodeOf(err) != check.Unavailable
	})
	l.must(err)
	l.agent.must("GET", "/v1/jobs?consistent=true", nil)
}

// unmount leaves an empty mount point for a while. What is written there is lost.
func (l *archiveLife) unmount() {
	l.must(os.Rename(l.folder, l.folder+".share"))
	l.must(os.MkdirAll(l.folder, 0o755))
	l.runSome(1)
	if err := l.agent.operator().FlushArchive(l.t.Context(), func(uint64) {}); err == nil {
		l.t.Fatal("a flush to the mount point has succeeded")
	}
	l.checkListsWhileAway()
	l.must(os.Rename(l.folder, filepath.Join(l.newFolder(), "hidden")))
	l.must(os.Rename(l.folder+".share", l.folder))
	l.flush()
}

func (l *archiveLife) checkListsWhileAway() {
	l.away = true
	l.checkLists()
	l.away = false
}

// copyObjects replaces objects of the same name, such as indexes. It is repeated if a temporary file vanishes.
func (l *archiveLife) copyObjects(from, to string) {
	l.agent.until("a copy", func() bool { return exec.Command("cp", "-R", from+"/.", to).Run() == nil })
}

func (l *archiveLife) copyThenMove() {
	to := l.newFolder()
	l.flush()
	l.copyObjects(l.folder, to)
	l.setArchive(to)
}

func (l *archiveLife) moveThenCopy() {
	from := l.folder
	l.setArchive(l.newFolder())
	l.runSome(1)
	l.flush()
	l.checkListsWhileAway()
	l.copyObjects(from, l.folder)
	l.flush()
}

func (l *archiveLife) moveWithoutCopying() {
	l.setArchive(l.newFolder())
	l.mayLose(l.runs...)
}

func (l *archiveLife) deleteFile() {
	l.flush()
	find := func(pattern string) []string {
		found, err := filepath.Glob(filepath.Join(l.folder, "runs", pattern))
		l.must(err)
		return found
	}
	l.must(os.Remove(pickOne(l.random, find("*/*/*/*.jsonl.gz"))))
	for _, index := range append(find("index*"), find("*/*/*/index*")...) {
		l.must(os.RemoveAll(index))
	}
	l.mayLose(l.runs...)
}

func (l *archiveLife) runWithoutHistory() { l.mayLose(l.runSome(0)...) }

func (l *archiveLife) mayLoseUnflushed() {
	for _, run := range l.runs {
		if !run.flushed {
			l.mayLose(run)
		}
	}
}

func (l *archiveLife) turnOff() {
	l.agent.must("DELETE", "/v1/archive", nil)
	l.runSome(1)
	l.deleteJob()
	l.mayLoseUnflushed()
	l.checkListsWhileAway()
	l.setArchive(l.folder)
}

func (l *archiveLife) rebuild() {
	l.agent.stopCleanly()
	l.mayLoseUnflushed()
	l.startCluster()
	l.restore()
	l.checkListsWhileAway()
	l.setArchive(l.folder)
}
