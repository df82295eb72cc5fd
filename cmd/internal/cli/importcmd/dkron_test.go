package importcmd

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/clitest"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/jobcmd"
)

// jobGroup returns `orrery job`, whose verb validate checks the results of imports.
func jobGroup() *cobra.Command { return jobcmd.Command(JobCommand("kubernetes-namespace")) }

// Imported jobs behave as they did in Dkron, and the import lists the differences.
func TestImportDkron(t *testing.T) {
	shell := func(command string) string {
		text, _ := json.Marshal(command)
		return `"executor":"shell","executor_config":{"command":` + string(text) + `}`
	}
	const one = `"tags":{"role":"web:1"},`
	for name, c := range map[string]struct {
		job    string
		want   api.Job // its schedule, timezone and compat
		remark string  // "" for none
	}{
		"as here": {
			`"schedule":"@every 1h",` + one + shell("date"), api.Job{Schedule: "@every 1h"}, "",
		},
		"everywhere": {
			`"schedule":"@every 1h",` + shell("date"), api.Job{Schedule: "@every 1h", Compat: "dkron"}, everywhere,
		},
		"drawn": {
			`"schedule":"0 0 6 ~ * *","timezone":"Asia/Tokyo",` + one + shell("date"),
			api.Job{Schedule: "0 0 6 ~ * *", Timezone: "Asia/Tokyo", Compat: "dkron"},
			hashed,
		},
		"operators": {
			`"schedule":"@manually",` + one + shell("echo a; echo b"),
			api.Job{Schedule: "@manually", Compat: "dkron"},
			split,
		},
		"a tab": {
			`"schedule":"@manually",` + one + shell(`printf "a\tb"`),
			api.Job{Schedule: "@manually", Compat: "dkron"},
			split,
		},
		"in the background": {
			`"schedule":"@manually",` + one +
				`"executor":"shell","executor_config":{"shell":"true","command":"serve & date 2>&1"}`,
			api.Job{Schedule: "@manually", Compat: "dkron"},
			leftover,
		},
		"for a shell": {
			`"schedule":"@manually",` + one +
				`"executor":"shell","executor_config":{"shell":"true","command":"a && b 2>&1"}`,
			api.Job{Schedule: "@manually"},
			"",
		},
		"any answer": {
			`"schedule":"@manually",` + one + `"executor":"http","executor_config":{"url":"http://a","method":"GET"}`,
			api.Job{Schedule: "@manually", Compat: "dkron"},
			anyStatus,
		},
		"a code": {
			`"schedule":"@manually",` + one +
				`"executor":"http","executor_config":{"url":"http://a","method":"GET","expectCode":"200"}`,
			api.Job{Schedule: "@manually"},
			"",
		},
		"a POST": {
			`"schedule":"@manually",` + one +
				`"executor":"http","executor_config":{"url":"http://a","method":"POST","expectCode":"200"}`,
			api.Job{Schedule: "@manually", Compat: "dkron"},
			redirected,
		},
		"retries": {
			`"schedule":"@manually","retries":2,` + one + shell("date"),
			api.Job{Schedule: "@manually", Compat: "dkron"},
			retried,
		},
		"unknown options": {
			`"schedule":"@manually",` + one + `"executor":"shell","executor_config":{"command":"a","colour":"red"}`,
			api.Job{Schedule: "@manually", Compat: "dkron"},
			ignoredOptions,
		},
		"quoted variables": {
			`"schedule":"@manually",` + one + `"executor":"shell","executor_config":{"command":"a","env":"A=\"b\""}`,
			api.Job{Schedule: "@manually", Compat: "dkron"},
			quotes,
		},
		"an owner without an address": {
			`"schedule":"@manually","owner_email":"the ops team",` + one + shell("date"),
			api.Job{Schedule: "@manually", Compat: "dkron"},
			unmailed,
		},
		"after, and has run": {
			`"schedule":"@after 2026-01-01T00:00:00Z <P10Y","last_success":"2026-01-01T00:00:01Z",` +
				one + shell("date"),
			api.Job{Schedule: "@at 2026-01-01T00:00:00Z"},
			alreadyRan,
		},
		"after, and has not": {
			`"schedule":"@after 2026-01-01T00:00:00Z <P10Y","last_success":"2025-01-01T00:00:01Z",` +
				one + shell("date"),
			api.Job{Schedule: "@after 2026-01-01T00:00:00Z <P10Y"},
			"",
		},
		"never": {
			`"schedule":"0 0 0 30 2 *","timezone":"UTC",` + one + shell("date"),
			api.Job{Schedule: "@manually", Timezone: "UTC"},
			neverDue,
		},
		"half seconds": {
			`"schedule":"@every 1500ms",` + one + shell("date"), api.Job{Schedule: "@every 1s"}, shortened,
		},
		"a ? for the hour": {
			`"schedule":"0 0 ? ? * ?","timezone":"UTC",` + one + shell("date"),
			api.Job{Schedule: "0 0 * ? * ?", Timezone: "UTC"},
			"",
		},
		"a word with a zone": {
			`"schedule":"@daily","timezone":"Asia/Tokyo",` + one + shell("date"),
			api.Job{Schedule: "CRON_TZ=Europe/Paris @daily"},
			ignoredZone,
		},
		"no zone": {
			`"schedule":"0 0 3 * * *",` + one + shell("date"),
			api.Job{Schedule: "0 0 3 * * *", Timezone: "Europe/Paris"},
			"",
		},
		"a plugin": {
			`"schedule":"@manually",` + one + `"executor":"ecs","executor_config":{"a":"b"}`,
			api.Job{Schedule: "@manually"},
			executorPlugin,
		},
		"a processor": {
			`"schedule":"@manually",` + one + `"processors":{"elasticsearch":{"a":"b"}},` + shell("date"),
			api.Job{Schedule: "@manually"},
			processorPlugin,
		},
	} {
		t.Run(name, func(t *testing.T) {
			out, stderr, code := clitest.Run(
				t, jobGroup(), `[{"name":"it",`+c.job+`}]`, "job", "import", "dkron", "-",
				"--timezone", "Europe/Paris", "-o", "json",
			)
			var got []api.Job
			if err := json.Unmarshal([]byte(out), &got); code != exit.OK || err != nil || len(got) != 1 {
				t.Fatalf("exit code %d, %v: %s%s", code, err, out, stderr)
			}
			g := got[0]
			if g.Schedule != c.want.Schedule || g.Timezone != c.want.Timezone || g.Compat != c.want.Compat {
				t.Errorf("schedule %q, timezone %q, compat %q; want %+v", g.Schedule, g.Timezone, g.Compat, c.want)
			}
			if strings.Contains(stderr, ": it") != (c.remark != "") || !strings.Contains(stderr, c.remark) {
				t.Errorf("printed %q, want %q", stderr, c.remark)
			}
			if _, stderr, code := clitest.Run(t, jobGroup(), out, "job", "validate", "-f", "-"); code != exit.OK {
				t.Errorf("validate ends with %d: %s", code, stderr)
			}
		})
	}
}

