package definition

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text/yaml"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
)

func TestParseFile(t *testing.T) {
	for name, c := range map[string]struct {
		data string
		want []api.Job
	}{
		"one behind the other": {
			"name: a\n---\n# b is gone\n---\n- name: c\n-\n- name: d\n",
			[]api.Job{{Name: "a"}, {Name: "c"}, {Name: "d"}},
		},
		"strings keep their spelling": {"name: 2026.10\nowner: 07\ntags: {rack: 07, on: yes}\nmetadata: {phone: +491701234567, version: 1.10, none: ~}\nlabels: {at: 12:30:00}\nexecutor_config: {timeout: 1_0, expectCode: 0200}\n", []api.Job{{
			Name:           "2026.10",
			Owner:          "07",
			Tags:           map[string]string{"rack": "07", "on": "yes"},
			Metadata:       map[string]string{"phone": "+491701234567", "version": "1.10", "none": "~"},
			Labels:         map[string]string{"at": "12:30:00"},
			ExecutorConfig: api.Options{"timeout": "1_0", "expectCode": "0200"},
		}}},
		"numbers and words": {"name: a\nretries: 0x3\ndisabled: on\nretry: {backoff: {initial: 10s, factor: 1.5}}\nstarts_at: 2027-01-31T08:00\n", []api.Job{{
			Name:     "a",
			Retries:  3,
			Disabled: true,
			Retry:    &api.Retry{Backoff: &api.Backoff{Initial: api.DurationOrDefault(10 * time.Second), Factor: 1.5}},
			StartsAt: api.Time{Time: time.Date(2027, 1, 31, 8, 0, 0, 0, time.UTC)},
		}}},
		"one from the other": {
			"- &a\n  name: a\n  executor: shell\n- <<: *a\n  name: b\n",
			[]api.Job{{Name: "a", Executor: "shell"}, {Name: "b", Executor: "shell"}},
		},
		"defaults": {
			"x-defaults: &d {executor: shell}\njobs:\n- {<<: *d, name: a}\n---\n<<: *d\nname: b\nx-note: none\n",
			[]api.Job{{Name: "a", Executor: "shell"}, {Name: "b", Executor: "shell"}},
		},
		"defaults alone": {"x-defaults: {executor: shell}\n", nil},
		"an export of Dkron": {`[{"id":"a","name":"a","displayname":"","timezone":"","schedule":"@daily","success_count":3,"last_success":"2026-10-25T00:00:00Z","last_error":null,"tags":null,"dependent_jobs":["b"],` +
			`"executor":"shell","executor_config":{"command":"date"},"next":"0001-01-01T00:00:00Z","expires_at":null}]`, []api.Job{{
			ID:             "a",
			Name:           "a",
			Schedule:       "@daily",
			SuccessCount:   3,
			LastSuccess:    api.Time{Time: time.Date(2026, 10, 25, 0, 0, 0, 0, time.UTC)},
			DependentJobs:  []string{"b"},
			Executor:       "shell",
			ExecutorConfig: api.Options{"command": "date"},
		}}},
		"nothing":           {"# none\n", nil},
		"an empty list":     {"[]", nil},
		"null":              {"null", nil},
		"a list of nothing": {"jobs:\n", nil},
	} {
		t.Run(name, func(t *testing.T) {
			all, err := ParseFile("a.yml", []byte(c.data))
			var got []api.Job
			for _, d := range all {
				got = append(got, d.Job)
			}
			if diff := cmp.Diff(c.want, got); err != nil || diff != "" {
				t.Errorf("%v (-want +got):\n%s", err, diff)
			}
		})
	}
}

