package orrerytest

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// savedReleases has the version of the state of each release in convert/testdata/releases. The script save there says
// what each has stored and answered.
var savedReleases = map[string]int{"preview-1": 2, "preview-2": 5, "1.0.0": 6, "1.1.0": 7, "1.2.0": 8, "1.3.0": 9}

// saved is the unpacked data of a release, and the agent that runs on them.
type saved struct {
	session
	version int
	token   string
}

func unpack(t *testing.T, release, dir string) saved {
	packed := filepath.Join("..", "internal", "convert", "testdata", "releases", release+".tar.gz")
	if said, err := exec.Command("tar", "-xzf", packed, "--no-same-owner", "-C", dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, said)
	}
	version := savedReleases[release]
	token, _ := os.ReadFile(filepath.Join(dir, "root-token")) // the previews have none
	return saved{session{t, fmt.Sprintf("http://127.0.9.%d:8080", version), dir}, version, strings.TrimSpace(string(token))}
}

// unpackInPlace unpacks the data where they were saved, because the state has the path of the archive.
func unpackInPlace(t *testing.T, release string) saved {
	dir := "/tmp/orrery-" + release
	_ = os.RemoveAll(dir) // of a test that was killed
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	s := unpack(t, release, dir)
	t.Setenv("ORRERY_TOKEN", s.token)
	return s
}

// start runs this release's agent on a data directory until stop is called, which returns its log.
func (s saved) start(dataDir string) (stop func() string) {
	programs, err := live.Build{}.Make(s.Context())
	if err != nil {
		s.Fatal(err)
	}
	var log strings.Builder
	host := fmt.Sprint("127.0.9.", s.version)
	agent := exec.Command(programs.Agent, "agent", "--config", "orrery.yml", "--data-dir", dataDir,
		"--bind-addr", host+":8946", "--http-addr", host+":8080")
	agent.Dir, agent.Stderr, agent.Env = s.dir, &log, append(os.Environ(), "TZ=UTC")
	if err := agent.Start(); err != nil {
		s.Fatal(err)
	}
	stop = sync.OnceValue(func() string {
		_ = agent.Process.Signal(syscall.SIGTERM)
		_ = agent.Wait() // the log says why it has failed
		return log.String()
	})
	s.Cleanup(func() {
		if log := stop(); s.Failed() {
			s.Log(log)
		}
	})
	s.until("job list")
	return stop
}

// objects is a list in an answer.
type objects []map[string]any

func (s saved) decode(from io.Reader) (list objects) {
	s.Helper()
	if err := json.NewDecoder(from).Decode(&list); err != nil {
		s.Fatal(err)
	}
	return list
}

// then returns what the release has answered, or nil if it did not know the request.
func (s saved) then(name string) objects {
	file, err := os.Open(filepath.Join(s.dir, "answers", strings.ReplaceAll(name, "/", "_")+".json"))
	if err != nil {
		return nil
	}
	defer file.Close()
	return s.decode(file)
}

func (s saved) now(path string) objects {
	s.Helper()
	request, _ := http.NewRequestWithContext(s.Context(), http.MethodGet, s.addr+path, nil)
	if s.token != "" {
		request.Header.Set("Authorization", "Bearer "+s.token)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		s.Fatal(err)
	}
	defer response.Body.Close()
	return s.decode(response.Body)
}

// lines returns some fields of each object, sorted. It leaves out the job deploy, whose approval has expired by now.
func (list objects) lines(fields string) (lines []string) {
	for _, object := range list {
		line := ""
		for field := range strings.FieldsSeq(fields) {
			line += fmt.Sprintf("%s=%v ", field, object[field])
		}
		if !strings.Contains(line, "=deploy ") {
			lines = append(lines, line)
		}
	}
	return slices.Sorted(slices.Values(lines))
}

func (s saved) compare(what string, then, now objects, fields string) {
	s.Helper()
	if diff := cmp.Diff(then.lines(fields), now.lines(fields)); then != nil && diff != "" {
		s.Errorf("%s (-then +now):\n%s", what, diff)
	}
}

