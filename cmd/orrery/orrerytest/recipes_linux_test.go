package orrerytest

import (
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/podmantest"
)

// recipe follows a section of docs/jobs/recipes.md, block by block, as an admin of a real cluster.
type recipe struct {
	session
	text    string // what is left of the section
	env     []string
	cluster *live.Cluster
}

var recipeBlock = regexp.MustCompile("(?s)```(\\w+)\n(.*?)```")

// newRecipe reads a section. The test fails unless it runs all of its blocks.
func newRecipe(t *testing.T, heading string) *recipe {
	return followText(t, docSection(t, "docs/jobs/recipes.md", heading))
}

// followText is newRecipe for any text of the manual.
func followText(t *testing.T, text string) *recipe {
	t.Parallel()
	r := &recipe{session: session{T: t, dir: t.TempDir()}, text: text}
	t.Cleanup(func() {
		if left := recipeBlock.FindString(r.text); left != "" && !t.Failed() && !t.Skipped() {
			t.Errorf("this block was not run:\n%s", left)
		}
	})
	return r
}

// start starts one server for each set of configuration keys. The schedule is paused, so that the time of day
// does not matter.
func (r *recipe) start(servers ...map[string]any) {
	programs, err := live.Build{}.Make(r.Context())
	if err != nil {
		r.Fatal(err)
	}
	bin := r.TempDir()
	if err := os.Symlink(programs.Agent, filepath.Join(bin, "orrery")); err != nil {
		r.Fatal(err)
	}
	path := "PATH=" + bin + ":" + os.Getenv("PATH")
	options := live.Options{
		Programs: programs, Servers: len(servers), Direct: true, Env: []string{path}, Own: map[string]map[string]any{},
		Settings: map[string]any{"api-token": []string{auth.TokenLine("anna", "admin", "admin")}},
	}
	for i, keys := range servers {
		options.Own[fmt.Sprint("m", i+1)] = keys
	}
	r.cluster, err = live.New(options)
	if err != nil {
		r.Fatal(err)
	}
	r.Cleanup(func() { r.cluster.Close() })
	if err := r.cluster.Start(); err != nil {
		r.Fatal(err)
	}
	address := r.cluster.Members()[len(servers)-1].URL()
	r.addr = strings.Replace(address, "://", "://x:admin@", 1)
	r.env = []string{path, "HOME=" + r.dir, "ORRERY_ADDR=" + address, "ORRERY_TOKEN=admin"}
	r.poll(func() error { // quotas are refused until the state has this release's version
		_, err := r.try("{scope: shop, run_as: any, quotas: {jobs: 10}}", "job apply -f -", exit.OK)
		return err
	})
	r.do("pause --yes")
}

// next returns the next block, and the text before it.
func (r *recipe) next(language string) (before, block string) {
	r.Helper()
	at := recipeBlock.FindStringSubmatchIndex(r.text)
	if at == nil || r.text[at[2]:at[3]] != language {
		r.Fatalf("the next block is not in %s:\n%s", language, r.text)
	}
	before = r.text[:at[0]]
	block = r.text[at[4]:at[5]]
	r.text = r.text[at[1]:]
	return before, block
}

// save writes the next block to the file that the text before it names last, with pairs of old and new text replaced.
func (r *recipe) save(replacements ...string) {
	r.Helper()
	before, block := r.next("yaml")
	names := regexp.MustCompile(`\w+\.yml`).FindAllString(before, -1)
	if names == nil {
		r.Fatalf("no file is named for:\n%s", block)
	}
	r.write(names[len(names)-1], strings.NewReplacer(replacements...).Replace(block))
}

// enter runs the next block, which must succeed without a warning and print all the patterns.
func (r *recipe) enter(patterns ...string) {
	r.Helper()
	_, block := r.next("sh")
	output := r.shell(block)
	if strings.Contains(output, "warning:") {
		r.Errorf("a warning:\n%s", output)
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(output) {
			r.Fatalf("no %q in:\n%s", pattern, output)
		}
	}
}

