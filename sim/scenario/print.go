package scenario

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// Print returns the text of s. Parse returns an equal scenario for it, except for line numbers. The text is in a
// standard form: members before jobs, jobs before faults, no defaults, and no comments except the one at the top and
// the one on the engines line. s must pass Check.
func Print(s *Scenario) []byte {
	var b bytes.Buffer
	if s.About != "" {
		for text := range strings.SplitSeq(s.About, "\n") {
			b.WriteString(strings.TrimRight("# "+text, " ") + "\n")
		}
	}
	for _, block := range [][]row{
		s.head(), s.memberRows(), s.definitionRows(), s.workload(), s.actions(), s.promiseRows(),
	} {
		if b.Len() > 0 && len(block) > 0 {
			b.WriteByte('\n')
		}
		writeRows(&b, block)
	}
	return b.Bytes()
}

// row is one line. Its cells are aligned in columns within a block.
type row []string

// maxColumn limits the width of a column, so that one long cell does not shift the whole block.
const maxColumn = 40

func writeRows(b *bytes.Buffer, rows []row) {
	var widths []int
	for _, r := range rows {
		for i, cell := range r {
			if i == len(widths) {
				widths = append(widths, 0)
			}
			if n := utf8.RuneCountInString(cell); n <= maxColumn {
				widths[i] = max(widths[i], n)
			}
		}
	}
	for _, r := range rows {
		var text strings.Builder
		for i, cell := range r {
			fmt.Fprintf(&text, "%-*s  ", widths[i], cell)
		}
		b.WriteString(strings.TrimRight(text.String(), " ") + "\n")
	}
}

func (s *Scenario) head() []row {
	rows := []row{
		{"members", showMembers(s.Members)},
		{"seeds", showSeeds(s.Seeds)},
		{"lasts", formatDuration(s.Lasts)},
	}
	if !s.Starts.Equal(defaultStarts) {
		rows = append(rows, row{"starts", s.Starts.UTC().Format(time.RFC3339Nano)})
	}
	if s.Zone != defaultZone {
		rows = append(rows, row{"zone", s.Zone})
	}
	if len(s.Engines.Only) > 0 {
		rows = append(rows, s.Engines.row())
	}
	if len(s.Sets) > 0 {
		rows = append(rows, row{"set", join(s.Sets)})
	}
	return rows
}

// row returns the line with its comment, which has the reason.
func (e Engines) row() row {
	if e.Why == "" {
		return row{"engines", e.String()}
	}
	return row{"engines", e.String(), "# " + e.Why}
}

func showMembers(m Members) string {
	text := plural(m.Servers, "server")
	if m.Agents > 0 {
		text += ", " + plural(m.Agents, "agent")
	}
	return text
}

