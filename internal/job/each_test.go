package job

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/placement"
)

func TestTheItemsOfARun(t *testing.T) {
	repeated := func(item string, n int) string { return "[" + strings.Repeat(item+",", n-1) + item + "]" }
	long := `"` + strings.Repeat("x", 2<<10) + `"`
	for name, c := range map[string]struct {
		list    string
		params  Params
		want    []string
		problem string
	}{
		"texts are unquoted, the rest is compact": {
			list: ` ["a b", 1.50, true, {"k": [1, 2]}]`,
			want: []string{"a b", "1.50", "true", `{"k":[1,2]}`},
		},
		"duplicates stay": {list: `[1,1]`, want: []string{"1", "1"}},
		"empty":           {list: `[]`},
		"as many as may be": {
			list: repeated("1", MaxItems),
			want: slices.Repeat([]string{"1"}, MaxItems),
		},
		"too many": {
			list:    repeated("1", MaxItems+1),
			problem: "1025 items: must be at most 1024",
		},
		"too long": {list: repeated(long, 33), problem: "may total at most 65536 bytes"},
		"an item that no parameter holds": {
			list:    `["` + strings.Repeat("x", MaxValueBytes) + `"]`,
			problem: "item 0: parameter c: too long",
		},
		"nothing":   {list: ``, problem: "is not a list"},
		"an object": {list: `{"a":1}`, problem: "is not a list"},
		"null":      {list: `null`, problem: "is not a list"},
		"malformed": {
			list:    `[1,`,
			problem: "query.ids from query 4: \"[1,\" is malformed",
		},
		"two lists":   {list: `[1][2]`, problem: "is malformed"},
		"a null item": {list: `[1, null]`, problem: "item 1 is null"},
		"a NUL byte":  {list: `["\u0000"]`, problem: "NUL"},
		"masked":      {list: `["[redacted]"]`, problem: "is masked as a secret"},
		"a missing field": {
			list:    `[{"id":1},{}]`,
			params:  Params{"id": {From: "c.id"}},
			problem: "item 1: parameter id: missing",
		},
		"a field with a default": {
			list:   `[{}]`,
			params: Params{"id": {From: "c.id", Default: new("0")}},
			want:   []string{"{}"},
		},
		"a wrong type": {
			list:    `[1,"x"]`,
			params:  Params{"c": {Type: ParamNumber}},
			problem: "item 1: parameter c",
		},
	} {
		each := Each{Name: "c", From: "query.ids", Params: c.params}
		got, err := each.Items(nil, []Parent{{Job: "query", Execution: 4, Results: map[string]string{"ids": c.list}}})
		if !slices.Equal(got, c.want) || (err != nil) != (c.problem != "") ||
			(err != nil && !strings.Contains(err.Error(), c.problem)) {
			t.Errorf("%s: %d items, %v; want %q", name, len(got), err, c.problem)
		}
	}
}

func TestWhereAListComesFrom(t *testing.T) {
	values := Values{{Name: "body", Text: `{"ids":[1,2]}`}, {Name: "hidden", Sealed: []byte{1}, Secret: true}}
	parents := []Parent{
		{
			Job:     "query",
			Output:  []byte("[3]\n"),
			Results: map[string]string{"s": "[redacted]"},
			Sealed:  map[string][]byte{"s": {1}},
		},
	}
	for from, want := range map[string]string{
		"body.ids":     "[1 2]",
		"query.output": "[3]",
		"body.none":    "missing",
		"query.none":   "missing",
		"hidden":       "is secret",
		"query.s":      "is secret",
	} {
		items, err := (Each{Name: "c", From: from}).Items(values, parents)
		if !strings.Contains(fmt.Sprint(items, err), want) {
			t.Errorf("from %s: %v, %v; want %s", from, items, err, want)
		}
	}
}