func (r *recipe) shell(script string) string {
	r.Helper()
	ctx, cancel := context.WithTimeout(r.Context(), patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-e", "-o", "pipefail", "-c", script)
	cmd.Dir = r.dir
	cmd.Env = r.env
	cmd.WaitDelay = 10 * time.Second
	output, err := cmd.CombinedOutput()
	if err != nil {
		r.Fatalf("%s: %v:\n%s", script, err, output)
	}
	r.Logf("%s%s", script, output)
	return string(output)
}

func TestRecipeAppliesJobsFromGit_long(t *testing.T) {
	longtest.Only(t)
	r := newRecipe(t, "Apply jobs from git by a job")
	r.start(nil)
	r.shell("git init -q repository; mkdir repository/jobs")
	commit := func(definitions string) {
		r.write("repository/jobs/all.yml", definitions)
		r.shell("cd repository; git add .; git -c user.name=anna -c user.email=anna@example.com commit -qm 'change the jobs'")
	}
	const sitemap = "- {name: sitemap, schedule: '@daily', command: 'true'}\n"
	commit(sitemap + "- {name: feed, schedule: '@daily', command: 'true'}\n")
	r.save(
		"https://git.example.com/shop.git",
		"file://"+r.dir+"/repository",
		"https://orrery.example.com",
		r.cluster.Members()[0].URL(),
	)
	r.enter("change the jobs")
	r.do("job list --scope shop", "feed", "sitemap")

	commit(sitemap + "- {name: stock, schedule: never, command: 'true'}\n")
	r.pipe("", "job run sync-shop --wait", exit.Failed, `all\.yml:2`)
	r.do("job get feed")

	commit(sitemap)
	r.do("job run sync-shop --wait")
	r.pipe("", "job get feed", exit.NotFound)
	r.do("job list", "sitemap", "sync-shop")

	commit(sitemap + "- {name: sync-shop, schedule: '@daily', command: 'echo taken over'}\n")
	r.pipe("", "job run sync-shop --wait", exit.Failed)
	r.do("job get sync-shop", "git clone")
}

func TestRecipeRunsInTwoSites_long(t *testing.T) {
	longtest.Only(t)
	r := newRecipe(t, "Run in two sites")
	var servers []map[string]any
	for _, row := range regexp.MustCompile(`(?m)^\| s\d \| .* \| (.*) \|$`).FindAllStringSubmatch(r.text, -1) {
		servers = append(servers, keysOf(t, "{"+strings.ReplaceAll(row[1], "`", "")+"}"))
	}
	if len(servers) != 3 {
		t.Fatalf("the table has %d servers, want 3", len(servers))
	}
	r.start(servers...)
	r.until("member list", `(?s)(m\d [^\n]* alive .*){3}`)
	r.save()
	r.enter()
	runsOn := func(job, member string) {
		t.Helper()
		r.do("job run " + job + " --wait --patience 1m")
		r.until("execution list --limit 1 "+job, "succeeded .*"+member)
	}
	runsOn("backup-berlin", "m1")
	runsOn("backup-paris", "m2")

	berlin := r.cluster.Member("m1")
	if err := berlin.PowerLoss(); err != nil {
		t.Fatal(err)
	}
	r.until("member list", `m1 .* failed`)
	r.until("health")
	waiting := r.id("job run backup-berlin --patience 1m")
	runsOn("billing", "m2")
	r.until("execution list --limit 1 backup-berlin", "queued")

	if err := berlin.Start(); err != nil {
		t.Fatal(err)
	}
	r.until("execution list --limit 1 backup-berlin", waiting+" .*succeeded .*m1")
}

func keysOf(t *testing.T, text string) (keys map[string]any) {
	if err := yaml.Unmarshal([]byte(text), &keys); err != nil {
		t.Fatal(err)
	}
	return keys
}

func TestRecipeReplacesACronJob_long(t *testing.T) {
	longtest.Only(t)
	r := newRecipe(t, "Move from Kubernetes CronJobs")
	socket := podmantest.Start(t)
	program := map[string]string{"app/report": "#!/bin/sh\necho \"report $*, password of ${#PGPASSWORD} bytes\"\n"}
	podmantest.Import(t, socket, "registry.example.com/report:3", podmantest.BusyboxLayer(t, program))
	r.start(map[string]any{"docker": "unix://" + socket})
	r.until("member list", "docker")
	r.write("password", "correct-horse\n")
	r.save()
	r.enter(`report --date \d{4}-\d\d-\d\d, password of 13 bytes`)
	r.do("job list --disabled true", "nightly-report")
	r.enter()
	r.do("job list --disabled false", "nightly-report")
}

// Each program that an everyday recipe calls fails in turn, and the job must then fail too.
func TestEverydayRecipesNoticeAFailure_long(t *testing.T) {
	s := newSession(t)
	calls := map[string]string{
		"backup": "tar mv", "largest-logs": "du sort", "mirror": "rsync", "disk-space": "df", "dump": "pg_dump gzip mv",
	}
	for _, block := range recipeBlock.FindAllStringSubmatch(docSection(t, "docs/jobs/recipes.md", "Everyday jobs"), -1) {
		var job map[string]any
		if block[1] != "yaml" || yaml.Unmarshal([]byte(block[2]), &job) != nil || calls[job["name"].(string)] == "" {
			continue
		}
		name := job["name"].(string)
		programs := strings.Fields(calls[name])
		delete(calls, name)
		bin := t.TempDir()
		maps.Copy(job, map[string]any{"schedule": "@manually", "retries": 0, "env": map[string]string{"PATH": bin + ":$PATH"}})
		definition, _ := yaml.Marshal(job)
		s.apply(strings.ReplaceAll(string(definition), "/var/tmp", s.dir))
		for _, broken := range append(programs, "") {
			want := exit.OK
			for _, program := range programs {
				text := "#!/bin/sh\ncat\n"
				if program == broken {
					text, want = "#!/bin/sh\nexit 1\n", exit.Failed
				}
				if err := os.WriteFile(filepath.Join(bin, program), []byte(text), 0o755); err != nil {
					t.Fatal(err)
				}
			}
			s.pipe("", "job run --wait "+name, want)
		}
	}
	if len(calls) > 0 {
		t.Errorf("the page lacks %v", calls)
	}
}
