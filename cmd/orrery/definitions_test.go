//go:build !wasip1

package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// nasty are texts that encoders and parsers tend to mangle.
var nasty = rapid.OneOf(
	rapid.SampledFrom([]string{
		"", "07", "1.10", "+491701234567", "on", "No", "~", "null", "1e3", "0x1F", "2026-10-25", "12:30:00", "1_000",
		"*/5 * * * *", "@daily", "! a", "a: b", "a #b", "{{.X}}", "[ -f x ]",
		"\"a\" b", "'", "a\tb", "\ta", "a\nb", "a\n\n b \n", "\r\n", "a\r", "\\n", "\x00", "\u00a0", "\u2028", "\ufeff",
		"🚀", "“a”", "<&>",
	}),
	rapid.StringOf(rapid.SampledFrom([]rune("a0 :#-\n\t'\"\\,[]{}|>&*!%@`~?=\u00a0\r.é"))),
	rapid.String(),
)

// draw fills every field of a job definition with random values.
func draw(t *rapid.T, v reflect.Value, name string) {
	switch value := v.Addr().Interface().(type) {
	case *api.Time:
		if rapid.Bool().Draw(t, name) {
			value.Time = time.Unix(
				rapid.Int64Range(0, 4e9).Draw(t, name),
				rapid.Int64Range(0, 999_999_999).Draw(t, name),
			).UTC()
		}
		return
	case *api.Duration:
		*value = api.Duration(rapid.Int64Range(0, 1e16).Draw(t, name))
		return
	case *api.DurationOrDefault:
		*value = api.DurationOrDefault(rapid.Int64Range(0, 1e16).Draw(t, name))
		return
	case *api.Amount: // a number loses its leading zeros
		*value = api.Amount(fmt.Sprint(
			rapid.Int64Min(0).Draw(t, name),
			rapid.SampledFrom([]string{"", "GB", " MiB"}).Draw(t, name),
		))
		return
	case *api.Each:
		shards := rapid.IntRange(1, orrery.MaxItems).Draw(t, name)
		*value = rapid.SampledFrom([]api.Each{
			{Shards: shards},
			{Name: "n", Shards: shards},
			{Name: "n", From: "a." + nasty.Draw(t, name)},
			{Name: "n", List: rapid.SliceOfN(nasty, 0, 3).Draw(t, name)},
		}).Draw(t, name)
		return
	case *api.Steps:
		*value = rapid.SampledFrom([]api.Steps{nil, {"3"}, {"10%"}, {"1", "25%"}}).Draw(t, name)
		return
	case *api.Threshold:
		*value = rapid.SampledFrom([]api.Threshold{"", "3", "10%"}).Draw(t, name)
		return
	case *api.CountOrDefault:
		// An explicit 0, or any number.
		*value = api.CountOrDefault(rapid.OneOf(rapid.Just(orrery.NoHistory), rapid.IntRange(0, 1<<31-1)).Draw(t, name))
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			if f := v.Type().Field(i); f.Tag.Get("readOnly") == "" && f.Tag.Get("json") != "-" {
				draw(t, v.Field(i), name+"."+f.Name)
			}
		}
	case reflect.Pointer:
		if rapid.Bool().Draw(t, name) {
			v.Set(reflect.New(v.Type().Elem()))
			draw(t, v.Elem(), name)
		}
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		keys := rapid.SliceOfNDistinct(nasty, 0, 3, rapid.ID).Draw(t, name)
		for _, key := range keys {
			item := reflect.New(v.Type().Elem()).Elem()
			draw(t, item, name+"."+key)
			v.SetMapIndex(reflect.ValueOf(key), item)
		}
		if params, ok := v.Interface().(api.Params); ok {
			params.SetOrder(keys)
		}
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), rapid.IntRange(0, 2).Draw(t, name), 2))
		for i := range v.Len() {
			draw(t, v.Index(i), name)
		}
	case reflect.String:
		v.SetString(nasty.Draw(t, name))
	case reflect.Bool:
		v.SetBool(rapid.Bool().Draw(t, name))
	case reflect.Int:
		v.SetInt(rapid.Int64().Draw(t, name))
	case reflect.Float64:
		v.SetFloat(rapid.Float64().Draw(t, name))
	default:
		t.Fatalf("%s is a %s, which this test cannot generate yet", name, v.Type())
	}
}

