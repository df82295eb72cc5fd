package compat

import (
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// TestStoredDefinitionsKeepTheirMeaning_upgrade applies the files of testdata/stored with a release, and starts today's
// build on its data directory.
func TestStoredDefinitionsKeepTheirMeaning_upgrade(t *testing.T) {
	t.Parallel()
	r, former, today := programs(t)
	var files string
	for _, earlier := range releases[:rank(r.name)+1] {
		path, err := filepath.Abs("testdata/stored/" + earlier.name + ".yml")
		if err != nil {
			t.Fatal(err)
		}
		files += " -f '" + path + "'"
	}
	s := newSide(t, former, former, nil)
	s.must(t, "start m1")
	s.must(t, "orrery health --patience 1m && orrery job apply"+files)
	from := time.Now().Add(time.Hour) // what is due earlier may run during the test
	before := s.agenda(t, from)
	s.use(t, today)
	exported := s.exportedRules(t)

	if err := s.restartServer(t.Context(), today); err != nil {
		t.Fatalf("%v\n%s", err, s.cluster.Tail(5))
	}
	var findings []finding
	check := func(when string) {
		now := s.agenda(t, from)
		for _, name := range slices.Sorted(maps.Keys(before)) {
			old := result{maps.Clone(before[name].fields), before[name].lines}
			// The lines show it.
			maps.DeleteFunc(old.fields, func(due string, _ any) bool { return now[name].fields[due] == nil })
			for _, difference := range compare(old, now[name]) {
				findings = append(findings, finding{when, storedStep + name, difference})
			}
		}
	}
	check("today's build")
	if upgraded := s.exportedRules(t); !maps.Equal(exported, upgraded) {
		t.Errorf("an export would mean something else on a new cluster:\nfrom %s: %v\nafter the upgrade: %v",
			r.name, exported, upgraded)
	}
	for _, client := range []string{former, today} {
		s.use(t, client)
		s.must(t, "orrery job plan --diff"+files) // exits with 1 unless it is empty
	}
	s.must(t, "orrery job apply"+files)
	check("today's build, after the same files were applied,")

	list := slices.DeleteFunc(readList(t), func(e excuse) bool { return !strings.HasPrefix(e.step, storedStep) })
	for _, complaint := range review(list, r.name, findings) {
		t.Error(complaint)
	}
}

// exportedRules returns the keys by which `job export` keeps the meaning of each job and pause.
func (s *side) exportedRules(t *testing.T) map[string]string {
	var all []struct {
		Name, Pause, Holds string
		Rules              int
	}
	if err := json.Unmarshal([]byte(s.must(t, "orrery job export -o json")), &all); err != nil {
		t.Fatal(err)
	}
	byName := map[string]string{}
	for _, d := range all {
		if d.Rules != 0 || d.Holds != "" {
			byName[d.Name+d.Pause] = fmt.Sprint(d.Rules, d.Holds)
		}
	}
	return byName
}

// must returns the output of a step that has to succeed.
func (s *side) must(t *testing.T, text string) string {
	t.Helper()
	o, err := s.run(t.Context(), &step{text: text})
	if err != nil || o.failed {
		t.Fatalf("%s: %v\n%s\n%s", text, err, o.said, s.cluster.Tail(5))
	}
	return o.said
}

func (s *side) get(t *testing.T, target string, answer any) {
	t.Helper()
	if err := json.Unmarshal([]byte(s.must(t, "GET "+target)), answer); err != nil {
		t.Fatalf("GET %s: %v", target, err)
	}
}

// agenda returns a year of each job's due times, from its first one after from. The lines are the due times. The fields
// have the date and the notes of each.
func (s *side) agenda(t *testing.T, from time.Time) map[string]result {
	var jobs []struct{ Name, Schedule string }
	s.get(t, "/v1/jobs", &jobs)
	agenda := map[string]result{}
	for _, job := range jobs {
		if job.Schedule == "" { // it only follows other jobs
			continue
		}
		var next []map[string]any
		s.get(t, "/v1/jobs/"+job.Name+"/next?count=1000", &next)
		r := result{fields: map[string]any{}}
		var end time.Time
		for _, run := range next {
			text, _ := run["due"].(string)
			due, err := time.Parse(time.RFC3339, text)
			if err != nil {
				t.Fatalf("job %s: %v", job.Name, err)
			}
			if due.Before(from) {
				continue
			}
			if end.IsZero() {
				end = due.AddDate(1, 0, 0)
			}
			if due.Before(end) {
				r.fields[text] = run
				r.lines = append(r.lines, text)
			}
		}
		if len(r.lines) == 0 || len(r.lines) > 900 {
			t.Fatalf("job %s has %d due times in a year: want 1 to 900, so that one answer has them all",
				job.Name, len(r.lines))
		}
		agenda[job.Name] = r
	}
	return agenda
}
