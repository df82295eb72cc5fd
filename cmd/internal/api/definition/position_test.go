package definition

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text/yaml"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
)

// mistakesIn decodes a text as a server does, and lists "line:column field" for each error.
func mistakesIn(t *testing.T, data string) (all []string) {
	t.Helper()
	decode := DecodeJobs
	if IsYAML("", []byte(data)) {
		decode = DecodeYAMLJobs
	}
	_, _, err := decode([]byte(data), func(d *Definition) error {
		wrong := d.Errors
		if wrong == nil {
			wrong = d.Job.Problems(job.ClusterConfig{})
		}
		for _, err := range append(wrong, d.Unknown...) {
			m := d.Mistake(d.Job.Name, err)
			all = append(all, fmt.Sprintf("%d:%d %s", m.Line, m.Column, m.Field))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// A ^ marks each error, in the order in which they are reported.
func TestMistakesHaveTheirPositions(t *testing.T) {
	const rest = "\nexecutor: shell\nexecutor_config: {command: date}\n"
	for field, marked := range map[string]string{
		"schedule":     "name: a\nschedule: 0 ^99 * * *" + rest,
		"schedule ":    "name: a\nschedule: \"0 9 * * MON,^FUN\"" + rest,
		"schedule  ":   "name: a\nschedule: ^>-\n  0 99 * * *" + rest,
		"schedule   ":  "name: a\nschedule: [\"0 9 * * *\", \"0 ^99 * * *\"]" + rest,
		"schedule    ": "^name: a" + rest,
		"name":         "name: ^a b\nschedule: '@daily'" + rest,
		"timezone":     "name: a\nschedule: '@daily'\ntimezone: ^Berlin" + rest,
		"tags.rack":    "name: a\nschedule: '@daily'\ntags: {zone: x, rack: ^'r:0'}" + rest,
		"retry.max":    "name: a\nschedule: '@daily'\nretry:\n  max: ^5000" + rest,
		"retries":      "name: a\nschedule: '@daily'\nretries: ^5000" + rest,
		"retry.backoff.max": "name: a\nschedule: '@daily'\nretry: {backoff: {initial: 20s, max: ^10s}}" +
			rest,
		"dst.gap":                          "name: a\nschedule: '@daily'\ndst: {gap: ^jump}" + rest,
		"overlap":                          "name: a\nschedule: '@daily'\noverlap: ^never" + rest,
		"concurrency":                      "name: a\nschedule: '@daily'\nconcurrency: ^never" + rest,
		"needs":                            "name: a\nneeds:\n- job: b\n- ^job: a" + rest,
		"parent_job":                       "name: a\nparent_job: ^a" + rest,
		"executor":                         "^name: a\nschedule: '@daily'\n",
		"executor_config.timeout":          "name: a\nschedule: '@daily'\nexecutor: shell\nexecutor_config:\n  command: date\n  timeout: ^soon\n",
		"executor_config.comand":           "name: a\nschedule: '@daily'\nexecutor: shell\nexecutor_config:\n  comand: ^date\n",
		"executor_config":                  "name: a\nschedule: '@daily'\nexecutor: shell\nexecutor_config:\n  ^shell: true\n",
		"processors.log.forward":           "name: a\nschedule: '@daily'\nprocessors: {log: {forward: ^maybe}}" + rest,
		"notify.after.url":                 "name: a\nschedule: '@daily'\nnotify: {after: {url: ^ftp://x}}" + rest,
		"   schedule":                      "name: a\nschedule: ^|\n  30 99 * * *" + rest,
		"starts_at":                        "name: a\nschedule: '@daily'\nstarts_at: ^soon" + rest,
		"history":                          "name: a\nschedule: '@daily'\nhistory: ^many" + rest,
		"misfire_window":                   "name: a\nschedule: '@daily'\nmisfire_window: ^-5s" + rest,
		"":                                 "name: a\nschedule: '@daily'\n^schdule: x" + rest,
		"retries | timeout | retry.on":     "name: a\nschedule: '@daily'\nretries: ^many\ntimeout: ^soon\nretry:\n  on: ^[a]" + rest,
		"schedule | misfire_max | retries": "# é\njobs:\n- {name: é, schedule: \"^@dayly\", misfire_max: ^-1, retries: ^5000, executor: http, executor_config: {url: 'http://a'}}\n",
	} {
		plain := strings.ReplaceAll(marked, "^", "")
		var want []string
		fields := strings.Split(field, " | ")
		for i, line := range strings.Split(marked, "\n") {
			for {
				at := strings.Index(line, "^")
				if at < 0 {
					break
				}
				line = line[:at] + line[at+1:]
				want = append(want, fmt.Sprintf("%d:%d %s",
					i+1, len([]rune(line[:at]))+1, strings.TrimSpace(fields[min(len(want), len(fields)-1)])))
			}
		}
		if diff := cmp.Diff(want, mistakesIn(t, plain)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", marked, diff)
		}
	}
}

// An answer of the cluster is only a text.
func TestAnswersHaveThePositionOfTheirField(t *testing.T) {
	all, err := ParseFile("f.yml", []byte("name: a\nretries: 3\ndays: {except: [SAT, de]}"))
	if err != nil {
		t.Fatal(err)
	}
	for answer, want := range map[string]string{
		`days.except "de": no such calendar`: `3:22 days.except: days.except "de": no such calendar`,
		"retry.max 3: too many":              "2:10 retries: retries 3: too many",
		"too many jobs":                      "1:1 : too many jobs",
	} {
		m := all[0].Mistake("a", check.Invalidf("%s", answer))
		if got := fmt.Sprintf("%d:%d %s: %s", m.Line, m.Column, m.Field, m.Message); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// These texts are valid in both formats.
func TestMistakesInJSONHaveThePositionsOfYAML(t *testing.T) {
	for _, jobs := range []string{
		`[{"name":"b"},` + "\n" + ` {"name":"ä", "schedule":"0 99 * * *", "tags":{"rack":"r:0"}, "executor":"shell", "executor_config":{"command":"x", "timeout":"soon"}}]`,
		`{"prune":false, "jobs":[` + "\n\n" +
			`{"name":"a", "retry":{"max":5000}, "schdule":1, "executor":"x", "schedule":["@daily", "@dayly"]}]}`,
		`{"name":"a",` + "\n" + `"schedule":"x"}`,
		`[{"name":"a", "executor":"x", "schedule":"x"},` + "\n" +
			`{"name":"a", "retry":{"max":{}}, "timeout":"soon", "disabled":[]}]`,
	} {
		if !json.Valid([]byte(jobs)) {
			t.Fatalf("no JSON: %s", jobs)
		}
		inJSON := mistakesIn(t, jobs)
		var inYAML []string
		_, _, err := DecodeYAMLJobs([]byte(jobs), func(d *Definition) error {
			wrong := d.Errors
			if wrong == nil {
				wrong = d.Job.Problems(job.ClusterConfig{})
			}
			for _, err := range append(wrong, d.Unknown...) {
				m := d.Mistake(d.Job.Name, err)
				inYAML = append(inYAML, fmt.Sprintf("%d:%d %s", m.Line, m.Column, m.Field))
			}
			return nil
		})
		if diff := cmp.Diff(inYAML, inJSON); err != nil || diff != "" || len(inJSON) == 0 {
			t.Errorf("%v, %s (-YAML +JSON):\n%s", err, jobs, diff)
		}
	}
}

func TestIsYAML(t *testing.T) {
	for data, want := range map[string]bool{
		"name: a\n": true, "- name: a": true, "---\n": true, "{name: a}": true,
		"[{name: a}]": true, "# a": true, "no job": true,
		`{"name":"a"}`: false, "[]": false, "{": false, "[{]": false, "": false,
		"5": false, "null": false, "[true]": false, ` {"name":"a",}`: false,
	} {
		if IsYAML("", []byte(data)) != want ||
			!IsYAML("application/yaml; charset=utf-8", []byte(data)) ||
			IsYAML("application/json", []byte(data)) {
			t.Errorf("%q is YAML: %t; want %t", data, !want, want)
		}
	}
}

// A few lines that expand to many values are rejected early.
func TestAliasesDoNotGrow(t *testing.T) {
	text := "x-a: &a {owner: x"
	for i := range 300 {
		text += fmt.Sprintf(", k%d: 1", i)
	}
	text += "}\njobs:\n" + strings.Repeat("- {<<: *a, name: b}\n", 250)
	_, _, err := DecodeYAMLJobs([]byte(text), func(*Definition) error { return nil })
	if err == nil || !strings.Contains(err.Error(), "too much") {
		t.Errorf("%v", err)
	}
	if _, err := yaml.Parse([]byte(text)); err != nil {
		t.Errorf("a user's own file: %v", err)
	}
}