func TestImportDkronReportsSkippedJobs(t *testing.T) {
	_, stderr, _ := clitest.Run(t, jobGroup(), `[
		{"name":"odd","schedule":"0 0 30 2 *","executor":"shell","executor_config":{"command":"date"}},
		{"name":"zoneless","schedule":"@daily","executor":"shell","executor_config":{"command":"date"}},
		{"name":"a","parent_job":"b","executor":"shell","executor_config":{"command":"date"}},
		{"name":"b","parent_job":"a","executor":"shell","executor_config":{"command":"date"}}]`, "job", "import", "dkron", "-")
	for _, want := range []string{`job "odd" is skipped: `, zoneless + ": zoneless", inCycle + ": a, b"} {
		if !strings.Contains(stderr, want) {
			t.Errorf("%q is not in\n%s", want, stderr)
		}
	}
}

// A rejected job does not affect the others.
func TestImportDkronCreatesEach(t *testing.T) {
	var sent []api.Job
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet { // no job exists yet
			_, _ = w.Write([]byte("[]"))
			return
		}
		file, _, err := r.FormFile("file")
		if err == nil {
			err = json.NewDecoder(file).Decode(&sent)
		}
		if err != nil || r.URL.Path != "/v1/restore" {
			t.Errorf("%s: %v", r.URL.Path, err)
		}
		_ = json.NewEncoder(w).Encode(`["success create a","fail create b: why not"]`)
	}))
	defer server.Close()
	out, stderr, code := clitest.Run(t, jobGroup(), `[{"name":"a","schedule":"@every 1h","success_count":7,"executor":"shell","executor_config":{"command":"date"}},
		{"name":"b","schedule":"@every 1h","executor":"shell","executor_config":{"command":"date"}}]`, "job", "import", "dkron", "-", "--apply", "--addr", server.URL)
	if code != exit.Failed || out != "success create a\nfail create b: why not\n" ||
		!strings.Contains(stderr, "1 rejected (see above), all others created") {
		t.Errorf("exit code %d: %s%s", code, out, stderr)
	}
	if len(sent) != 2 || sent[0].SuccessCount != 7 || sent[0].Compat != "dkron" {
		t.Errorf("sent %+v", sent)
	}
}
