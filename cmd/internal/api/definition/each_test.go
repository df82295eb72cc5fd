package definition

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text/yaml"
	"github.com/orrery-scheduler/orrery/internal/job"
)

const eachJob = "name: a\nschedule: '@manually'\ncommand: echo $x $ORRERY_INDEX\n"

// Each form is read, and stays the same through an export and through the Go client.
func TestEachSurvivesRoundTrips(t *testing.T) {
	for text, want := range map[string]job.Each{
		"each: 8\nparallel: 25%\nstop_after: 2":       {Shards: 8},
		"each: {x: '3'}\nparallel: 2":                 {Name: "x", Shards: 3},
		"each: {x: []}":                               {Name: "x"},
		"each: {x: {from: list}}\nparams: {list: {}}": {Name: "x", From: "list"},
		`each: {x: [a, 007, 1.10, no, true, "null", ""]}`: {
			Name: "x",
			List: []string{"a", "007", "1.10", "no", "true", "null", ""},
		},
		`each: {x: ['"q"', '{"b":1,"a":2}', '[1, 2]']}`: {
			Name: "x",
			List: []string{`"q"`, `{"b":1,"a":2}`, `[1, 2]`},
		},
		"each: {x: [{id: 90071992547409931, a: <b>}]}\nparams: {id: {from: x.id}}": {
			Name:   "x",
			List:   []string{`{"a":"<b>","id":90071992547409931}`},
			Params: job.Params{"id": {From: "x.id"}},
		},
	} {
		_, job, err := readOne(t, eachJob+text)
		if err != nil || !reflect.DeepEqual(job.Each, want) {
			t.Errorf("%s\nis %+v, want %+v; %v", text, job.Each, want, err)
			continue
		}
		shown := api.FromDomain(job)
		exported, _ := yaml.Marshal(shown.AsWritten())
		var public client.Job
		if err := json.Unmarshal(shown.AppendJSON(nil), &public); err != nil {
			t.Fatal(err)
		}
		sent, _ := json.Marshal(public)
		for _, written := range [][]byte{exported, sent} {
			_, again, err := readOne(t, string(written))
			if err != nil || !reflect.DeepEqual(again.Each, want) ||
				again.Parallel != job.Parallel || again.StopAfter != job.StopAfter {
				t.Errorf("%s\nbecomes\n%s\n%v", text, written, err)
			}
		}
	}
}

func TestMistakesInEachHaveTheirPlace(t *testing.T) {
	for text, want := range map[string]string{
		"each: [a, b]":                                    `write {NAME: ["a","b"]}`,
		"each: {from: a.ids}":                             "write {NAME: {from: a.ids}}",
		"each: {x: a.ids}":                                "{from: a.ids}",
		"each: {x: {form: a.ids}}":                        "expected {from: PATH}",
		"each: {x: [a], y: [b]}":                          "expected one",
		"each: {x: [a, ~]}":                               "item 1 of x is null",
		"each: {x: }":                                     "expected {NAME: [a, b]}",
		"each: {c: 1..5}":                                 "write {c: [1, 2, 3, 4, 5]}, or {c: 5} for the numbers 0 to 4",
		"each: {c: '{08..10}'}":                           "write {c: [08, 09, 10]}",
		"each: {c: 0-7}":                                  "write {c: 8} for the numbers 0 to 7",
		"each: {c: {from: 1, to: 3}}":                     "write {c: [1, 2, 3]}",
		"each: 1..100":                                    "write {NAME: 100} for the numbers 0 to 99, and add 1",
		"each: {c: 1..5000}":                              "up to 1024 shards",
		"each: {c: 'a,b c'}":                              "write [a, b, c]",
		"each: {c: /in/*.csv}":                            "nothing is expanded",
		"each: {c: [a], max_parallel: 2}":                 "write parallel at the same level as each",
		"parallel: []\neach: 2":                           "the list is empty",
		"parallel: [0, 2]\neach: 2":                       "expected a number from 1",
		"parallel: 1, 25%\neach: 2":                       "steps in a list",
		"canary: [1]\nparallel: [1, 2]\neach: 2":          "set only one",
		"stop_after: 0%\neach: 2":                         "1% to 100%",
		"stop_after: 0.1\neach: 2":                        "a whole number, or a percentage",
		"member_of: b":                                    "expected a job in needs",
		"approval: anna":                                  "expected true, or settings",
		"approval: [anna]":                                "expected true, or settings",
		"approval: {second_persn: true}":                  "did you mean second_person?",
		"approval: {role: read}":                          "run, write or admin",
		"approval: {within: soon}":                        "within",
		"each: 0":                                         "expected 1 to 1024 shards",
		"each: {X: [a]}":                                  "lower-case",
		"each: {x: {from: a.ids}}":                        "no needs",
		"parallel: 0\neach: 2":                            "expected a number from 1",
		"parallel: 101%\neach: 2":                         "1% to 100%",
		"parallel: 2":                                     "requires each",
		"stop_after: 2":                                   "requires each",
		"each: {x: [" + strings.Repeat("a,", 1025) + "]}": "1025 items",
	} {
		all, err := ParseFile("a.yml", []byte(eachJob+text))
		if len(all) != 1 || len(all[0].Problems(job.ClusterConfig{})) == 0 {
			t.Fatalf("%.40s: no problem, or %v", text, err)
		}
		got := all[0].Mistake("a", all[0].Problems(job.ClusterConfig{})[0])
		if !strings.Contains(got.Message, want) || got.Line != 4 {
			t.Errorf("%.40s: want %q in line 4: %+v", text, want, got)
		}
	}
}