// An export applies unchanged, in both formats and with Windows encodings.
func TestExportRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := make([]api.Job, rapid.IntRange(1, 3).Draw(t, "jobs"))
		for i := range want {
			draw(t, reflect.ValueOf(&want[i]).Elem(), "job")
			want[i].Name = fmt.Sprint(i, want[i].Name) // unique

			// Files have these in parallel and stop_after.
			want[i].Canary = nil
			want[i].StopAfterPercent = 0
			if want[i].Concurrency == "allow" {
				want[i].Concurrency = ""
			}
		}
		for _, format := range []string{"yaml", "json"} {
			var file bytes.Buffer
			if err := export(&file, format, api.KeysDkron, want); err != nil {
				t.Fatal(err)
			}
			for _, saved := range []string{file.String(), "\ufeff" + strings.ReplaceAll(file.String(), "\n", "\r\n")} {
				read, err := readDefinitions(strings.NewReader(saved), []string{"-"})
				if err != nil {
					t.Fatalf("%v, of\n%s", err, saved)
				}
				wanted, err := read.declaration("", true, false)
				if diff := cmp.Diff(want, wanted.Jobs, cmpopts.EquateEmpty()); err != nil || diff != "" {
					t.Fatalf("%v (-want +got):\n%s\nof\n%s", err, diff, saved)
				}
			}
		}
	})
}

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
				(code != exitUsage || !strings.Contains(stderr, c.blame+", so jobs of the cluster might be deleted") ||
					!strings.Contains(stderr, "--allow-empty")) {
				t.Errorf("%s, %s: exit code %d, %s", verb, name, code, stderr)
			}
			if c.blame == "" && stderr != "" {
				t.Errorf("%s, %s: %s", verb, name, stderr)
			}
			if _, stderr, code := run(t, c.stdin, append(args, "--allow-empty")...); stderr != "" ||
				(verb == "apply" && code != exitOK) {
				t.Errorf("%s, %s, allowed: exit code %d, %s", verb, name, code, stderr)
			}
		}
	}
}

func TestFoldersWithLinksAndCapitals(t *testing.T) {
	folder, other := t.TempDir(), t.TempDir()
	for path, name := range map[string]string{
		filepath.Join(folder, "B.YML"): "b",
		filepath.Join(other, "c.yaml"): "c",
	} {
		err := os.WriteFile(path, []byte("name: "+name+"\nschedule: '@daily'\nexecutor: a-plugin\n"), 0o600)
		if err != nil {
			t.Fatal(err)
		}
	}
	for name, to := range map[string]string{"linked": other, "loop": folder} {
		if err := os.Symlink(to, filepath.Join(folder, name)); err != nil {
			t.Fatal(err)
		}
	}
	all, err := readDefinitions(nil, []string{folder})
	if err != nil || len(all.jobs) != 2 || all.jobs[0].Job.Name != "b" || all.jobs[1].Job.Name != "c" {
		t.Errorf("%v, %v", all, err)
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
		if code != exitUsage || !strings.Contains(stderr, want) {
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
		case c.pass && (code != exitOK || !named || !strings.Contains(stdout, "a ")):
			t.Errorf("%s: exit code %d, %s%s", name, code, stdout, stderr)
		case !c.pass && (code != exitUsage || !strings.Contains(stderr, name+":")):
			t.Errorf("%s: exit code %d, %s%s", name, code, stdout, stderr)
		}
		if _, stderr, code := run(t, "", "job", "validate", "-f", filepath.Join(folder, name)); code != exitUsage {
			t.Errorf("%s alone: exit code %d, %s", name, code, stderr)
		}
	}
}