// compareAnswers compares what the agent answers with what the release did.
func (s saved) compareAnswers() {
	s.Helper()
	fieldsByPath := map[string]string{
		"/v1/jobs":               "name schedule timezone parent_job executor success_count error_count last_success last_error",
		"/v1/secrets":            "name set_at jobs",
		"/v1/pauses":             "name definition",
		"/v1/calendars":          "name definition",
		"/v1/jobs/bill/bookings": "key at values",
	}
	for _, job := range s.then("/v1/jobs") {
		name := job["name"].(string)
		fieldsByPath["/v1/jobs/"+name+"/executions"] = "job_name id attempt state started_at finished_at output"
		if then := s.then("next-" + name); then != nil {
			now := s.decode(strings.NewReader(s.do("job next " + name + " --count 366 -o json")))
			s.compare("the due times of "+name, then, now, "due")
		}
	}
	for path, fields := range fieldsByPath {
		then := s.then(path)
		if then == nil {
			continue
		}
		if path == "/v1/pauses" && s.version < 7 { // a pause held only due times, which now takes a key
			then[0]["definition"].(map[string]any)["holds"] = "due"
		}
		s.compare(path, then, s.now(path), fields)
	}
}

// checkJobs runs the jobs whose texts or secrets an upgrade could have damaged.
func (s saved) checkJobs() {
	s.Helper()
	s.do("job run quoted --wait")
	s.compare("the output of quoted", s.then("/v1/jobs/quoted/executions"), s.now("/v1/jobs/quoted/executions?limit=1"), "output")
	if s.version >= 5 {
		s.do("job run secret --wait")
	}
	s.pipe(s.do("job export"), "job plan -f -", exit.OK) // no changes
}

// checkNotes checks that status lists the jobs whose meaning has changed, until somebody accepts that.
func (s saved) checkNotes() {
	s.Helper()
	for job, isChanged := range map[string]bool{"braces": s.version < 6, "limited": s.version < 8, "quoted": s.version < 6, "first": false} {
		isListed := func() bool {
			stdout, _, _ := run(s.T, "", "status", "-o", "json", "--addr", s.addr)
			return strings.Contains(stdout, "the upgrade has changed job "+job)
		}
		if isListed() != isChanged {
			s.Errorf("status lists the job %s: %t", job, !isChanged)
		}
		if isChanged {
			s.do("problem acknowledge upgraded:" + job)
			if isListed() {
				s.Errorf("status still lists the job %s", job)
			}
		}
	}
	if s.version < 6 {
		s.do("job get braces -o json", `"disabled": true`)
	}
}

func TestTheDataDirectoryOfEachReleaseOpensWhole_long(t *testing.T) {
	longtest.Only(t)
	for release := range savedReleases {
		t.Run(release, func(t *testing.T) {
			s := unpackInPlace(t, release)
			stop := s.start("data")
			s.compareAnswers()
			if s.version >= 8 {
				s.pipe("", "status", 1, "job broken failed", "job items failed")
			}
			if log := stop(); !strings.Contains(log, "converted the state") {
				t.Errorf("it has converted nothing:\n%s", log)
			}

			stop = s.start("data")
			s.compareAnswers() // so nothing has run again
			s.checkJobs()
			s.checkNotes()
			if s.version >= 7 {
				s.do("archive flush")
			}
			if log := stop(); strings.Contains(log, "converting") {
				t.Errorf("it has converted the state again:\n%s", log)
			}
		})
	}
}

func TestTheBackupOfEachReleaseRestoresWhole_long(t *testing.T) {
	longtest.Only(t)
	for release := range savedReleases {
		t.Run(release, func(t *testing.T) {
			s := unpackInPlace(t, release)
			s.start("empty")
			s.do("snapshot restore --force " + filepath.Join(s.dir, "backup.snapshot"))
			s.compareAnswers()
			s.checkJobs()
			s.checkNotes()
		})
	}
}

func TestTheArchiveOfEachReleaseHasItsExecutions(t *testing.T) {
	for _, release := range []string{"1.1.0", "1.2.0", "1.3.0"} {
		s := unpack(t, release, t.TempDir())
		bucket, err := archive.Open(archive.Location{URL: "file://" + filepath.Join(s.dir, "archive")}, nil)
		if err != nil {
			t.Fatal(err)
		}
		page := archive.NewReader(bucket).Finish(t.Context(), archive.NewSearch(archive.Query{Limit: 1000}), 0)
		archived := map[float64]string{}
		for _, row := range page.Rows {
			archived[float64(row.GetExecution().GetId())] = row.GetExecution().GetJobName()
		}
		for _, job := range []string{"tick", "second", "broken", "bill", "items"} {
			executions := s.then("/v1/jobs/" + job + "/executions")
			if len(executions) == 0 || slices.ContainsFunc(executions, func(x map[string]any) bool {
				return archived[x["group"].(float64)] != job
			}) {
				t.Errorf("%s: the archive lacks an execution of %s: it has %v; %v %v", release, job, archived, page.Away, page.Unreadable)
			}
		}
	}
}
