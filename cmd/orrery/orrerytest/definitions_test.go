package orrerytest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

// A failed command can leave an empty file behind.
func TestPruneRefusesFilesWithoutJobs(t *testing.T) {
	agent := newFakeAgent(t)
	folder := t.TempDir()
	write := func(name, data string) string {
		path := filepath.Join(folder, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(data), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	full := write("full.yml", "name: a\nschedule: '@daily'\nexecutor: shell\n")
	for name, c := range map[string]struct {
		files []string
		stdin string
		blame string // "" if the prune succeeds
	}{
		"nothing at stdin":          {[]string{"-"}, "", "stdin"},
		"comments":                  {[]string{write("comments.yml", "# none\n---\n# none\n")}, "", "comments.yml"},
		"an empty list":             {[]string{write("list.json", "[]")}, "", "list.json"},
		"null":                      {[]string{write("null.yml", "jobs: ~\n")}, "", "null.yml"},
		"an empty file beside jobs": {[]string{full, write("empty.yml", "")}, "", "empty.yml"},
		"a folder without jobs":     {[]string{filepath.Dir(write("without/a.yml", "# none\n"))}, "", "without"},
		"a folder with a blank one": {
			[]string{filepath.Dir(write("blank/a.yml", "name: a\n")), filepath.Dir(write("blank/b.yml", "\r\n"))}[:1],
			"",
			"b.yml",
		},
		"a folder with comments": {
			[]string{filepath.Dir(write("some/a.yml", "name: a\n")), filepath.Dir(write("some/b.yml", "# none\n"))}[:1],
			"",
			"",
		},
		"jobs": {[]string{full}, "", ""},
	} {
		for _, verb := range []string{"apply", "plan"} {
			args := []string{"job", verb, "--prune", "--addr", agent.server.URL}
			for _, file := range c.files {
				args = append(args, "-f", file)
			}
			_, stderr, code := run(t, c.stdin, args...)
			if c.blame != "" &&
				(code != exit.Usage || !strings.Contains(stderr, c.blame+", so jobs of the cluster might be deleted") ||
					!strings.Contains(stderr, "--allow-empty")) {
				t.Errorf("%s, %s: exit code %d, %s", verb, name, code, stderr)
			}
			if c.blame == "" && stderr != "" {
				t.Errorf("%s, %s: %s", verb, name, stderr)
			}
			if _, stderr, code := run(t, c.stdin, append(args, "--allow-empty")...); stderr != "" ||
				(verb == "apply" && code != exit.OK) {
				t.Errorf("%s, %s, allowed: exit code %d, %s", verb, name, code, stderr)
			}
		}
	}
}

// No error hides another.
func TestValidateReportsAllErrors(t *testing.T) {
	_, stderr, code := run(t, `name: a
schedule: "61 * * * *"
executor: shell
timeout: nope
executor_config: {command: date, timeout: soon, mem_limit: lots}
notify: {slow_after: never, on: sometimes, after: {url: "ftp://x"}}
`, "job", "validate", "-f", "-")
	for _, want := range []string{
		"stdin:2:12: ", `stdin:4:10: job "a": timeout: "nope": expected a duration`, "stdin:5:43: ", "stdin:5:60: ",
		"stdin:6:22: ", "stdin:6:33: ", "stdin:6:57: ",
	} {
		if code != exit.Usage || !strings.Contains(stderr, want) {
			t.Errorf("exit code %d, and nothing about %s:\n%s", code, want, stderr)
		}
	}
}

// Files that define no jobs are listed and skipped, even if they are not valid YAML. A broken job is never skipped.
func TestFoldersWithOtherFiles(t *testing.T) {
	const job = "name: a\nschedule: '@daily'\nexecutor: shell\nexecutor_config: {command: date}\n"
	for name, c := range map[string]struct {
		data string
		pass bool
	}{
		".gitlab-ci.yml": {
			"stages: [test]\nimage: alpine\ntest:\n  stage: test\n  needs: []\n  script: [make]\n", true,
		},
		"gitlab.yml": {"test:\n  script:\n  - !reference [.setup, script]\n", true},
		"ci.yml": {
			"name: CI\non:\n  schedule:\n  - cron: '0 0 * * *'\njobs:\n  test: {runs-on: ubuntu-latest}\n", true,
		},
		"docker-compose.yml":          {"name: shop\nservices:\n  db: {image: postgres, command: postgres}\n", true},
		"playbook.yml":                {"- hosts: all\n  tasks: []\n", true},
		"deployment.yaml":             {"apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: a}\nspec: {}\n", true},
		"package.json":                {`{"name": "shop", "version": "1.0.0", "scripts": {"test": "x"}}`, true},
		".yamllint.yml":               {"- words\n", true},
		"misspelt.yml":                {"name: b\nschedul: '@daily'\nexecuter: shell\n", false},
		"with-another-schedulers.yml": {"name: b\ncron: '@daily'\ncmd: date\n", false},
		"broken-child.yml":            {"name: b\nneeds: [{job: a}\ncommand: date\n", false},
		"broken.yml":                  {"name: b\nschedule: '@daily'\nexecutor: [shell\n", false},
	} {
		folder := t.TempDir()
		for file, data := range map[string]string{"jobs.yml": job, name: c.data} {
			if err := os.WriteFile(filepath.Join(folder, file), []byte(data), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		stdout, stderr, code := run(t, "", "job", "validate", "-f", folder)
		named := strings.Contains(stderr, "skipped files that define no jobs: "+filepath.Join(folder, name)+"\n")
		switch {
		case c.pass && (code != exit.OK || !named || !strings.Contains(stdout, "a ")):
			t.Errorf("%s: exit code %d, %s%s", name, code, stdout, stderr)
		case !c.pass && (code != exit.Usage || !strings.Contains(stderr, name+":")):
			t.Errorf("%s: exit code %d, %s%s", name, code, stdout, stderr)
		}
		if _, stderr, code := run(t, "", "job", "validate", "-f", filepath.Join(folder, name)); code != exit.Usage {
			t.Errorf("%s alone: exit code %d, %s", name, code, stderr)
		}
	}
}
