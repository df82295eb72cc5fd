package rehearse

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
)

// Sentence summarizes what matters most to an operator. Times are in the zone of r.From.
func (r *Report) Sentence() string { return strings.Join(r.sentences(), " ") }

// sentences returns the sentences of the summary. The first is the verdict.
func (r *Report) sentences() []string {
	if r.Runs+r.Overdue+r.Backfill.Runs == 0 {
		return []string{"Nothing is due."}
	}
	var troubles []string
	add := func(n int, one, many string) {
		if n > 0 {
			of := ""
			if troubles == nil {
				of = fmt.Sprintf(" of %s %s", Count(r.Runs), plural(r.Runs, "run", "runs"))
			}
			troubles = append(troubles, Count(n)+of+" "+plural(n, one, many))
		}
	}
	add(
		r.Late,
		"starts more than "+formatDuration(r.LateAfter)+" late",
		"start more than "+formatDuration(r.LateAfter)+" late",
	)
	add(r.Missed, "never starts", "never start")
	add(r.Skipped, "is skipped", "are skipped")
	add(r.Lost, "is lost with its member", "are lost with their member")
	add(r.Waiting, "is still waiting at the end", "are still waiting at the end")
	add(r.Overdue, "misses its finish_by", "miss their finish_by")
	verdict := fmt.Sprintf("All %s runs start within %s.", Count(r.Runs-r.Paused), formatDuration(r.LateAfter))
	if troubles != nil {
		verdict = strings.Join(troubles, ", ") + "."
	}
	all := []string{verdict}
	say := func(format string, args ...any) { all = append(all, fmt.Sprintf(format, args...)) }
	scarce := ""
	for _, name := range slices.Sorted(maps.Keys(r.Resources)) {
		if r.Resources[name] > r.Resources[scarce] {
			scarce = name
		}
	}
	if n := r.Resources[scarce]; n > 0 {
		say("%s of them %s %s.", Count(n), plural(n, "uses", "use"), scarce)
	}
	if r.Paused > 0 {
		say("Pauses skip %s due %s.", Count(r.Paused), plural(r.Paused, "time", "times"))
	}
	if b := r.Backfill; !b.Ended.IsZero() {
		say("The backfill ends at %s, after %s %s.", r.Clock(b.Ended), Count(b.Runs), plural(b.Runs, "run", "runs"))
	} else if b.Runs > 0 {
		say("The backfill does not end in this period.")
	}
	for _, g := range r.Groups {
		full := g.fullest()
		if len(full) > 0 && len(g.Members) == 0 {
			say("There is %s.", g.Name)
		} else if len(full) > 0 {
			say("%s are full %s.", strings.ToUpper(g.Name[:1])+g.Name[1:], r.spans(full))
			break
		}
	}
	if gap := r.longestGap(); gap != "" {
		all = append(all, gap)
	}
	return all
}

// longestGap names the job with the longest gap relative to its usual interval.
func (r *Report) longestGap() string {
	var worst JobReport
	others := 0
	for _, j := range r.Jobs {
		if j.Usual == 0 || j.Gap < 2*j.Usual || j.Late+j.Missed == 0 {
			continue
		}
		others++
		if j.Gap-j.Usual > worst.Gap-worst.Usual {
			worst = j
		}
	}
	if others == 0 {
		return ""
	}
	text := fmt.Sprintf("%s, due every %s, does not start for %s",
		worst.Name, formatDuration(worst.Usual), formatDuration(worst.Gap.Round(time.Minute)))
	if others > 1 {
		text += fmt.Sprintf("; %d more %s a similar gap", others-1, plural(others-1, "job has", "jobs have"))
	}
	return text + "."
}

// Count formats a number with spaces between thousands: 30 974.
func Count(n int) string {
	text := strconv.Itoa(n)
	for i := len(text) - 3; i > 0 && len(text) > 4; i -= 3 {
		text = text[:i] + " " + text[i:]
	}
	return text
}

func plural(n int, one, many string) string {
	if n == 1 {
		return one
	}
	return many
}

// formatDuration formats a duration in whole seconds.
func formatDuration(d time.Duration) string { return text.FormatDuration(d.Round(time.Second)) }

// A period still counts as full if its slots are free for at most maxBreak in a row, and runs wait
// for at least the share mostly.
const (
	maxBreak = 5 * time.Minute
	mostly   = 0.8
)

// maxSpans is how many periods a sentence names. A further one must be at least a quarter as long as the first.
const maxSpans = 2

// fullest returns the longest periods in which runs waited, in chronological order. If they waited more often at
// other times, it is a single period that covers all.
func (g *GroupReport) fullest() []Span {
	if len(g.Full) == 0 {
		return nil
	}
	var all []Span
	whole := g.Full[0]
	for i, s := range g.Full {
		if i > 0 {
			whole = whole.join(s)
		}
		last := len(all) - 1
		switch {
		case !s.dense():
		case last >= 0 && s.From.Sub(all[last].To) <= maxBreak && all[last].join(s).Share >= mostly:
			all[last] = all[last].join(s)
		default:
			all = append(all, s)
		}
	}
	slices.SortStableFunc(all, func(a, b Span) int { return cmp.Compare(b.full(), a.full()) })
	all = all[:min(len(all), maxSpans)]
	all = slices.DeleteFunc(all, func(s Span) bool { return 4*s.full() < all[0].full() })
	if 2*full(all) < whole.full() {
		return []Span{whole}
	}
	slices.SortFunc(all, func(a, b Span) int { return a.From.Compare(b.From) })
	return all
}

func (r *Report) spans(all []Span) string {
	var texts []string
	for _, s := range all {
		when, share := fmt.Sprintf("from %s to %s", r.Clock(s.From), r.Clock(s.To)), ""
		if float64(s.To.Sub(s.From)) >= mostly*float64(r.To.Sub(r.From)) {
			when = ""
		}
		switch percent := math.Round(100 * s.Share); {
		case s.Share >= mostly && when == "":
			share = "all the time"
		case s.Share >= mostly:
		case percent < 1:
			share = "less than 1 % of the time"
		default:
			share = fmt.Sprintf("%.0f %% of the time", percent)
		}
		texts = append(texts, strings.TrimSpace(share+" "+when))
	}
	return strings.Join(texts, " and ")
}

// Clock formats a time of day, with the date if the report covers several.
func (r *Report) Clock(t time.Time) string {
	layout := "15:04"
	switch length := r.To.Sub(r.From); {
	case length > 7*24*time.Hour:
		layout = "Jan 2 15:04"
	case length > 25*time.Hour:
		layout = "Mon 15:04"
	}
	return t.In(r.From.Location()).Format(layout)
}