func TestInvalidDefinitions(t *testing.T) {
	for data, want := range map[string]string{
		"name: a\nschdule: daily\n":              `a.yml:2:1: unknown field "schdule": did you mean schedule?`,
		"- name: a\n  retry: {tries: 3}\n":       `a.yml:2:11: unknown field "tries"`,
		"name: a\nretries: many\n":               `a.yml:2:10: retries: "many": expected a whole number`,
		"- name: a\n  timeout: 5 moments\n":      `a.yml:2:12: timeout: "5 moments": expected a duration such as 90s, 10m, 1h30m or 2d`,
		"name: a\nexecutor_config: {env: [1]}\n": "a.yml:2:18: executor_config: env: an entry must be a string or an object",
		"just words\n":                           "a.yml:1:1: expected a job or a list of jobs",
		"- backup\n":                             "a.yml:1:3: expected the fields of a job, such as name: hello",
		"jobs:\n  a: {schedule: x}\n":            "a.yml:2:3: jobs: expected a list: begin each job with - name: and its name",
		"jobs: []\nprune: true\n":                `a.yml:1:1: unknown field "jobs"`,
	} {
		_, err := ParseFile("a.yml", []byte(data))
		if err == nil || err.Error() != want || check.CodeOf(err) != check.Invalid {
			t.Errorf("%q: %v\nwant %s", data, err, want)
		}
	}
	all, err := ParseFile("a.yml", []byte("# a\n\n- name: a\n-\n  name: b\n"))
	if err != nil || len(all) != 2 || all[0].Where != "a.yml:3" || all[1].Where != "a.yml:5" {
		t.Errorf("%v, %v", all, err)
	}
}

func TestExportOmitsDefaults(t *testing.T) {
	j := api.Job{
		ID:             "a",
		Name:           "a",
		Schedule:       "@daily",
		Concurrency:    "allow",
		Status:         "success",
		Version:        3,
		Tags:           map[string]string{},
		Executor:       "shell",
		ExecutorConfig: api.Options{"command": "date"},
	}
	text, err := j.Definition().MarshalJSON()
	want := `{"name":"a","schedule":"@daily","executor":"shell","executor_config":{"command":"date"}}`
	if err != nil || string(text) != want {
		t.Errorf("%s, %v\nwant %s", text, err, want)
	}
}

// Options are written as in the documentation, not as the strings that are stored.
func TestOptionsInADefinition(t *testing.T) {
	for written, want := range map[string]string{
		`{command: date, shell: true, env: {B: "1", A: x y}}`: `{"command":"date","env":{"A":"x y","B":"1"},"shell":true}`,
		`{command: "true", shell: /bin/bash, env: "B=1,A=2"}`: `{"command":"true","env":"B=1,A=2","shell":"/bin/bash"}`,
		`{command: date, env: {A: "1,B=2"}, shell: "yes"}`:    `{"command":"date","env":{"A":"1,B=2"},"shell":"yes"}`,
	} {
		all, err := ParseFile(
			"a.yml",
			[]byte(
				"name: a\nexecutor: shell\nexecutor_config: "+written+
					"\nprocessors: {files: {forward: true, log_dir: /a}, mine: {forward: true}}\n",
			),
		)
		if err != nil {
			t.Fatal(err)
		}
		text, err := all[0].Job.Definition().MarshalJSON()
		want := `{"name":"a","processors":{"files":{"forward":true,"log_dir":"/a"},"mine":{"forward":"true"}},"executor":"shell","executor_config":` + want + `}`
		if err != nil || string(text) != want {
			t.Errorf("%s:\n%s, %v\nwant %s", written, text, err, want)
		}
	}
}

