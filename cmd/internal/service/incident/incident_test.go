package incident_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/incident"
	"github.com/orrery-scheduler/orrery/internal/attention"
	_ "github.com/orrery-scheduler/orrery/internal/fixedseed"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

var epoch = time.Date(2027, 3, 1, 0, 0, 0, 0, time.UTC)

var everybody = incident.Audience{
	Includes: func(incident.Entry) bool { return true },
	When:     func(string) job.News { return 0 },
}

// entry reads "backup failed", "backup failed member:db1" or "member:db1". A "!" at the end acknowledges it.
func entry(text string, since time.Time) incident.Entry {
	text, isAcknowledged := strings.CutSuffix(text, "!")
	words := strings.Fields(text)
	e := incident.Entry{ID: incident.OfProblem(words[0]), Title: text, Since: since, Acknowledged: isAcknowledged}
	if len(words) > 1 {
		e.ID = incident.OfJob(words[0])
		e.Job = words[0]
		e.Kind = words[1]
	}
	if len(words) > 2 {
		e.Under = incident.OfProblem(words[2])
	}
	return e
}

// receiver is one that takes all it is sent, with the ledger about it.
type receiver struct {
	tracker incident.Tracker
	told    map[string]*orrerypb.Told
	since   map[string]time.Time
}

func newReceiver() *receiver {
	return &receiver{told: map[string]*orrerypb.Told{}, since: map[string]time.Time{}}
}

func (r *receiver) changes(at time.Duration, status ...string) []incident.Change {
	s := incident.Survey{At: epoch.Add(at)}
	since := map[string]time.Time{}
	for _, text := range status {
		e := entry(text, s.At)
		if began, isOld := r.since[e.ID]; isOld {
			e.Since = began
		}
		since[e.ID] = e.Since
		s.Entries = append(s.Entries, e)
	}
	r.since = since
	return r.tracker.Changes(s, incident.Gather(s, everybody), slices.Collect(maps.Values(r.told)))
}

func (r *receiver) take(changes []incident.Change) (lines []string) {
	for _, change := range changes {
		r.told[change.ID()] = change.Told
		if change.Told == nil {
			delete(r.told, change.ID())
		}
		lines = append(lines, fmt.Sprint(change.Event, " ", change.ID()))
	}
	return lines
}

func TestAReceiverHearsOfEachProblemOnceAndOfItsEnd(t *testing.T) {
	type step struct {
		at           time.Duration
		status, want string // separated by commas
	}
	const s, h = time.Second, time.Hour
	for name, steps := range map[string][]step{
		"a job that keeps failing": {
			{0, "sync failed", "opened job:sync"}, {h, "sync failed", ""}, {24 * h, "sync failed", "reminder job:sync"},
			{25 * h, "sync failed", ""}, {26 * h, "", ""}, {26*h + 15*s, "", "resolved job:sync"}, {50 * h, "", ""},
		},
		"a job that gets worse, and better": {
			{0, "sync failed", "opened job:sync"}, {s, "sync paused,sync failed", "changed job:sync"},
			{2 * s, "sync failed", "eased job:sync"},
		},
		"a moment without it": {
			{0, "sync failed", "opened job:sync"}, {s, "", ""}, {10 * s, "sync failed", ""}, {20 * s, "", ""},
		},
		"an acknowledgement": {
			{0, "sync failed", "opened job:sync"}, {h, "sync failed!", "acknowledged job:sync"}, {48 * h, "sync failed!", ""},
			{49 * h, "sync failed", "reminder job:sync"},
		},
		"a new kind beside an acknowledged one": {
			{0, "sync failed!", ""}, {h, "sync failed!,sync stuck", "opened job:sync"},
		},
		"a restart": {{0, "member:db1", ""}, {10 * s, "member:db1", ""}, {20 * s, "", ""}},
		"a reboot": {
			{0, "member:db1", ""}, {20 * s, "member:db1,a failed member:db1", "opened problem:member:db1"},
			{30 * s, "member:db1,a failed member:db1,a missed member:db1,b failed member:db1", "changed problem:member:db1"},
			{h, "", ""}, {2 * h, "", "resolved problem:member:db1"},
		},
		"a job that goes below its cause": {
			{0, "a failed", "opened job:a"}, {s, "member:db1,a failed member:db1", ""},
			{19 * s, "member:db1,a failed member:db1", ""}, {21 * s, "member:db1,a failed member:db1", "opened problem:member:db1"},
			{40 * s, "member:db1,a failed member:db1", "merged job:a"},
		},
		"a rename": {{0, "old failed", "opened job:old"}, {s, "new failed", "opened job:new"}, {h, "new failed", "resolved job:old"}},
	} {
		r := newReceiver()
		for _, step := range steps {
			status := strings.FieldsFunc(step.status, func(r rune) bool { return r == ',' })
			if got := strings.Join(r.take(r.changes(step.at, status...)), ","); got != step.want {
				t.Errorf("%s, at %s: got %q, want %q", name, step.at, got, step.want)
			}
		}
	}
}