func TestParallelOfATotal(t *testing.T) {
	for text, want := range map[string]int{"3": 3, "99": 10, "1%": 1, "39%": 3, "100%": 10} {
		if p, err := ParseParallel(text); err != nil || p.Of(10) != want || p.String() != text {
			t.Errorf("%s of 10 is %d (%v), want %d", text, p.Of(10), err, want)
		}
	}
	for _, text := range []string{"", "0", "0%", "-1", "101%", "1.5", "%", "all"} {
		if _, err := ParseParallel(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestWhichItemsNameTheirResults(t *testing.T) {
	for items, want := range map[string]bool{
		"a b 1":                           true,
		"a b a":                           false,
		"a {}":                            false,
		"a []":                            false,
		"a ":                              false,
		strings.Repeat("x", maxItemKey+1): false,
	} {
		if got := KeyedByText(strings.Split(items, " ")); got != want {
			t.Errorf("%q: %t", items, got)
		}
	}
}

func TestValidationOfEachAndParallel(t *testing.T) {
	list, needs := Each{Name: "c", List: []string{"a"}}, []Need{{Job: "query"}}
	for name, c := range map[string]struct {
		job     Job
		problem string
	}{
		"shards": {job: Job{Each: Each{Shards: 8}, Parallel: Parallel{N: 2}, StopAfter: 1}},
		"a roll": {job: Job{Targets: placement.TargetsAll, Parallel: Parallel{N: 10, Percent: true}}},
		"a field needs no default": {
			job: Job{Schedule: "@daily", Each: Each{Name: "c", List: []string{`{"id":1}`}}}.WithParams(
				Params{"id": {From: "c.id"}},
			),
		},
		"the item in an option": {
			job: Job{Each: list, Executor: "http", ExecutorConfig: map[string]string{"url": `http://h/{{param "c"}}`}},
		},
		"too many shards":    {Job{Each: Each{Shards: MaxItems + 1}}, "1 to 1024 shards"},
		"two sources":        {Job{Each: Each{Name: "c", Shards: 1, From: "x"}}, "only one of"},
		"a bad name":         {Job{Each: Each{Name: "PATH"}}, "lower-case"},
		"date":               {Job{Each: Each{Name: "date"}}, "every run has a date"},
		"the name of a need": {Job{Each: Each{Name: "query"}, Needs: needs}, "ambiguous"},
		"on all members":     {Job{Each: list, Targets: placement.TargetsAll}, "one member"},
		"from nowhere":       {Job{Each: Each{Name: "c", From: "ids"}}, "no such parameter"},
		"from a secret": {
			Job{Each: Each{Name: "c", From: "ids"}, Params: Params{"ids": {Secret: true}}}, "is secret",
		},
		"a result for a due time": {
			Job{Each: Each{Name: "c", From: "query.ids"}, Needs: needs, Schedule: "@daily"}, "get no results",
		},
		"a list that does not fit": {Job{Each: list}.WithParams(Params{"id": {From: "c.id"}}), "item 0: parameter id"},
		"a secret field": {
			Job{Each: list}.WithParams(Params{"id": {From: "c.id", Secret: true}}), "cannot be secret",
		},
		"a field among Params":  {Job{Each: list, Params: Params{"id": {From: "c.id"}}}, "belong to each"},
		"parallel alone":        {Job{Parallel: Parallel{N: 2}}, "requires each"},
		"stop_after alone":      {Job{StopAfter: 2}, "requires each"},
		"a negative stop_after": {Job{Each: list, StopAfter: -1}, "stop_after"},
		"too high a percentage": {Job{Each: list, Parallel: Parallel{N: 101, Percent: true}}, "100%"},
		"at boot":               {Job{Each: list, Schedule: "@reboot"}, "@reboot"},
	} {
		j := c.job
		j.Name = "job"
		if j.Schedule == "" {
			j.Schedule = "@manually"
		}
		if j.Executor == "" {
			j.Executor = "shell"
			j.ExecutorConfig = map[string]string{"command": "true"}
		}
		err := j.Validate(ClusterConfig{})
		if (err != nil) != (c.problem != "") || (err != nil && !strings.Contains(err.Error(), c.problem)) {
			t.Errorf("%s: %v, want %q", name, err, c.problem)
		}
	}
}

func TestAListFollowsItsJob(t *testing.T) {
	j := Job{Needs: []Need{{Job: "query"}, {Job: "other"}}, Each: Each{Name: "c", From: "query.ids"}}
	if paths, _ := RenameInPaths(j, "query", "find"); paths["c"] != "find.ids" {
		t.Errorf("after a rename the paths are %v", paths)
	}
	if !TakesList(j, "query") || TakesList(j, "other") {
		t.Error("it takes its list from the wrong job")
	}
	if j.CheckParent(Parent{Job: "query"}, Given{}) == nil || j.CheckParent(Parent{Job: "other"}, Given{}) != nil {
		t.Error("the list is missed in the results of the wrong job")
	}
}

func TestNoParameterTakesAResultThatLacksItems(t *testing.T) {
	parents := []Parent{{Job: "invoice", Results: map[string]string{"sum": `{"ann":"1"}`}, ItemsLeftOut: 2}}
	for from, fails := range map[string]bool{
		"invoice.sum":     true,
		"invoice.sum.bob": true,
		"invoice.sum.ann": false,
		"invoice.outcome": false,
	} {
		_, err := Params{"p": {From: from, Default: new("")}}.Resolve(Given{}, Given{}, parents)
		if (err != nil) != fails || (fails && !strings.Contains(err.Error(), "lacks 2 items")) {
			t.Errorf("from %s: %v", from, err)
		}
	}
}
