package definition

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text/yaml"
)

const eachJob = "name: a\nschedule: '@manually'\ncommand: echo $x $ORRERY_INDEX\n"

// Each form is read, and stays the same through an export and through the Go client.
func TestEachSurvivesRoundTrips(t *testing.T) {
	for text, want := range map[string]orrery.Each{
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
			Params: orrery.Params{"id": {From: "x.id"}},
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
		"each: [a, b]":             `write {NAME: ["a","b"]}`,
		"each: {from: a.ids}":      "write {NAME: {from: a.ids}}",
		"each: {x: a.ids}":         "{from: a.ids}",
		"each: {x: {form: a.ids}}": "expected {from: PATH}",
		"each: {x: [a], y: [b]}":   "expected one",
		"each: {x: [a, ~]}":        "item 1 of x is null",
		"each: {x: }":              "expected {NAME: [a, b]}",
		"each: 0":                  "expected 1 to 1024 shards",
		"each: {X: [a]}":           "lower-case",
		"each: {x: {from: a.ids}}": "no needs",
		"parallel: 0\neach: 2":     "expected a number from 1",
		"parallel: 101%\neach: 2":  "1% to 100%",
		"parallel: 2":              "requires each",
		"stop_after: 2":            "requires each",
		"each: {x: [" + strings.Repeat("a,", 1025) + "]}": "1025 items",
	} {
		all, err := ParseFile("a.yml", []byte(eachJob+text))
		if len(all) != 1 || len(all[0].Problems(orrery.ClusterConfig{})) == 0 {
			t.Fatalf("%.40s: no problem, or %v", text, err)
		}
		got := all[0].Mistake("a", all[0].Problems(orrery.ClusterConfig{})[0])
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
		manual + "each: 3\ncommand: date":                                              "does not use $ORRERY_INDEX",
		manual + "each: {x: [a]}\ncommand: ./bill.sh":                                  "",
		manual + "each: {x: [{id: 1}]}\nparams: {id: {from: x.id}}\ncommand: echo $id": "",
		manual +
			"each: {x: [a]}\nexecutor: http\nexecutor_config: {url: 'http://localhost'}": "all requests are the same",
		manual + "targets: all\nstop_after: 1\ncommand: date": "set parallel too",
		manual +
			"each: {x: [a, b]}\nparallel: 1\nstop_after: 2\ncommand: echo $x": "has no effect on 2 items",
	} {
		d, job, err := readOne(t, "name: a\n"+text)
		got := d.Job.Warnings(job, orrery.ClusterConfig{}, time.Time{})
		if err != nil || len(got) != min(len(want), 1) || (want != "" && !strings.Contains(got[0], want)) {
			t.Errorf("%s\nwant %q: %q, %v", text, want, got, err)
		}
	}
}
