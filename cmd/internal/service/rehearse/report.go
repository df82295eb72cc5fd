package rehearse

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// Report is the result of one day, for due times in [From, To).
type Report struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"` // earlier than requested if the rehearsal was stopped

	Runs      int           `json:"runs"`
	Late      int           `json:"late"` // started later than LateAfter
	LateAfter time.Duration `json:"late_after_ns"`
	Missed    int           `json:"missed"`  // never started: past the start deadline, or without a member
	Skipped   int           `json:"skipped"` // by the job's own policy
	Lost      int           `json:"lost"`    // with their member
	Waiting   int           `json:"waiting"` // still waiting when the rehearsal ended
	Overdue   int           `json:"overdue"` // no success by a finish_by that is in the period
	Paused    int           `json:"paused"`  // skipped by a pause, which is not trouble

	Backfill BackfillReport `json:"backfill,omitzero"`

	// Resources has, for those of the cluster and for quotas, how many runs that use them did not start in time.
	Resources map[string]int `json:"resources,omitempty"`

	Assumed int            `json:"assumed"` // jobs with unknown duration
	Jobs    []JobReport    `json:"jobs"`    // most problems first
	Groups  []GroupReport  `json:"groups"`  // the fullest first
	Members []MemberReport `json:"members"` // busiest first
}

// Trouble returns the number of runs that did not start in time, plus those that did not finish in time.
func (r *Report) Trouble() int { return r.Late + r.Missed + r.Skipped + r.Lost + r.Waiting + r.Overdue }

// BackfillReport describes the runs of all backfills, which no other figure of a job includes.
type BackfillReport struct {
	Runs  int       `json:"runs"`
	Ended time.Time `json:"ended,omitzero"` // zero: not within the rehearsal
}

// JobReport describes the runs of a job.
type JobReport struct {
	Name    string         `json:"name"`
	Runs    int            `json:"runs"`
	Late    int            `json:"late"`
	Missed  int            `json:"missed"`
	Skipped int            `json:"skipped"`
	Lost    int            `json:"lost"`
	Waiting int            `json:"waiting"`
	Overdue int            `json:"overdue"`
	Paused  int            `json:"paused"`
	Reasons map[string]int `json:"reasons,omitempty"`
	Delay   time.Duration  `json:"delay_ns"`          // the longest from due to start
	DelayOf time.Time      `json:"delay_of,omitzero"` // the due time of that run
	Gap     time.Duration  `json:"gap_ns"`            // the longest time without a start
	GapFrom time.Time      `json:"gap_from,omitzero"` // the last start before it
	Usual   time.Duration  `json:"usual_gap_ns"`      // the longest time between two due times
	Assumed bool           `json:"assumed,omitempty"` // its duration was unknown
}

// Trouble is [Report.Trouble] for one job.
func (j *JobReport) Trouble() int {
	return j.Late + j.Missed + j.Skipped + j.Lost + j.Waiting + j.Overdue
}

// GroupReport describes members that can run the same jobs.
type GroupReport struct {
	Name    string   `json:"name"` // for people
	Tags    string   `json:"-"`    // that these jobs require, as in Name; "" if all members match, or none
	Members []string `json:"members"`
	Slots   int      `json:"slots"`   // of all of them; 0: no limit
	Full    []Span   `json:"full"`    // when runs waited for a slot, in whole minutes
	Minutes []Minute `json:"minutes"` // from From on
}

// Minute is the load of a group in one minute.
type Minute struct {
	Due     int32 `json:"due"`
	Busy    int32 `json:"busy"`    // maximum slots in use
	Waiting int32 `json:"waiting"` // runs waiting for a slot at its middle
	Full    int32 `json:"full_ms"` // how long any run waited
}

// Span is a period of the day in which runs waited for a slot.
type Span struct {
	From  time.Time `json:"from"`
	To    time.Time `json:"to"`
	Share float64   `json:"share"` // the fraction of the period in which any run waited, from 0 to 1
}

// full returns how long runs waited.
func (s Span) full() time.Duration { return time.Duration(s.Share * float64(s.To.Sub(s.From))) }

// dense reports whether runs waited for at least half of the time.
func (s Span) dense() bool { return s.Share >= 0.5 }

// join returns the period that covers two.
func (s Span) join(next Span) Span {
	both := Span{From: s.From, To: next.To}
	both.Share = float64(s.full()+next.full()) / float64(both.To.Sub(both.From))
	return both
}

// MemberReport is the load of a member.
type MemberReport struct {
	Name  string  `json:"name"`
	Slots int     `json:"slots"` // 0: no limit
	Runs  int     `json:"runs"`  // started attempts
	Peak  int     `json:"peak"`  // maximum slots in use
	Used  float64 `json:"used"`  // average slots in use
}