func TestANewFailureOvertakesOlderNews(t *testing.T) {
	r := newReceiver()
	r.take(r.changes(0, "repaired failed"))
	r.changes(time.Minute, "a failed", "b failed")
	got := r.take(r.changes(2*time.Minute, "a failed", "b failed", "payroll failed"))
	if want := []string{"opened job:payroll", "opened job:a", "opened job:b", "resolved job:repaired"}; !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

// The receiver may have taken the end, although its sender has not learned that.
func TestAnIncidentThatReturnsDuringItsEndIsOpenedAgain(t *testing.T) {
	r := newReceiver()
	r.take(r.changes(0, "backup failed"))
	r.changes(time.Minute)
	r.take(incident.Announce(r.changes(2 * time.Minute)))
	got := slices.Concat(r.take(r.changes(3*time.Minute, "backup failed")), r.take(r.changes(4*time.Minute, "backup failed")))
	if !slices.Equal(got, []string{"resolved job:backup", "opened job:backup"}) {
		t.Errorf("got %q", got)
	}
}

func TestNothingIsResolvedThatASurveyMayLack(t *testing.T) {
	r := newReceiver()
	r.take(r.changes(0, "sync failed"))
	told := slices.Collect(maps.Values(r.told))
	for hours := range 3 {
		s := incident.Survey{At: epoch.Add(time.Duration(hours) * time.Hour), Unsure: []string{incident.JobPrefix}}
		if changes := r.tracker.Changes(s, nil, told); len(changes) > 0 {
			t.Errorf("got %+v", changes)
		}
	}
}

// Leaders change, and some requests get no answer. A minute after that, it knows exactly the status.
func TestOpenIncidentsBecomeThoseOfTheStatus(t *testing.T) {
	pool := []string{"a failed", "a stuck", "b failed", "b missed!", "c failed member:m", "d failed member:m", "member:m", "archive"}
	rapid.Check(t, func(t *rapid.T) {
		r, open := newReceiver(), map[string]bool{}
		var status []string
		var at time.Duration
		survey := func(most int) {
			at += 10 * time.Second
			for i, change := range r.changes(at, status...) {
				if change.Event == incident.Opened && change.Former.GetChanges() > 0 {
					t.Fatalf("%s is opened twice", change.ID())
				}
				r.take(incident.Announce([]incident.Change{change}))
				if i < most || (change.Event == incident.Opened && rapid.Bool().Draw(t, "the last arrives")) {
					open[change.ID()] = change.Told != nil && !change.Told.Acknowledged
				}
				if i == most { // no answer
					break
				}
				r.take([]incident.Change{change})
			}
		}
		for range rapid.IntRange(1, 30).Draw(t, "surveys") {
			status = rapid.SliceOfDistinct(rapid.SampledFrom(pool), rapid.ID).Draw(t, "status")
			if rapid.Bool().Draw(t, "the leader changes") {
				r.tracker = incident.Tracker{}
			}
			survey(rapid.IntRange(0, 3).Draw(t, "taken"))
		}
		for range 6 {
			survey(2 * len(pool))
		}
		want, got := map[string]bool{}, map[string]bool{}
		for _, text := range status {
			if e := entry(text, epoch); !e.Acknowledged && (e.Under == "" || !slices.Contains(status, "member:m")) {
				want[e.ID] = true
			}
		}
		for id, isOpen := range open {
			if isOpen {
				got[id] = true
			}
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Fatalf("-status +open:\n%s", diff)
		}
	})
}

func TestAJobChoosesItsIncidents(t *testing.T) {
	type notify = job.Notify
	for name, c := range map[string]struct {
		notify   notify
		kind     attention.Kind
		failures int
		success  time.Duration // before the survey; the entry began an hour before it
		want     bool
	}{
		"by default":                  {notify{}, attention.Failed, 1, 0, true},
		"slow, by default":            {notify{}, attention.Slow, 0, 0, false},
		"slow, on request":            {notify{When: job.NewsSlow}, attention.Slow, 0, 0, true},
		"never":                       {notify{On: job.NotifyNever}, attention.Stuck, 0, 0, false},
		"stuck, whatever the list":    {notify{When: job.NewsLate}, attention.Stuck, 0, 0, true},
		"a failure outside the list":  {notify{When: job.NewsMissed}, attention.Failed, 1, 0, false},
		"no member, on failure":       {notify{On: job.NotifyFailure}, attention.Unplaced, 0, 0, false},
		"too few failures":            {notify{AlertAfterFailures: 3}, attention.Failed, 2, 2 * time.Hour, false},
		"enough failures":             {notify{AlertAfterFailures: 3}, attention.Failed, 3, 2 * time.Hour, true},
		"too soon":                    {notify{AlertAfter: 3 * time.Hour}, attention.Missed, 0, 2 * time.Hour, false},
		"long enough":                 {notify{AlertAfter: 2 * time.Hour, AlertAfterFailures: 9}, attention.Failed, 1, 2 * time.Hour, true},
		"undone after a success":      {notify{AlertAfterFailures: 3}, attention.Failed, 0, time.Minute, true},
		"a miss is no failure":        {notify{AlertAfterFailures: 3}, attention.Missed, 0, 2 * time.Hour, true},
		"patience is not for hanging": {notify{AlertAfter: 3 * time.Hour}, attention.Stuck, 0, 2 * time.Hour, true},
	} {
		e := entry("sync "+c.kind, epoch.Add(-time.Hour))
		e.Definition.Notify = c.notify
		e.Failures = c.failures
		e.LastSuccess = epoch.Add(-c.success)
		if got := incident.Gather(incident.Survey{At: epoch, Entries: []incident.Entry{e}}, everybody); (len(got) == 1) != c.want {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestATeamHearsOfAProblemThatHasHitItsJob(t *testing.T) {
	s := incident.Survey{At: epoch}
	for _, text := range []string{"member:db1", "archive", "ours failed member:db1", "theirs failed member:db1"} {
		s.Entries = append(s.Entries, entry(text, epoch))
	}
	team := everybody
	team.Includes = func(e incident.Entry) bool { return e.Job == "ours" }
	got := incident.Gather(s, team)
	if len(got) != 1 || got[0].ID != "problem:member:db1" || len(got[0].Below) != 1 || got[0].Below[0].Job != "ours" {
		t.Errorf("got %+v", got)
	}
}