func plural(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

func showSeeds(s Seeds) string {
	if s.First == s.Last {
		return fmt.Sprint(s.First)
	}
	return fmt.Sprintf("%d..%d", s.First, s.Last)
}

func (s *Scenario) memberRows() []row {
	var rows []row
	for _, r := range s.Remotes {
		rows = append(rows, row{"remote", r.Member + " " + showOptions(remoteOptions, &r)})
	}
	for _, t := range s.Tags {
		rows = append(rows, row{"tag", t.Member + " " + t.Key + "=" + t.Value})
	}
	for _, sl := range s.Slots {
		n := fmt.Sprint(sl.N)
		if sl.Default {
			n += " default"
		}
		rows = append(rows, row{"slots", fmt.Sprintf("%s %s %s", sl.Member, n, showPairs(sl.Resources))})
	}
	for _, u := range s.Users {
		rows = append(rows, row{"users", u.Member + " as " + showEntries(u.Names)})
	}
	if s.Cluster != (Cluster{}) {
		rows = append(rows, row{"cluster", showOptions(clusterOptions, &s.Cluster)})
	}
	if s.Network.Latency != defaultLatency {
		rows = append(rows, row{"network", "latency " + s.Network.Latency.String()})
	}
	for _, r := range s.Receivers {
		rows = append(rows, row{"receiver", r.Name + " " + showOptions(receiverOptions, &r)})
	}
	return rows
}

func (s *Scenario) definitionRows() (rows []row) {
	for _, d := range s.Definitions {
		rows = append(rows, d.row())
	}
	return rows
}

func (s *Scenario) workload() []row {
	var rows []row
	for _, j := range s.Jobs {
		rows = append(rows, row{"job " + j.Name, j.Schedule.String(), showOptions(jobOptions, &j)})
	}
	for _, c := range s.Clients {
		rows = append(rows, row{fmt.Sprintf("clients %d", c.N), join(c.Ops), showOptions(clientOptions, &c)})
	}
	return rows
}

// String writes s as a scenario does: every 10s, after report on success.
func (s Schedule) String() string {
	switch s.Kind {
	case Every:
		return "every " + formatDuration(s.Every)
	case Cron:
		return "cron " + quoteString(s.Cron)
	case AtOnce:
		return "at " + formatDuration(s.At)
	case Manually:
		return "manually"
	}
	if len(s.Needs) == 1 {
		return "after " + showNeeds(s.Needs, s.Join)
	}
	return "needs " + showNeeds(s.Needs, s.Join)
}

func showNeeds(needs []Need, join Join) string {
	texts := make([]string, len(needs))
	for i, n := range needs {
		texts[i] = n.Job + " on " + string(n.On)
	}
	return strings.Join(texts, " "+string(join)+" ")
}

func (s *Scenario) actions() []row {
	var rows []row
	for _, st := range s.Steps {
		rows = append(rows, append(row{st.When.start(), st.String()}, st.When.clauses(Range{})...))
	}
	for _, f := range s.Faults {
		rows = append(rows, f.row())
	}
	return rows
}

// start writes the beginning of a line.
func (w When) start() string {
	switch w.Kind {
	case About:
		return "about every " + formatDuration(w.Every)
	case Sometimes:
		return "sometimes"
	case Upon:
		words := []string{"at", showDelay(w.Delay), showNth(w.Nth), string(w.Event), w.Job}
		return strings.Join(slices.DeleteFunc(words, func(word string) bool { return word == "" }), " ")
	}
	return "at " + w.Span.String()
}

func showDelay(d time.Duration) string {
	if d == 0 {
		return ""
	}
	return formatDuration(d) + " after"
}

// showNth writes the ordinal of an event, or nothing for the first.
func showNth(n int) string {
	switch n {
	case 0:
		return "every"
	case 1:
		return ""
	}
	suffix := "th"
	if n/10%10 != 1 && n%10 >= 1 && n%10 <= 3 {
		suffix = [...]string{"st", "nd", "rd"}[n%10-1]
	}
	return fmt.Sprintf("%d%s", n, suffix)
}

func showFor(lasts Range) string { return "for " + lasts.String() }

// clauses writes the end of a line.
func (w When) clauses(lasts Range) []string {
	var clauses []string
	if lasts != (Range{}) {
		clauses = append(clauses, showFor(lasts))
	}
	switch {
	case w.Kind == Within:
		clauses = append(clauses, "every "+formatDuration(w.Every))
	case (w.Kind == About || w.Kind == Sometimes) && w.Span != (Range{}):
		window := "from " + formatDuration(w.Span.Lo)
		if w.Span.Hi > 0 {
			window += " to " + formatDuration(w.Span.Hi)
		}
		clauses = append(clauses, window)
	}
	return clauses
}

// String returns the request of s, without its time: run report.
func (s Step) String() string {
	rest := s.Job + s.Definition.Name + s.Source + s.Name
	switch s.Verb {
	case StepPutCalendar, StepPutPause, StepPutResource, StepPutScope:
		return "put " + s.Definition.String()
	case StepPut:
		rest = s.Job + " " + s.Put.Schedule.String() + " " + showOptions(jobOptions, &s.Put)
	case StepApply:
		rest = showBatch(s.Batch)
	case StepRename:
		rest = s.Job + " to " + s.Name
	case StepPutCluster:
		rest = showOptions(changeableOptions, &s.Cluster)
	case StepBackfill:
		rest = s.Backfill.what()
	case StepCancelBackfill, StepCancelBooking, StepReleaseHeld:
		if followsJob(s.Job) {
			rest = quoteString(s.Job)
		}
	}
	return strings.TrimRight(string(s.Verb)+" "+rest+" "+showOptions(stepOptions[s.Verb], &s), " ")
}

// Line returns f as a line of a scenario, which Parse reads as f.
func Line(f Fault) string { return strings.Join(f.row(), " ") }

// String returns what f does and for how long, without its time: crash m1 for 5s.
func (f Fault) String() string {
	if f.For == (Range{}) {
		return f.what()
	}
	return f.what() + " " + showFor(f.For)
}

func (f Fault) row() row {
	return append(row{f.When.start(), f.what()}, f.When.clauses(f.For)...)
}

func (f Fault) what() string {
	words := []string{string(f.Verb)}
	for _, p := range kindOf(f.Verb).takes {
		if text := f.show(p); text != "" {
			words = append(words, text)
		}
	}
	return strings.Join(words, " ")
}

// show writes what faultKind.read reads.
func (f Fault) show(p part) string {
	switch {
	case p == someMembers, p == aCut && f.Cut == "":
		return join(f.Targets)
	case p == aCut:
		return join(f.Targets) + " " + string(f.Cut) + " " + join(f.Others)
	case p == aWay:
		return string(f.Way)
	case p == aChance:
		return f.Chance.String()
	case p == aSpeed && f.Chance > 0:
		return "to " + f.Chance.String()
	case p == anAmount, p == aSpeed:
		return f.Amount.String()
	case p == maybeCore && f.Core && f.Chance > 0:
		return "core " + f.Chance.String()
	case p == maybeCore && f.Core:
		return strings.TrimRight("core "+join(f.Targets), " ")
	case p == maybeVerbs:
		return join(f.Among)
	case p == maybeTopics && len(f.Topics) > 0:
		return "about " + join(f.Topics)
	case p == maybeMissed && f.RunMissed:
		return runMissed
	case p == maybeWorkers && f.KeepWorkers:
		return keepWorkers
	}
	return ""
}

func (s *Scenario) promiseRows() []row {
	var rows []row
	for _, p := range s.Promises {
		rows = append(rows, row{"promise", p.what()})
	}
	for _, w := range s.Waivers {
		rows = append(rows, row{"waive", w.Promise.Title() + " because " + quoteString(w.Because)})
	}
	for _, e := range s.Expects {
		rows = append(rows, row{"expect", "probe " + e.Probe})
	}
	for _, k := range s.Knobs {
		rows = append(rows, row{"knob", k.Name})
	}
	for _, m := range s.MustBreaks {
		rows = append(rows, row{"must-break", m.Promise.Title()})
	}
	return rows
}

// PromiseText returns a promise line without its first word.
func PromiseText(p Promise) string { return p.what() }

func (p Promise) what() string {
	switch {
	case p.Claim.Chain:
		return "chain of " + join(p.Jobs) + " " + p.Claim.String()
	case p.Name == OwnPromises:
		return join(p.Jobs) + " " + p.Claim.String()
	case p.Within > 0 && p.Name == Calm:
		return p.Name.Title() + " within " + formatDuration(p.Within) + " of heal"
	case p.Within > 0:
		return p.Name.Title() + " within " + formatDuration(p.Within)
	case len(p.Jobs) > 0:
		return p.Name.Title() + " " + join(p.Jobs)
	}
	return p.Name.Title()
}
