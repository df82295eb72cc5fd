package compat

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// TestComparisonNoticesBreaks plants breaks in outputs, and compares them under all masks that the script shares.
func TestComparisonNoticesBreaks(t *testing.T) {
	steps := readScript(t)
	shared := steps[len(steps)-1].masks
	began := time.Date(2027, 3, 1, 12, 0, 0, 0, time.UTC)
	during := circumstances{from: began, to: began.Add(time.Minute)}
	const table = "NAME  TOOK  STATE\nsync  12ms  failed\n"
	for name, c := range map[string]struct {
		old, now string
		code     int
		want     []string
	}{
		"a new field":             {old: `{"a": 1}`, now: `{"a": 1, "b": 2}`},
		"a new key in YAML":       {old: "a: 1\nb: 2\nc: 3\n", now: "a: 1\nrules: 8\nb: 2\nc: 3\n"},
		"a new last column":       {old: table, now: "NAME  TOOK  STATE   BY\nsync  1.5s  failed  anna\n"},
		"another time in the run": {old: `{"at": "2027-03-01T12:00:01Z"}`, now: `{"at": "2027-03-01T12:00:09.5Z"}`},

		"an exit code":         {code: 2, want: []string{".exit: 0 → 2"}},
		"a renamed field":      {old: `[{"a": 1}]`, now: `[{"b": 1}]`, want: []string{".body[0].a: 1 → nothing"}},
		"a number as a string": {old: `{"a": 1}`, now: `{"a": "1"}`, want: []string{`.body.a: 1 → "1"`}},
		"null for a list":      {old: `{"a": []}`, now: `{"a": null}`, want: []string{".body.a: [] → null"}},
		"a new element":        {old: `[1]`, now: `[1, 2]`, want: []string{".body[1]: nothing → 2"}},
		"a lost event": {
			old:  "id: 1\n\nid: 2\n\nid: 3\n\n",
			now:  "id: 1\n\nid: 2\n\n",
			want: []string{`.body[2]: {"id":3} → nothing`},
		},
		"YAML that begins like an event": {
			old:  "id: 1\na:\n- b: 1\n- b: 2\n",
			now:  "id: 1\na:\n- b: 3\n- b: 2\n",
			want: []string{".body.a[0].b: 1 → 3"},
		},
		"a masked field's type": {
			old: `{"took": 0.5}`, now: `{"took": "500ms"}`, want: []string{`.body.took: "<float64>" → "<string>"`},
		},
		"a shifted due time": {
			old:  "2096-01-01 02:00:00Z\n",
			now:  "2096-01-01 03:00:00Z\n",
			want: []string{"- 2096-01-01 02:00:00Z", "+ 2096-01-01 03:00:00Z"},
		},
		"a time outside the run": {
			old:  "2027-03-01T12:00:01Z\n",
			now:  "2027-03-01T13:00:01Z\n",
			want: []string{"- <now>", "+ 2027-03-01T13:00:01Z"},
		},
		"the format of a time": {
			old: "2027-03-01T12:00:01Z\n", now: "2027-03-01 12:00:01Z\n", want: []string{"- <now>", "+ <today now>"},
		},
		"a cell beside a masked one": {
			old:  table,
			now:  strings.Replace(table, "failed", "error", 1),
			want: []string{"- sync  …  failed", "+ sync  …  error"},
		},
		"an inserted column": {
			old: "NAME  STATE\n", now: "NAME  BY  STATE\n", want: []string{"- NAME  STATE", "+ NAME  BY  STATE"},
		},
	} {
		old := shared.apply(newResult(map[string]any{"exit": 0}, c.old), during)
		now := shared.apply(newResult(map[string]any{"exit": c.code}, c.now), during)
		if got := compare(old, now); !slices.Equal(got, c.want) {
			t.Errorf("%s: found %q, want %q", name, got, c.want)
		}
	}
}

func TestALineExcusesOnlyItsDifference(t *testing.T) {
	list, err := parseList(
		"wrong: a reason\n\t1.0.0: GET /a\n\t\t.status: 500 → 404\n\t1.0.0: *\n\t\t.limit: 20 → 100\n",
	)
	if err != nil {
		t.Fatal(err)
	}
	status := finding{"today", "GET /a", ".status: 500 → 404"}
	limit := finding{"today", "GET /b", ".body[3].limit: 20 → 100"}
	for name, c := range map[string]struct {
		release    string
		findings   []finding
		complaints int
	}{
		"what is listed":           {"1.0.0", []finding{status, limit}, 0},
		"a line without a match":   {"1.0.0", []finding{limit}, 1},
		"another release":          {"1.1.0", []finding{status}, 1},
		"twice the difference":     {"1.0.0", []finding{status, limit, status}, 1},
		"another step":             {"1.0.0", []finding{status, limit, {"today", "GET /b", status.difference}}, 1},
		"more in the same step":    {"1.0.0", []finding{status, limit, {"today", "GET /a", ".body.a: 1 → 2"}}, 1},
		"another value of a field": {"1.0.0", []finding{status, limit, {"today", "GET /b", ".body.limit: 20 → 10"}}, 1},
	} {
		if got := review(list, c.release, c.findings); len(got) != c.complaints {
			t.Errorf("%s: got %q, want %d complaints", name, got, c.complaints)
		}
	}
	if _, err := parseList("\t1.0.0: GET /a\n\t\t.status: 500 → 404\n"); err == nil {
		t.Error("a line without a reason is accepted")
	}
}
