package api_test

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A selected field has the same value as in the complete job.
func TestSelectedFieldsMatchTheJob(t *testing.T) {
	view := full(&orrerypb.JobView{})
	job, now := api.FromView(view), api.NowOf(view, full(&orrerypb.JobRuns{}))
	want := map[string]any{}
	for _, whole := range []any{job, now} {
		text, err := json.Marshal(whole)
		if err != nil {
			t.Fatal(err)
		}
		if err := json.Unmarshal(text, &want); err != nil {
			t.Fatal(err)
		}
	}
	names := slices.Sorted(maps.Keys(want))
	fields, err := api.ParseJobFields(strings.Join(names, ", ") + ",name")
	if err != nil || !slices.Equal(fields, names) || !fields.Has("none", "name") || fields.Has("none") {
		t.Fatalf("%v, %v", fields, err)
	}
	text := fields.Append([]byte("["), job, now)
	var got []map[string]any
	if err := json.Unmarshal(append(text, ']'), &got); err != nil {
		t.Fatalf("%v in %s", err, text)
	}
	if diff := cmp.Diff([]map[string]any{want}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestInvalidFields(t *testing.T) {
	for text, want := range map[string]string{
		"name,schdule": `fields: "schdule": unknown field; did you mean schedule?`,
		"zzzzzz":       `fields: "zzzzzz": unknown field: expected a field of a job, or recent`,
		" , ":          "fields: expected comma-separated names",
	} {
		if _, err := api.ParseJobFields(text); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
}