func TestWarningsAboutEach(t *testing.T) {
	const manual = "schedule: '@manually'\n"
	for text, want := range map[string]string{
		"needs: [{job: b}]\neach: {x: {from: c.ids}}\ncommand: echo $x":                "each.x.from: c is not in needs",
		"needs: [{job: b}]\neach: {x: {from: b.ids}}\ncommand: echo ${x}":              "",
		manual + "each: {x: []}\ncommand: echo $x":                                     "the list is empty",
		manual + "each: {x: [a, b, a]}\ncommand: echo $x":                              `"a" is listed more than once`,
		manual + "each: {x: [a]}\ncommand: echo $xy":                                   "the command does not use $x",
		manual + "each: {x: [1..3]}\ncommand: echo $x":                                 "write {x: [1, 2, 3]}",
		manual + "each: {x: 9}\nmax_parallel: 2\ncommand: echo $x":                     "write parallel: 2",
		manual + "each: 3\ncommand: date":                                              "does not use $ORRERY_INDEX",
		manual + "each: {x: [a]}\ncommand: ./bill.sh":                                  "",
		manual + "each: {x: [{id: 1}]}\nparams: {id: {from: x.id}}\ncommand: echo $id": "",
		manual +
			"each: {x: [a]}\nexecutor: http\nexecutor_config: {url: 'http://localhost'}": "all requests are the same",
		manual + "targets: all\nstop_after: 1\ncommand: date": "set parallel too",
		manual +
			"each: {x: [a, b]}\nparallel: 1\nstop_after: 2\ncommand: echo $x": "has no effect on 2 items",
	} {
		d, j, err := readOne(t, "name: a\n"+text)
		got := d.Job.Warnings(j, job.ClusterConfig{}, time.Time{})
		if err != nil || len(got) != min(len(want), 1) || (want != "" && !strings.Contains(got[0], want)) {
			t.Errorf("%s\nwant %q: %q, %v", text, want, got, err)
		}
	}
}

// Files have the short forms, and responses those that the clients of release 1.1.0 can decode.
func TestStepsPercentagesAndApprovalsSurviveRoundTrips(t *testing.T) {
	for text, written := range map[string]string{
		"parallel: [1, 10 %, 25%]":        `"parallel":[1,"10%","25%"]`,
		"parallel: [3]":                   `"parallel":3`,
		"stop_after: 10%":                 `"stop_after":"10%"`,
		"stop_after: '1_0'":               `"stop_after":10`,
		"approval: yes":                   `"approval":true`,
		"approval: false":                 `"each":8,"command":"echo $x $ORRERY_INDEX"}`,
		"needs: [{job: b}]\nmember_of: b": `"member_of":"b"`,

		"approval: {role: write, second_person: on, within: 8h}": `{"role":"write","second_person":true,"within":"8h`,
	} {
		_, job, err := readOne(t, eachJob+"each: 8\n"+text)
		shown := api.FromDomain(job)
		exported, _ := json.Marshal(shown.AsWritten())
		if err != nil || !strings.Contains(string(exported), written) {
			t.Errorf("%s\nis exported as %s; %v", text, exported, err)
		}
		var public client.Job
		if err := json.Unmarshal(shown.AppendJSON(nil), &public); err != nil {
			t.Fatal(err)
		}
		sent, _ := json.Marshal(public)
		for _, form := range [][]byte{exported, sent} {
			_, again, err := readOne(t, string(form))
			if changed := api.Differing(shown, api.FromDomain(again)); err != nil || changed != nil {
				t.Errorf("%s\nchanges %v as %s; %v", text, changed, form, err)
			}
		}
	}
}

func TestWarningsAboutWhatAParentHandsOn(t *testing.T) {
	for _, c := range []struct{ parent, child, want string }{
		{"each: 3", "each: {x: {from: a}}\nmember_of: a", ""},
		{"", "each: {x: {from: a.ids}}\nmember_of: a", ""},
		{"", "each: {x: {from: a}}", "a has no items"},
		{"each: 3", "each: {x: {from: a.rows}}", "write from: a"},
		{"targets: all", "member_of: a", "several members"},
	} {
		_, parent, _ := readOne(t, eachJob+c.parent)
		_, child, err := readOne(t, "name: b\nneeds: [{job: a}]\ncommand: date\n"+c.child)
		find := func(string) (job.Job, bool) { return parent, true }
		got := api.ChainWarnings(child, job.ClusterConfig{}, time.Time{}, find)
		if err != nil || len(got) != min(len(c.want), 1) || !strings.Contains(strings.Join(got, ""), c.want) {
			t.Errorf("%+v: %q, %v", c, got, err)
		}
	}
}
