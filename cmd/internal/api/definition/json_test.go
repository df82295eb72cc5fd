package definition

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/job"
)

// read summarizes a decoded text: each job's name and errors, the declaration, the ignored fields and the error.
type read struct{ parts []string }

func (r *read) job(d *Definition) {
	name := d.Job.Name
	for _, err := range d.Refused(job.ClusterConfig{}) {
		name += "(" + err.Error() + ")"
	}
	r.parts = append(r.parts, name)
}

func (r *read) rest(d api.Declaration, unknown []string, err error) string {
	if err != nil {
		return strings.Join(append(r.parts, "fails: "+err.Error()), " ")
	}
	for part, is := range map[string]bool{
		"no list":                                d.Jobs == nil,
		"prune":                                  d.Prune,
		"scope " + d.Scope:                       d.Scope != "",
		"ignores " + strings.Join(unknown, ", "): unknown != nil,
	} {
		if is {
			r.parts = append(r.parts, part)
		}
	}
	slices.Sort(r.parts)
	return strings.Join(r.parts, " ")
}

func TestDecodeJobs(t *testing.T) {
	for data, want := range map[string]string{
		`[]`: "", `{"jobs":null}`: "no list", `[{"name":"a"},{"name":"b"}]`: "a b", ` {"name":"a"}`: "a",
		`{"jobs":[{"name":"a"}],"prune":true,"scope":"x"}`: "a prune scope x",
		`{}`: "no list", `{"nmae":"a"}`: "ignores nmae no list",
		`{"jobs":[],"purne":true}`:                         "ignores purne (did you mean prune?)",
		`[{"name":"a","schdule":1}]`:                       `a(line 1, column 14: unknown field "schdule": did you mean schedule?)`,
		`{"jobs":[{"name":"a"},{"name":"b","schdule":1}]}`: `a b(line 1, column 35: unknown field "schdule": did you mean schedule?)`,
		`{"name":"a","schdule":1}`:                         `a(line 1, column 13: unknown field "schdule": did you mean schedule?)`,
		`[{"name":"a","schdule":1,"retries":"x"},{}]`:      " a(line 1, column 36: [0].retries: found a JSON string: expected a whole number)",
		`[5]`:                   "(line 1, column 2: [0]: found a JSON number: expected an object)",
		`[{"name":"a"},`:        "fails: line 1, column 15: unexpected end of JSON input",
		`5`:                     "fails: line 1, column 1: expected a list of jobs or an object that contains one",
		`{"jobs":{"name":"a"}}`: "fails: line 1, column 9: jobs: found a JSON object: expected a list",
		`{"jobs":[],"prune":1}`: "fails: line 1, column 20: prune: found a JSON number: expected true or false",
		"name: a\n":             "a",
		"jobs: [{name: a}]\nprune: yes\nx-note: 1\npurne: 1\n": "a ignores purne prune",
		"jobs: 5\n":            "fails: line 1, column 7: jobs: expected a list",
		"jobs: []\nprune: 5\n": `fails: line 2, column 8: "5": expected true or false`,
		"- a\n":                "fails: line 1, column 3: expected the fields of a job, such as name: hello",
		"name: a\n---\n- b\n":  "a fails: line 3, column 3: expected the fields of a job, such as name: hello",
		"# nothing\n":          "fails: line 1, column 1: expected a job or a list of jobs; found only comments",
		"a: [\n":               "fails: line 2, column 1: did not find expected node content",
	} {
		decode, r := DecodeJobs, read{}
		if IsYAML("", []byte(data)) {
			decode = DecodeYAMLJobs
		}
		if got := r.rest(decode([]byte(data), func(d *Definition) error { r.job(d); return nil })); got != want {
			t.Errorf("%s\n got %s\nwant %s", data, got, want)
		}
	}
}

func TestJobsAreReadUntilOneIsRefused(t *testing.T) {
	for _, data := range []string{
		`[{"name":"a"},{"name":"b"}]`,
		`{"jobs":[{"name":"a"},{"name":"b"}]}`,
		`{"name":"a"}`,
		"- name: a\n- name: b\n",
	} {
		decode := DecodeJobs
		if IsYAML("", []byte(data)) {
			decode = DecodeYAMLJobs
		}
		refused, taken := errors.New("refused"), 0
		_, _, err := decode([]byte(data), func(*Definition) error { taken++; return refused })
		if !errors.Is(err, refused) || taken != 1 {
			t.Errorf("%s: %v after %d jobs", data, err, taken)
		}
	}
}

func TestDecodeJob(t *testing.T) {
	for data, want := range map[string]string{
		`{"name":"a"}`: "a", "name: a\n": "a", "- name: a\n": "a",
		`{"name":"a","schdule":1}`:  `a(line 1, column 13: unknown field "schdule": did you mean schedule?)`,
		`{"name":"a","retries":""}`: "a(line 1, column 23: retries: found a JSON string: expected a whole number)",
		`{"name":`:                  "fails: line 1, column 9: unexpected end of JSON input",
		"[]":                        "(line 1, column 1: found a JSON array: expected an object)",
		"- name: a\n- name: b\n":    "fails: line 2, column 3: a second job: expected only one; send several to /v1/jobs:apply",
		"jobs: []\n":                "fails: line 1, column 1: expected a job",
		"name: [\n":                 "fails: line 2, column 1: did not find expected node content",
	} {
		d, err := DecodeJob([]byte(data), IsYAML("", []byte(data)))
		r := read{}
		if err == nil {
			r.job(d)
		}
		if got := r.rest(api.Declaration{Jobs: []api.Job{}}, nil, err); got != want {
			t.Errorf("%s\n got %s\nwant %s", data, got, want)
		}
	}
}

func TestElementsOfAList(t *testing.T) {
	for data, want := range map[string]string{
		`[1, "a" ,{}]`:      `0=1 1="a" 2={}`,
		"[]":                "",
		"[1,":               "line 1, column 4: unexpected end of JSON input",
		"{}":                "line 1, column 1: found a JSON object: expected a list",
		`[1, 2, "stop", 3]`: "0=1 1=2 stop",
	} {
		var got []string
		if err := EachElement([]byte(data), func(i int, element json.RawMessage) error {
			if string(element) == `"stop"` {
				return errors.New("stop")
			}
			got = append(got, fmt.Sprintf("%d=%s", i, element))
			return nil
		}); err != nil {
			got = append(got, err.Error())
		}
		if got := strings.Join(got, " "); got != want {
			t.Errorf("%s\n got %s\nwant %s", data, got, want)
		}
	}
}

// The number of reported fields is bounded.
func TestUnknownNamesAreLimited(t *testing.T) {
	names := func(form string) string {
		var all []string
		for i := range 3 * maxUnknown {
			all = append(all, fmt.Sprintf(form, i))
		}
		return strings.Join(all, ",")
	}
	for _, data := range []string{
		"{" + names(`"zzz%d":1`) + "}",
		`{"name":"a",` + names(`"zzz%d":1`) + "}",
		`{"name":"a","needs":[` + names(`{"zzz%d":1}`) + "]}",
		"jobs: []\n" + strings.ReplaceAll(names("zzz%d: 1"), ",", "\n"),
	} {
		decode := DecodeJobs
		if IsYAML("", []byte(data)) {
			decode = DecodeYAMLJobs
		}
		inJob := 0
		_, unknown, err := decode([]byte(data), func(d *Definition) error { inJob = len(d.Unknown); return nil })
		if err != nil || len(unknown)+inJob != maxUnknown {
			t.Errorf("%.40s…: %d names, %v", data, len(unknown)+inJob, err)
		}
	}
}
