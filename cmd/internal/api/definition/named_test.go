package definition_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text/yaml"
	"github.com/orrery-scheduler/orrery/internal/job"
)

// YAML 1.1 would read these as timestamps, and 07:00 as the number 420.
func TestUnquotedDatesAndTimesMeanWhatTheySay(t *testing.T) {
	for text, want := range map[string]string{
		"calendar: c\ndates: [2027-05-06, 12-25, 01-01, MON#2, 2027-12-24..2027-12-31 Closed]": `"dates":["2027-05-06","12-25","01-01","MON#2","2027-12-24..2027-12-31 Closed"]`,
		"calendar: c\ndates: SAT,SUN":                                    `"dates":["SAT,SUN"]`,
		"calendar: c\ndates:\n- 2027-05-06: Ascension":                   `"dates":["2027-05-06 Ascension"]`,
		"calendar: 2027x\ndates:\n  2027-05-06: Ascension\n  12-25:":     `"dates":["12-25","2027-05-06 Ascension"]`,
		"pause: p\nfrom: 2027-12-24\nuntil: 2027-12-27 07:00\njobs: 007": `"from":"2027-12-24T00:00:00","until":"2027-12-27T07:00:00","jobs":["007"]`,
		`{"jobs": ["a"], "scope": "s", "pause": "p"}`:                    `{"pause":"p","scope":"s","jobs":["a"]}`,
		"name: j\nschedule: 0 2 * * *\ncommand: x\nfinish_by: 07:00":     `"finish_by":"07:00"`,
		"name: j\nschedule: 0 2 * * *\ncommand: x\ndays: {only: 12-25}":  `"days":{"only":["12-25"]}`,
	} {
		all, err := definition.ParseFile("f.yml", []byte(text))
		if err != nil || len(all) != 1 || len(all[0].Problems(job.ClusterConfig{})) > 0 {
			t.Errorf("%q: %d definitions, %v", text, len(all), err)
			continue
		}
		got, _ := json.Marshal([]any{all[0].Job, all[0].Named})
		if !strings.Contains(string(got), want) {
			t.Errorf("%q is read as %s, want %s", text, got, want)
		}
	}
}

// A pause has the keys jobs and scope, like a declaration.
func TestOnePauseIsNotADeclaration(t *testing.T) {
	const text = `{"jobs": ["a"], "scope": "s", "pause": "p"}`
	var names []string
	take := func(d *definition.Definition) error { names = append(names, d.Kind()+" "+d.Name()); return nil }
	fromJSON, _, errJSON := definition.DecodeJobs([]byte(text), take)
	fromYAML, _, errYAML := definition.DecodeYAMLJobs([]byte(text), take)
	got := strings.Join(names, ", ")
	if got != "pause p, pause p" || errJSON != nil || errYAML != nil || fromJSON.Scope+fromYAML.Scope != "" {
		t.Errorf("read %s with the scopes %q and %q: %v, %v", got, fromJSON.Scope, fromYAML.Scope, errJSON, errYAML)
	}
}

func TestMistakesInCalendarsAndPauses(t *testing.T) {
	for text, want := range map[string]string{
		"calendar: c\ndates: [12-25, 06.05.2027]":                                     `f.yml:2:16: dates "06.05.2027"`,
		"calendar: c\ndates: 12-25\nschedule: '@daily'":                               "f.yml:3:11: schedule: only a pause has this field",
		"calendar:\n  name: c":                                                        "f.yml:2:3: calendar: a map: expected a string",
		"resource: r\ncapacity: many":                                                 `f.yml:2:11: capacity "many": expected`,
		"name: j\ncommand: x\nparams: {n: {type: int}}":                               `f.yml:3:20: params.n.type "int": expected`,
		"name: j\ncommand: x\nparams: {n: {}}\nuses: {db1: some}":                     `f.yml:4:13: uses.db1 "some": expected`,
		"name: j\ncommand: x\nschedule: '@manually'\ntriggers: [{file: /a, call: b}]": `f.yml:4:11: triggers: expected one of`,
		"pause:\nscope: s":                                                            "f.yml:1:1: pause: missing",
		"pause: p\njob: a":                                                            `f.yml:2:1: unknown field "job": did you mean jobs?`,
		"pause: p\nend: 2027-01-01":                                                   `f.yml:2:1: unknown field "end": did you mean until?`,
		"pause: p\nuntil: 07:00":                                                      `f.yml:2:8: until: "07:00": expected a time such as`,
		"pause: p\nschedule: 0 1 * * SUN\nfor: 4h\nmissed: run":                       `f.yml:4:9: missed "run": expected`,
		"name: j\nschedule: '@daily'\ncommand: x\ncalendar: holidays":                 `f.yml:4:1: unknown field "calendar": did you mean days.only?`,
		"name: j\nschedule: '@daily'\ncommand: x\nfinish_by: 7 o'cloc":                `f.yml:4:12: finish_by`,
	} {
		all, _ := definition.ParseFile("f.yml", []byte(text))
		got := ""
		for _, err := range all[0].Problems(job.ClusterConfig{}) {
			m := all[0].Mistake(all[0].Name(), err)
			got += all[0].PositionOf(m) + ": " + m.Message + "\n"
		}
		if !strings.HasPrefix(got, want) || strings.Count(got, "\n") != 1 {
			t.Errorf("%q: got %swant %s", text, got, want)
		}
	}
}

func TestAnEndWithoutATimeOfDayGetsAWarning(t *testing.T) {
	for until, want := range map[string]int{"2027-12-31": 1, "2027-12-31 00:00": 0} {
		all, err := definition.ParseFile("f.yml", []byte("pause: p\nuntil: "+until))
		if err != nil || len(all[0].Warnings()) != want {
			t.Errorf("%s: %v, warnings %q", until, err, all[0].Warnings())
		}
	}
}

func TestParamsTriggersAndUsesSurviveAnExport(t *testing.T) {
	const text = `name: j
executor: shell
executor_config:
  command: x
params:
  a:
    choices:
    - "007"
    - "1.10"
    default: "1.10"
  b:
    type: boolean
    default: "true"
  c:
    default: ""
  path: {}
triggers:
- file: /in/*.csv
  min_size: "0"
- kafka:
    brokerAddress: k:9092
    topic: orders
uses:
  db1: 1
  memory: "2GB"
`
	typed := strings.NewReplacer(
		`"007"`, "007", `"1.10"`, "1.10", `"true"`, "true", `"0"`, "0", `"2GB"`, "2048MB", " {}", "",
	).Replace(text)
	all, err := definition.ParseFile("f.yml", []byte(typed))
	if err != nil {
		t.Fatal(err)
	}
	job, err := all[0].Job.ToDomain(job.ClusterConfig{})
	if got, _ := yaml.Marshal(api.FromDomain(job).Definition()); err != nil || string(got) != text {
		t.Errorf("%v: exported as\n%s", err, got)
	}
}