// report creates the report.
func (s *stats) report() *Report {
	w := s.world
	r := &Report{
		From:      w.day.From,
		To:        w.day.To,
		LateAfter: w.day.Late,
		Backfill:  s.backfill,
		Resources: map[string]int{},
	}
	if end := w.clock(); end.Before(r.To) {
		r.To = later(end, r.From)
	}
	if s.backfilling > 0 {
		r.Backfill.Ended = time.Time{}
	}
	s.countWaiting()
	for i := range s.jobs {
		j := &s.jobs[i]
		for _, by := range j.reportedLate {
			if by.Before(r.To) {
				j.Overdue++
			}
		}
		if j.Runs+j.Overdue == 0 || j.Load {
			continue
		}
		j.Usual = j.usual
		r.Runs += j.Runs
		r.Late += j.Late
		r.Missed += j.Missed
		r.Skipped += j.Skipped
		r.Lost += j.Lost
		r.Waiting += j.Waiting
		r.Overdue += j.Overdue
		r.Paused += j.Paused
		for _, name := range j.shared {
			r.Resources[name] += j.Late + j.Missed + j.Waiting
		}
		if j.Assumed {
			r.Assumed++
		}
		r.Jobs = append(r.Jobs, j.JobReport)
	}
	slices.SortFunc(r.Jobs, func(a, b JobReport) int {
		return cmp.Or(cmp.Compare(b.Trouble(), a.Trouble()), cmp.Compare(b.Delay, a.Delay), cmp.Compare(a.Name, b.Name))
	})
	for _, g := range s.groups {
		if slices.ContainsFunc(g.members, func(m *member) bool { return m.Load }) {
			continue
		}
		s.addFull(g)
		r.Groups = append(r.Groups, g.report(w.day.From, max(s.sampled, 0)))
	}
	slices.SortStableFunc(r.Groups, func(a, b GroupReport) int { return cmp.Compare(full(b.Full), full(a.Full)) })
	for _, m := range w.members {
		if m.Load {
			continue
		}
		s.integrate(m)
		used := m.used / slotParts / float64(max(r.To.Sub(r.From), 1))
		r.Members = append(r.Members, MemberReport{
			Name:  m.Name,
			Slots: m.Slots,
			Runs:  m.starts,
			Peak:  (m.peak + slotParts - 1) / slotParts,
			Used:  used,
		})
	}
	slices.SortStableFunc(r.Members, func(a, b MemberReport) int { return cmp.Compare(b.share(), a.share()) })
	return r
}

// share returns the used share of a member's slots.
func (m MemberReport) share() float64 { return m.Used / float64(max(m.Slots, 1)) }

func (g *groupStats) report(from time.Time, sampled int) GroupReport {
	r := GroupReport{Name: g.name, Tags: g.tags, Members: []string{}, Minutes: g.minutes[:sampled], Full: []Span{}}
	limited := len(g.members) > 0
	for _, m := range g.members {
		r.Members = append(r.Members, m.Name)
		r.Slots += m.Slots
		limited = limited && m.Slots > 0
	}
	if !limited {
		r.Slots = 0
	}
	for i, minute := range r.Minutes {
		at := from.Add(time.Duration(i) * time.Minute)
		span := Span{at, at.Add(time.Minute), float64(minute.Full) / float64(time.Minute/time.Millisecond)}
		switch last := len(r.Full) - 1; {
		case minute.Full == 0:
		case last >= 0 && r.Full[last].To.Equal(at) && r.Full[last].dense() == span.dense():
			r.Full[last] = r.Full[last].join(span)
		default:
			r.Full = append(r.Full, span)
		}
	}
	return r
}

// full returns for how long runs waited in several periods.
func full(spans []Span) (sum time.Duration) {
	for _, s := range spans {
		sum += s.full()
	}
	return sum
}

// nameOf names a group of members by the tags that jobs require. It also returns the tags in that name.
func nameOf(required map[string]string, all bool) (name, tags string) {
	if all || len(required) == 0 {
		return "all members", ""
	}
	tags = formatTags(required)
	return "members with " + tags, tags
}

// maxUnmatched bounds the sets of tags in the name of a group without members.
const maxUnmatched = 3

// addUnmatched adds a set of tags that no member has to the name of the group without members.
func (g *groupStats) addUnmatched(tags map[string]string) {
	g.unmatched++
	switch {
	case g.unmatched == 1:
		g.name = "no member with " + formatTags(tags)
		g.tags = ""
	case g.unmatched <= maxUnmatched:
		g.name += " or " + formatTags(tags)
	case g.unmatched == maxUnmatched+1:
		g.name += " or others"
	}
}

func formatTags(tags map[string]string) string {
	var pairs []string
	for name, value := range tags {
		value, _, _ = strings.Cut(value, ":")
		pairs = append(pairs, name+"="+value)
	}
	slices.Sort(pairs)
	return strings.Join(pairs, ", ")
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
