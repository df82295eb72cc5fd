package definition

import (
	"fmt"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text/yaml"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
)

func TestAJobComesBackAsItWasWritten(t *testing.T) {
	for _, keys := range []string{
		"command: ls\n",
		"command: ls\nshell: auto\n",
		"command: ls\nshell: false\n",
		"command: ls\nshell: /bin/bash\nenv:\n  A: b\ncwd: /srv\nkeep_children: true\n",
		"command: ls\nretries: 3\nlabels:\n  a: b\noverlap: skip\ntimeout: \"2h\"\n",
		"command: ls\nretries:\n  count: 3\n  backoff:\n    max: \"10m\"\n  member: different\n",
		"http:\n  url: https://example.com\n  method: POST\n  headers:\n    Accept: text/plain\n",
		"docker:\n  image: report\n  command: all\n",
		"executor: elsewhere\n",

		// No other keys say the same.
		"executor: mine\nexecutor_config:\n  a: b\n",
		"command: ls\nexecutor_config:\n  timeout: \"5\"\nmetadata:\n  a: b\n",
	} {
		text := "name: a\nneeds:\n- job: b\n" + keys
		all, err := ParseFile("", []byte(text))
		if err != nil {
			t.Fatal(err)
		}
		job, _ := all[0].Job.ToDomain(job.ClusterConfig{})
		if got, _ := yaml.Marshal(api.FromDomain(job).AsWritten()); string(got) != text {
			t.Errorf("wrote\n%sand got\n%s", text, got)
		}
	}
}

func TestMistakesNameTheKeyThatWasWritten(t *testing.T) {
	for keys, want := range map[string]string{
		"command: ls\nmem_limit: much":                     "4: mem_limit",
		"command: ls\nenv: {A: {b: c}}":                    "4: env",
		"command: ls 'a\nshell: false":                     "3: command",
		"command: ls\nexecutor_config: {mem_limit: much}":  "4: executor_config: mem_limit",
		"http:\n  method: GET\n  url: ftp://h":             "5: http: url",
		"http: {method: GET}":                              "3: http: url",
		"http: [https://example.com]":                      "3: http: ",
		"command: ls\nretries:\n  on: lost\n  count: -1":   "6: retries.count",
		"command: ls\nretries:\n  count: 1\n  member: far": "6: retries.member",
		"command: ls\nretries: {on: never}":                "4: retries.on",
		"command: ls\nretries: {backoff: {factor: -1}}":    "4: retries.backoff.factor",
		"command: ls\nretry: {node: far}":                  "4: retry.node",

		"command: ls\nretries: {count: 1}\nretry: {on: lost}": "5: retries and retry both have settings",
		"command: ls\ncwd: /a\nexecutor_config: {cwd: /b}":    "4: cwd and executor_config.cwd disagree",
		"http: {url: a}\nexecutor_config: {url: b}":           "3: http.url and executor_config.url disagree",
		"http: {url: a}\ndocker: {image: b}":                  "4: docker and executor http disagree",
		"command: ls\ndocker: {image: b}":                     "3: command and docker disagree: move command below",
	} {
		all, _ := ParseFile("", []byte("name: a\nschedule: '@daily'\n"+keys))
		got := "no mistake"
		if problems := all[0].Problems(job.ClusterConfig{}); len(problems) > 0 {
			m := all[0].Mistake("a", problems[0])
			got = fmt.Sprintf("%d: %s", m.Line, m.Message)
		}
		if !strings.HasPrefix(got, want) {
			t.Errorf("%q: got %s, want %s", keys, got, want)
		}
	}
}

func TestAnOldFieldOfDkronStaysIgnored(t *testing.T) {
	const body = `{"name":"a","shell":false,"executor":"shell","executor_config":{"command":"ls","shell":"true"}}`
	d, err := DecodeJob([]byte(body), false)
	if err != nil || d.Refused(job.ClusterConfig{}) != nil || len(d.Unknown) != 1 || d.Job.ExecutorConfig["shell"] != "true" {
		t.Errorf("got %+v, %v", d, err)
	}
}

// A request may have the name in its path.
func TestAnExecutorTellsAJobFromAScope(t *testing.T) {
	d, err := DecodeJob([]byte("scope: shop\nparams: {a: {}}\nhttp: {url: 'http://h/'}"), true)
	if err != nil || d.Job.Executor != option.ExecutorHTTP {
		t.Errorf("got %+v, %v", d, err)
	}
}

// The command line sends the decoded job, so a server that would ignore the other keys never gets them.
func TestADecodedJobHasTheFieldsOfTheAPI(t *testing.T) {
	for keys, want := range map[string]string{
		"command: ls\nenv: {A: b}":          `"executor_config":{"env":"A=b"}`,
		"http: {url: u}":                    `"executor":"http","executor_config":{"url":"u"}`,
		"retries: {count: 2, member: same}": `"retry":{"node":"same"}`,
	} {
		all, err := ParseFile("", []byte("name: a\n"+keys))
		if err != nil {
			t.Fatal(err)
		}
		if got := string(all[0].Job.AppendJSON(nil)); !strings.Contains(got, want) {
			t.Errorf("%q: %s lacks %s", keys, got, want)
		}
	}
}
