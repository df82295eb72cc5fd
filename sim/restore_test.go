package sim

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/sim/promise"
)

const restorable = `
members 1 server, 1 agent
lasts   90s
tag     m2 role=worker

job charge  manually  takes 1s
job ship    manually  takes 1s  listens orders   on role=worker
job import  manually  takes 1s  watches /in/*

at 10s  save snapshot
`

func verdictOf(t *testing.T, r *Result, name string) promise.Verdict {
	t.Helper()
	i := slices.IndexFunc(r.Verdicts, func(v promise.Verdict) bool { return v.Promise == name })
	if i < 0 {
		t.Fatalf("no verdict on %s", name)
	}
	return r.Verdicts[i]
}

// TestWhatRunsAcrossARestore counts the processes. The cases with a note are those of "What cannot be known" in
// docs/dev/simulator-checks.md.
func TestWhatRunsAcrossARestore(t *testing.T) {
	const (
		ranSince = "at 5s run charge key k due 15s\n"
		rebuild  = "at 30s rebuild for 5s\n"
		archive  = "cluster archive-at 1s\n"
		again    = "at 45s save snapshot\nat 50s rebuild for 5s\n"
	)
	for name, c := range map[string]struct {
		lines  string
		starts int
		note   string
	}{
		"the replaced state knows":   {ranSince + "at 30s restore run-missed\nat 40s run charge key k", 1, ""},
		"a key is held":              {ranSince + rebuild + "at 40s run charge key k", 1, ""},
		"a key is released":          {ranSince + rebuild + "at 40s release held charge key k", 2, ""},
		"a key is discarded":         {ranSince + rebuild + "at 40s discard held charge\nat 50s release held charge", 1, ""},
		"run-missed":                 {ranSince + "at 30s rebuild run-missed", 2, ""},
		"a file is held":             {"at 15s put file /in/a on m1\n" + rebuild, 1, ""},
		"a file is released":         {"at 15s put file /in/a on m1\n" + rebuild + "at 60s release held import", 2, ""},
		"the broker knows":           {"at 15s put message orders\nat 32s put message orders\n" + rebuild, 2, ""},
		"workers are kept":           {ranSince + "at 30s rebuild keep-workers\nat 50s put message orders", 2, ""},
		"a key is asked for again":   {"at 15s run charge key k\n" + rebuild + "at 40s run charge key k", 2, "asked again"},
		"a key is lost":              {"at 15s run charge key k due 60s\n" + rebuild, 0, "keys that only a lost cluster knew, and that never ran"},
		"a cancellation is lost":     {"at 5s run charge key k due 60s\nat 15s cancel booking charge key k\n" + rebuild, 1, "were cancelled"},
		"the archive has a key":      {archive + "at 15s run charge key k due 60s\n" + rebuild, 1, ""},
		"it has a key that has run":  {archive + "at 15s run charge key k\n" + rebuild + "at 40s run charge key k", 1, ""},
		"it has a cancellation":      {archive + "at 5s run charge key k due 60s\nat 15s cancel booking charge key k\n" + rebuild, 0, ""},
		"a message is lost":          {"resource db capacity 1\njob hog at 3s takes 1m uses db=1\njob pack manually listens parcels uses db=1\nat 15s put message parcels\n" + rebuild, 1, "from the broker"},
		"a held file is lost":        {"at 32s put file /in/a on m1\n" + rebuild + "at 55s delete file /in/a on m1\nat 60s rebuild", 0, "were gone"},
		"a rebuilt cluster is lost":  {rebuild + "at 42s put message orders\nat 50s rebuild for 5s", 1, ""},
		"it saved a snapshot before": {rebuild + "at 47s put message orders\n" + again, 1, ""},
	} {
		t.Run(name, func(t *testing.T) {
			r := run(t, load(t, restorable+c.lines), 1, Options{})
			for _, v := range r.Verdicts {
				for _, e := range v.Evidence {
					t.Errorf("%s: %s", v.Promise, e.Text)
				}
			}
			notes := strings.Join(verdictOf(t, r, "never-twice").Notes, "\n")
			if n := len(r.History.Processes); n != c.starts || !strings.Contains(notes, c.note) || (c.note == "" && notes != "") {
				t.Errorf("%d starts and the notes %q, want %d and %q", n, notes, c.starts, c.note)
			}
		})
	}
}

func TestAcceptedWorkMustBeArchivedSoon(t *testing.T) {
	const text = "members 1 server\nlasts 5m\ncluster archive-at 1s\njob charge manually\n" +
		"at 100s..200s run charge key k-* due 1h every 7s\n"
	r := run(t, load(t, text), 1, Options{})
	if v := verdictOf(t, r, "archived"); !v.Kept() {
		t.Fatalf("%+v", v)
	}
	for i := range r.History.Archive.Writes {
		r.History.Archive.Writes[i].At += 10 * time.Second
	}
	archived, _ := promise.Find("archived")
	v := archived.Check(r.History, promise.Params{})
	if v.Kept() || !strings.Contains(v.Evidence[0].Text, "was not in the healthy bucket") {
		t.Errorf("files that come 10 s later are not noticed: %+v", v)
	}
}

// A rule that is broken only after a restore must be noticed by the checkers that go on.
func TestCheckersGoOnAfterARestore(t *testing.T) {
	const text = "members 3 servers\nlasts 1m\njob beat every 10s\nat 4s save snapshot\nat 5s rebuild\n"
	r := run(t, load(t, text+"knob canary"), 1, Options{})
	if v := verdictOf(t, r, "every-due-decided-once"); v.Kept() {
		t.Errorf("a due time that is decided twice in the new cluster is not noticed: %+v", v)
	}
	if v := verdictOf(t, r, "timely"); v.Kept() {
		t.Errorf("the reference scheduler does not notice it: %+v", v)
	}
}