// A value that cannot be decoded is reported once, not also as missing.
func TestProblemsOfADefinition(t *testing.T) {
	all, err := ParseFile("a.yml", []byte("name: a\nretries: many\nschedule: 0 99 * * *\nexecutor: [x]\n"))
	if err == nil || len(all) != 1 {
		t.Fatalf("%v, %v", all, err)
	}
	var got []string
	for _, err := range all[0].Problems(job.ClusterConfig{}) {
		got = append(got, all[0].Locate(err)+" "+err.Error())
	}
	want := []string{
		`a.yml:2:10 line 2, column 10: retries: "many": expected a whole number`,
		"a.yml:4:11 line 4, column 11: executor: a list: expected a string; quotes are needed if it starts with [ or { or contains a colon and a space",
		`a.yml:3:13 schedule "0 99 * * *": hour 99 is out of range 0-23`,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// Headers are a map, unless that would not survive the round trip.
func TestHeadersInADefinition(t *testing.T) {
	for headers, want := range map[string]string{
		`["A: x","B: 7"]`: `{"A":"x","B":"7"}`,
		`["A: x","A: y"]`: `"[\"A: x\",\"A: y\"]"`,
	} {
		text, err := api.Job{Executor: "http", ExecutorConfig: api.Options{"headers": headers}}.Definition().
			MarshalJSON()
		want := `{"executor":"http","executor_config":{"headers":` + want + `}}`
		if err != nil || string(text) != want {
			t.Errorf("%s, %v\nwant %s", text, err, want)
		}
	}
}

func TestJSONFileMustBeJSON(t *testing.T) {
	if all, err := ParseFile("a.JSON", []byte(`{"name":"a"}`)); err != nil || len(all) != 1 {
		t.Errorf("%v, %v", all, err)
	}
	if _, err := ParseFile("a.json", []byte("name: a\n")); err == nil || !strings.HasPrefix(err.Error(), "a.json:1:") {
		t.Errorf("YAML: %v", err)
	}
}

func TestAListOfSchedules(t *testing.T) {
	for written, want := range map[string]string{
		`"0 9 * * MON-FRI"`:                    "0 9 * * MON-FRI",
		`["0 9 * * MON-FRI","0 12 * * SAT"]`:   "0 9 * * MON-FRI; 0 12 * * SAT",
		`[ "@daily" ]`:                         "@daily",
		"[\n  \"@every 1h\",\n  \"@daily\"\n]": "@every 1h; @daily",
	} {
		body := `{"name":"a","executor":"mine","description":"\"schedule\": [\"x\"]","schedule": ` +
			written + `,"of":1}`
		var j api.Job
		unknown, err := Decode([]byte(body), &j)
		if err != nil || j.Schedule != want || !slices.Equal(unknown, []string{"of"}) ||
			j.Description != `"schedule": ["x"]` {
			t.Errorf("JSON: %v, unknown %v, %q of %q; want %q", err, unknown, j.Schedule, j.Description, want)
		}
		if _, err := j.ToDomain(job.ClusterConfig{}); err != nil {
			t.Error(err)
		}
		documents, err := yaml.Parse([]byte("schedule: " + written + "\n"))
		if err != nil {
			t.Fatal(err)
		}
		var read api.Job
		joinSchedules(&documents[0], false)
		if err := documents[0].Decode(&read); err != nil || read.Schedule != want {
			t.Errorf("YAML: %v, %q; want %q", err, read.Schedule, want)
		}
	}
	for body, want := range map[string]string{
		`{"schedule":["@daily",5]}`:                  "line 1, column 13: schedule: found a JSON array: expected a string in quotes",
		`{"schedule":["@daily","@hourly"],"name":5}`: "line 1, column 41: name: found a JSON number: expected a string in quotes",
	} {
		if _, err := Decode([]byte(body), new(api.Job)); err == nil || err.Error() != want {
			t.Errorf("%s: %v\nwant %s", body, err, want)
		}
	}
}

// A field name of another scheduler gets our name as its suggestion.
func TestFieldSynonyms(t *testing.T) {
	for written, want := range map[string]string{
		"evn: {A: b}":                  `unknown field "evn": did you mean env?`,
		"User: root":                   `unknown field "User": did you mean su?`,
		"url: x":                       `unknown field "url": did you mean http.url?`,
		"htpp: {}":                     `unknown field "htpp": did you mean http?`,
		"docker: {}\nenv: {}":          `unknown field "env": did you mean docker.env?`,
		"executor_config: {}\ndir: /":  `unknown field "dir": did you mean executor_config.cwd?`,
		"concurency: allow":            `unknown field "concurency": did you mean overlap?`,
		"retrys: 1":                    `unknown field "retrys": did you mean retries?`,
		"retries: {node: same}":        `unknown field "node": did you mean member?`,
		"executor: mine\nuri: x":       `unknown field "uri"`,
		"zone: UTC":                    `unknown field "zone": did you mean timezone?`,
		"cron: 0 2 * * *":              `unknown field "cron": did you mean schedule?`,
		"retry_delay: 5s":              `unknown field "retry_delay": did you mean backoff?`,
		"executer: shell":              `unknown field "executer": did you mean executor?`,
		"colour: red":                  `unknown field "colour"`,
		"retry: {backoff: {start: 1}}": `unknown field "start"`,
	} {
		if _, err := ParseFile("", []byte("name: a\n"+written)); err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%s: %v, want %s", written, err, want)
		}
	}
}
