package rehearsecmd

import (
	"cmp"
	"io"
	"iter"
	"slices"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/rehearse"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

var (
	newYear  = time.Date(2027, time.January, 1, 0, 0, 0, 0, time.UTC)
	nextYear = time.Date(2028, time.January, 1, 0, 0, 0, 0, time.UTC)
)

// situation is how a file of definitions is rehearsed, and what should happen.
type situation struct {
	flags   []string          // of orrery rehearse
	racks   []string          // a member in each, named after it; nil: one member
	slots   int               // of each member; 0: no limit
	chances map[string]chance // by job; the others take a minute and succeed
	asked   func(*year)
}

// chance describes the processes of a job. Durations vary by a quarter.
type chance struct {
	usually   time.Duration
	sometimes time.Duration // one run in ten; 0: none
	fails     byte          // percent
}

// spans returns the durations of n runs, as the state keeps them: four buckets for each doubling.
func (c chance) spans(n byte) *orrerypb.Spans {
	s := &orrerypb.Spans{Counts: make([]byte, 128)}
	bucket := func(d time.Duration) (i int) {
		for store.Quantile(&orrerypb.Spans{First: uint32(i), Counts: []byte{1}}, 100) <= d {
			i++
		}
		return i
	}
	s.Counts[bucket(c.usually)] += n - n/10
	s.Counts[bucket(cmp.Or(c.sometimes, c.usually))] += n / 10
	return s
}

// started is the start of a run.
type started struct {
	job, date string
	at        time.Time
	member    string        // if expected, "" is any
	within    time.Duration // if expected, how much later it may be
}

type ended struct {
	at        time.Time
	succeeded bool
}

type warning struct {
	at      time.Time
	culprit string
}

// year is what happened in a rehearsal of 2027, and what was expected. Maps are by "job date".
type year struct {
	*testing.T
	report   *rehearse.Report
	starts   []started
	ends     map[string][]ended
	warnings map[string][]warning

	expected []started
	overdue  int
	branches map[bool]int
}

func (s situation) rehearse(t *testing.T, file string) *year {
	var flags rehearseFlags
	cmd := &cobra.Command{}
	cmd.SetErr(io.Discard)
	flags.addFlags(cmd)
	if err := cmd.ParseFlags(append([]string{"--file", file, "--day=2027-01-01", "--for=365d"},
		s.flags...)); err != nil {
		t.Fatal(err)
	}
	day, err := flags.read(cmd)
	if err == nil {
		day, err = flags.changes.apply(day, cmd)
	}
	if err != nil {
		t.Fatal(err)
	}
	day.Members = []rehearse.Member{{Name: "server", Server: true, Slots: s.slots}}
	if s.racks != nil {
		day.Members = nil
	}
	for _, rack := range s.racks {
		day.Members = append(day.Members, rehearse.Member{
			Name:   rack,
			Server: true,
			Slots:  s.slots,
			Tags:   map[string]string{"rack": rack},
		})
	}
	for i, j := range day.Jobs {
		if c, ok := s.chances[j.Name]; ok {
			day.Jobs[i].Succeeded, day.Jobs[i].Failed = c.spans(100-c.fails), c.spans(c.fails)
		}
	}
	y := &year{T: t, ends: map[string][]ended{}, warnings: map[string][]warning{}, branches: map[bool]int{}}
	day.Observe = y.observer()
	y.report, err = day.Run(1, nil)
	if err != nil {
		t.Fatal(err)
	}
	return y
}

func (y *year) observer() func(*orrerypb.Event) {
	runs := map[uint64]*started{}
	return func(e *orrerypb.Event) {
		at := wire.Time(e.GetAtNs())
		date := schedule.Date(e.GetDate()).String()
		run := runs[e.GetExecution()]
		switch kind := e.GetKind(); {
		case kind == store.EventExecutionCreated:
			runs[e.GetExecution()] = &started{job: e.GetJob(), date: date}
		case kind == store.EventAttemptAssigned && run.at.IsZero():
			run.at = at
			run.member = e.GetMember()
			if inYear(at) {
				y.starts = append(y.starts, *run)
			}
		case kind == store.EventExecutionClosed && run != nil && !run.at.IsZero():
			key := run.job + " " + run.date
			y.ends[key] = append(
				y.ends[key], ended{at, execution.Outcome(e.GetOutcome()) == execution.OutcomeSucceeded},
			)
		case kind == store.EventLate && inYear(wire.Time(e.GetDueNs())):
			key := e.GetJob() + " " + date
			y.warnings[key] = append(y.warnings[key], warning{at, e.GetReason()})
		}
	}
}

func inYear(t time.Time) bool { return !t.Before(newYear) && t.Before(nextYear) }

func zoneOf(name string) *time.Location {
	zone, err := time.LoadLocation(name)
	if err != nil {
		panic(err)
	}
	return zone
}

// days yields the midnights of the year in a zone, and two more at both ends.
func (y *year) days(zone string) iter.Seq[time.Time] {
	return func(yield func(time.Time) bool) {
		in := zoneOf(zone)
		for day := -1; day <= 367 && yield(time.Date(2027, time.January, day, 0, 0, 0, 0, in)); day++ {
		}
	}
}

// expect notes a start that was asked for, if it is within the year.
func (y *year) expect(s started) {
	if inYear(s.at) {
		y.expected = append(y.expected, s)
	}
}

// runsAt expects a job to start on a day, and to have that day as its date.
func (y *year) runsAt(job string, d time.Time, hour, minute int) {
	y.expect(started{job: job, date: dateOf(d), at: clock(d, hour, minute)})
}

// success returns when a job first succeeded for a date, or zero.
func (y *year) success(job string, d time.Time) time.Time {
	for _, end := range y.ends[job+" "+dateOf(d)] {
		if end.succeeded {
			return end.at
		}
	}
	return time.Time{}
}

// either returns a condition that depends on chance. Both cases must be common in the year.
func (y *year) either(condition bool) bool {
	y.branches[condition]++
	return condition
}

// warnsUnlessDone expects one warning, at least ahead before by, if a job has not succeeded for a date by then, and
// none if it has. culprit may be "".
func (y *year) warnsUnlessDone(job string, d, by time.Time, ahead time.Duration, culprit string) {
	if !inYear(by) {
		return
	}
	key := job + " " + dateOf(d)
	got, done := y.warnings[key], y.success(job, d)
	delete(y.warnings, key)
	if y.either(!done.IsZero() && !done.After(by)) {
		if got != nil {
			y.Errorf("%s was done at %v, but there were warnings: %v", key, done, got)
		}
		return
	}
	y.overdue++
	if len(got) != 1 || got[0].at.After(by.Add(time.Second-ahead)) || (culprit != "" && got[0].culprit != culprit) {
		y.Errorf("%s was not done by %v: warnings %v, want one at least %v earlier that blames %q",
			key, by, got, ahead, culprit)
	}
}

// compare checks that exactly the expected runs started.
func (y *year) compare() {
	for _, all := range [][]started{y.starts, y.expected} {
		slices.SortFunc(all, func(a, b started) int {
			return cmp.Or(cmp.Compare(a.job, b.job), cmp.Compare(a.date, b.date), a.at.Compare(b.at))
		})
	}
	for i, want := range y.expected[:min(len(y.expected), len(y.starts))] {
		got := y.starts[i]
		delay := got.at.Sub(want.at)
		if got.job != want.job || got.date != want.date || delay < 0 ||
			delay > want.within+time.Second || (want.member != "" && got.member != want.member) {
			y.Fatalf("%s started for %s at %v on %s; want %s for %s at %v %s",
				got.job, got.date, got.at, got.member, want.job, want.date, want.at.UTC(), want.member)
		}
	}
	if len(y.starts) != len(y.expected) || len(y.starts) < 12 {
		y.Errorf("%d runs started, want %d", len(y.starts), len(y.expected))
	}
	if len(y.warnings) > 0 || y.report.Overdue != y.overdue {
		y.Errorf("%d runs are reported as overdue, want %d; unexpected warnings: %v",
			y.report.Overdue, y.overdue, y.warnings)
	}
	if len(y.branches) > 0 && min(y.branches[true], y.branches[false]) < 10 {
		y.Errorf("chance tested too little: %v", y.branches)
	}
	y.Logf("%d runs as asked. %s", len(y.starts), y.report.Sentence())
}
