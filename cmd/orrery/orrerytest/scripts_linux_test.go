package orrerytest

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/notify/mailtest"
)

func TestShortFormsMeanTheLongOnes(t *testing.T) {
	s := newMemorySession(t)
	s.apply(`
- {name: dump, schedule: "@daily", script: "#!/bin/sh -e\ndate\n", success_codes: [1, 23-24], retries: 2, backoff: 1m}
- {name: ping, needs: [dump], http: "http://127.0.0.1:9/ping", retries: {count: 1, backoff: 30s}}
- {name: alarm, needs: [{job: dump, on: failure_or_loss}], wait_for: ping, command: date}`)
	exported := s.do("job export --keys orrery", `command: \|\n +#!/bin/sh -e\n +date\n`, `success_codes: "1,23-24"`,
		`initial: "1m"`, `initial: "30s"`, "job: dump", "job: ping", "url: http://127.0.0.1:9/ping", `on"?: failure\n`)
	s.apply(exported, "unchanged: 3")
	for definition, want := range map[string]string{
		`script: "#!/bin/sh date"`:                      `script: has only its #! line`,
		`docker: {image: a, command: b, shell: script}`: `a container runs no script`,
		`command: date, script: "#!/bin/sh\ndate"`:      `script beside command: expected only one`,
		`command: date, success_codes: 256`:             `expected codes from 0 to 255`,
		`command: date, backoff: soon`:                  `backoff.*"soon"`,
	} {
		s.pipe(`{name: bad, schedule: "@daily", `+definition+`}`, "job apply -f -", exit.Usage, want)
	}
	for definition, want := range map[string]string{
		`command: "#!/bin/bash -e\ndate", shell: true`: `ignores its #! line; write shell: script`,
		`command: date, env: {PATH: "$HOME/bin:/bin"}`: `\$HOME in the value of "PATH" is plain text`,
	} {
		s.apply(`{name: odd, schedule: "@daily", `+definition+`}`, want)
	}
}

func TestAScriptObeysItsFirstLine_long(t *testing.T) {
	s := newSession(t)
	s.apply(`
- {name: pipe, schedule: "@manually", script: "#!/bin/bash -euo pipefail\nfalse | cat\necho went on"}
- {name: awk, schedule: "@manually", script: "#!/usr/bin/env awk -f\n{ print \"read \" $0 }", payload: aW5wdXQK}
- {name: absent, schedule: "@manually", script: "#!/no/such/shell\ndate"}
- {name: vanished, schedule: "@manually", command: "exit 24", success_codes: [24]}
- {name: partial, schedule: "@manually", command: "exit 23", success_codes: [24]}
- {name: path, schedule: "@manually", command: "echo $PATH", env: {HOME: /home/ann, PATH: "$HOME/bin:$PATH"}}
- {name: file, schedule: "@manually", script: "#!/bin/sh\necho $0"}`)
	if out := s.pipe("", "job run pipe --wait", exit.Failed); strings.Contains(out, "went on") {
		t.Errorf("it has printed %q", out)
	}
	s.do("job run awk --wait", "read input")
	s.pipe("", "job run absent --wait", exit.Failed, "its interpreter /no/such/shell does not exist")
	s.do("job run vanished --wait")
	s.do("execution get vanished", "exit_code: 24", "state: succeeded")
	s.pipe("", "job run partial --wait", exit.Failed)
	s.do("job run path --wait", "/home/ann/bin:/")
	file, _, _ := run(t, "", "job", "run", "file", "--wait", "--addr", s.addr)
	s.apply(`{name: left, schedule: "@manually", command: "test ! -e ` + strings.TrimSpace(file) + `"}`)
	s.do("job run left --wait")
}

func TestARetryWaitsAsLongAsTheServerAsks_long(t *testing.T) {
	s := newSession(t)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Retry-After", r.URL.Path[1:])
		w.WriteHeader(http.StatusTooManyRequests)
	}))
	defer server.Close()
	for asked, want := range map[string]time.Duration{"240": 4 * time.Minute, "9000": 5 * time.Minute, "1": time.Minute} {
		name := "busy-" + asked
		s.apply(fmt.Sprintf(`{name: %s, schedule: "@manually", http: "%s/%s", retries: {count: 1, backoff: {initial: 1m, jitter: 0}}}`,
			name, server.URL, asked))
		s.do("job run " + name)
		var x api.Execution
		s.get("/v1/jobs/"+name+"/executions/"+s.latest(name, "backoff"), &x)
		if got := x.RetryAt.Sub(x.CreatedAt); got < want || got > want+patience/2 {
			t.Errorf("after Retry-After: %s, it waits %v, want %v", asked, got, want)
		}
	}
}

func TestOutputIsMailedAsByCron_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	server := mailtest.New(t, mailtest.Options{})
	s := startSessionWith(t, "", map[string]any{"mail-host": server.Host, "mail-port": server.Port, "mail-only-on-failure": true})
	s.pipe("MAILTO=ops@example.org\n@yearly true quiet\n@yearly echo md0 is degraded\n@yearly printf 'md1 is degraded'\n",
		"job import crontab - --apply", exit.OK)
	for _, name := range []string{"true-quiet", "echo-md0", "printf-md1-is-degraded"} {
		s.do("job run --wait " + name)
	}
	s.poll(func() error {
		if all := fmt.Sprint(server.Letters()); !strings.Contains(all, "md0 is degraded") || !strings.Contains(all, "md1 is degraded") {
			return fmt.Errorf("the letters are %s", all)
		}
		return nil
	})
	if letters := server.Letters(); len(letters) != 2 {
		t.Errorf("the letters are %v", letters)
	}
}

func TestApplyWarnsOfAJobThatNoMemberCanRun_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	s := startSessionWith(t, "", map[string]any{"disable-su": true, "slots": 2})
	s.until("member list -o yaml", "only_su")
	s.apply(`{name: as-root, schedule: "@hourly", command: date, su: root}`, "fails to start: m1 has disable-su")
	s.apply(`{name: large, schedule: "@yearly", command: date, uses: {slots: 3}}`, "waits: .*m1 has 2 of slots, and the job uses 3")
	s.until("job attention", "as-root.*m1 has disable-su")
}

func TestStatusNamesTheJobThatFillsTheSlots_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	s := startSessionWith(t, "", map[string]any{"slots": 3})
	s.apply(`{name: check, schedule: "@every 1s", command: sleep 600, notify: {slow_after: 1s}}`)
	s.poll(func() error {
		_, err := s.try("", "status", exit.Failed, "check is stuck.*2 more of its executions fill the slots of m1",
			"orrery execution cancel check --all")
		return err
	})
	s.do("job disable check")
	s.pipe("", "execution cancel check", exit.Usage, "--all")
	s.do("execution cancel check --all", `(?s)(is being cancelled.*){3}`)
	s.until("execution cancel check --all", "has no waiting or running execution")
}

func TestTheListOfMembersShowsAPause_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	s := startSessionWith(t, "", map[string]any{"tags": map[string]string{"role": "db"}})
	s.do("pause set repair --for 1h --members role=db")
	s.do("member list -o yaml", "paused_by: repair")
}
