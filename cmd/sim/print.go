package main

import (
	"encoding/json"
	"encoding/xml"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/sim/promise"
)

// runPrinter prints runs as they finish.
type runPrinter interface {
	begin([]job) // before the first; may subscribe to their stories
	outcome(*outcome)
	end([]*tally)
}

func newPrinter(format string, allPromises bool, out, errs io.Writer) runPrinter {
	switch format {
	case "json":
		return &jsonPrinter{out: newEncoder(out), errs: errs}
	case "junit":
		return &junitPrinter{w: out}
	}
	return &textPrinter{w: out, allPromises: allPromises, caveats: map[*tally][]caveat{}}
}

// textPrinter prints for people. A single run is shown as it happens, with its
// verdicts. For several runs there is one line each, and a summary of the failures.
type textPrinter struct {
	w           io.Writer
	allPromises bool
	single      bool
	width       int // of the longest title
	caveats     map[*tally][]caveat
}

func (p *textPrinter) begin(jobs []job) {
	for _, j := range jobs {
		p.width = max(p.width, len(title(j.scenario)))
	}
	if len(jobs) == 1 {
		p.single = true
		p.header(jobs[0])
		jobs[0].say = func(line string) { fmt.Fprintln(p.w, line) }
	}
}

func (p *textPrinter) header(j job) {
	s := j.scenario
	fmt.Fprintf(p.w, "%s  seed %d, %s, %s%s\n",
		title(s), j.seed, printer.Plural(s.Members.Servers, "server"),
		printer.Plural(s.Members.Agents, "worker"), j.runner.where())
	for line := range strings.Lines(s.About) {
		fmt.Fprintf(p.w, "  %s\n", strings.TrimSuffix(line, "\n"))
	}
	fmt.Fprintln(p.w)
}

func (p *textPrinter) outcome(o *outcome) {
	if p.single {
		p.printVerdicts(o)
		return
	}
	fmt.Fprintf(p.w, "%s %-*s  seed %-4d  %s  %s: %s%s\n",
		o.mark(), p.width, title(o.scenario), o.seed, o.trace(), speed(o), o.summary(), countCaveats(o.result))
	p.caveats[o.tally] = addCaveats(p.caveats[o.tally], o.result)
}

// printVerdicts prints the verdicts of a run.
func (p *textPrinter) printVerdicts(o *outcome) {
	fmt.Fprintln(p.w)
	for _, omitted := range o.result.Omissions {
		fmt.Fprintf(p.w, "  ! %s\n", omissionText(omitted))
	}
	writeVerdicts(p.w, o.result.Verdicts, o.scenario.Waivers, p.allPromises)
	for _, probe := range o.tally.unreached() {
		if o.tally.guards {
			fmt.Fprintf(p.w, "  ✗ probe %s was not reached, which --guards demands\n", probe)
		} else {
			fmt.Fprintf(p.w, "  ! probe %s was not reached; at least one seed must reach it, not necessarily this one\n", probe)
		}
	}
	r := o.result
	faults := printer.Plural(r.Faults, "fault")
	if o.runner.live() {
		fmt.Fprintf(p.w, "\n%s: %s, %d log entries, %s\n", o.summary(), speed(o), r.Messages, faults)
	} else {
		fmt.Fprintf(p.w, "\n%s: %s, %d messages, %s, trace %s\n",
			o.summary(), speed(o), r.Messages, faults, r.Hash)
	}
	switch {
	case o.divergence != "":
		fmt.Fprintln(p.w, o.divergence)
	case o.twice && !r.Stopped:
		fmt.Fprintln(p.w, "deterministic: the second run has the same trace")
	}
	if how := o.status(); how != kept && how != caught {
		fmt.Fprintf(p.w, "reproduce: %s\n", reproduceCommand(o))
	}
}

func mark(ok bool) string {
	if ok {
		return "✓"
	}
	return "✗"
}

// mark is the symbol in a run's line. A run that missed a broken rule is neither good nor
// bad while others may catch it.
func (o *outcome) mark() string {
	switch how := o.status(); {
	case how == missed && o.tally.seeds > 1:
		return "·"
	default:
		return mark(how == kept || how == caught)
	}
}

// summary describes the result of the run.
func (o *outcome) summary() string {
	switch o.status() {
	case kept:
		return "kept"
	case caught:
		return "caught by " + mustBreak(o.scenario) + ", as expected"
	case missed:
		return "NOT CAUGHT by " + mustBreak(o.scenario) + ", which must break"
	case diverged:
		return "NOT DETERMINISTIC"
	case halted:
		return "stopped early"
	}
	return "BROKEN " + titles(o.broken())
}

// trace returns a short form of the trace's hash.
func (o *outcome) trace() string {
	if o.runner.live() {
		return "real agents"
	}
	return o.result.Hash[:16]
}

func speed(o *outcome) string {
	if o.runner.live() {
		return fmt.Sprintf("%.0f seconds with real agents", o.result.Virtual.Seconds())
	}
	virtual, real := o.result.Virtual.Seconds(), max(o.real, time.Microsecond).Seconds()
	return fmt.Sprintf("%.0f virtual seconds in %.2f s (%.0f×)", virtual, real, virtual/real)
}

// end prints the summary of several runs: each kind of failure once, and the conditions on all seeds together.
func (p *textPrinter) end(tallies []*tally) {
	if p.single {
		return
	}
	fmt.Fprintln(p.w)
	good, all := 0, 0
	for _, t := range tallies {
		good += t.asExpected()
		all += t.seeds
		p.summarize(t)
	}
	fmt.Fprintf(p.w, "%s of %s, %d as expected\n",
		printer.Plural(all, "run"), printer.Plural(len(tallies), "scenario"), good)
}

// evidenceShown is how many lines of evidence a summary shows. The command below them
// prints all.
const evidenceShown = 3

func (p *textPrinter) summarize(t *tally) {
	name := title(t.scenario)
	for _, c := range p.caveats[t] {
		fmt.Fprintf(p.w, "! %s, %d of %s, first with seed %d: %s\n",
			name, c.seeds, printer.Plural(t.seeds, "seed"), c.first, c.text)
	}
	for _, f := range t.failures {
		fmt.Fprintf(p.w, "✗ %s: %s with %d of %s\n", name, f.what, f.seeds, printer.Plural(t.seeds, "seed"))
		for _, line := range f.lines[:min(len(f.lines), evidenceShown)] {
			fmt.Fprintf(p.w, "      %s\n", line)
		}
		fmt.Fprintf(p.w, "      reproduce: %s\n", reproduceCommand(f.first))
	}
	for _, text := range t.unmet() {
		fmt.Fprintf(p.w, "✗ %s: %s\n", name, text)
	}
	if o := t.caught; o != nil && t.seeds > 1 {
		fmt.Fprintf(p.w, "✓ %s: caught by %s with %d of %d seeds, first with seed %d\n",
			name, mustBreak(t.scenario), t.counts[caught], t.seeds, o.seed)
	}
}

// jsonPrinter writes one object per line and run. Results over all seeds go to errs, as text.
type jsonPrinter struct {
	out  *json.Encoder
	errs io.Writer
}

// jsonRun is the line for a run.
type jsonRun struct {
	Scenario       string            `json:"scenario"`
	Seed           uint64            `json:"seed"`
	Engine         string            `json:"engine"`
	Hash           string            `json:"hash"`
	Kept           bool              `json:"kept"` // with must_fail: caught with this seed
	MustFail       bool              `json:"must_fail"`
	Deterministic  *bool             `json:"deterministic,omitempty"` // with --twice
	Stopped        bool              `json:"stopped,omitempty"`
	Promises       []jsonVerdict     `json:"promises"`
	VirtualSeconds float64           `json:"virtual_seconds"`
	RealSeconds    float64           `json:"real_seconds"`
	Messages       uint64            `json:"messages"`
	Steps          uint64            `json:"steps"`
	Faults         int               `json:"faults"`
	Probes         map[string]uint64 `json:"probes"`
	Omissions      []jsonOmission    `json:"omissions,omitempty"`
}

type jsonVerdict struct {
	Name     string   `json:"name"`
	Title    string   `json:"title"` // as in text
	Kept     bool     `json:"kept"`
	Judged   int      `json:"judged"`
	Evidence []string `json:"evidence,omitempty"`
	Notes    []string `json:"not_judged,omitempty"`
}

func (p *jsonPrinter) begin([]job) {}

func (p *jsonPrinter) outcome(o *outcome) {
	r := o.result
	run := jsonRun{
		Scenario:       title(o.scenario),
		Seed:           o.seed,
		Engine:         o.runner.engineName(),
		Hash:           r.Hash,
		Kept:           r.Kept,
		MustFail:       r.MustFail,
		Stopped:        r.Stopped,
		Promises:       []jsonVerdict{},
		VirtualSeconds: r.Virtual.Seconds(),
		RealSeconds:    o.real.Seconds(),
		Messages:       r.Messages,
		Steps:          r.Steps,
		Faults:         r.Faults,
		Probes:         r.Probes,
	}
	if o.twice && !r.Stopped {
		same := o.divergence == ""
		run.Deterministic = &same
	}
	for _, v := range r.Verdicts {
		run.Promises = append(run.Promises, jsonVerdict{
			v.Promise, promise.Title(v.Promise), v.Kept(), v.Judged, evidenceOf(v), v.Notes,
		})
	}
	for _, omitted := range r.Omissions {
		run.Omissions = append(run.Omissions, jsonOmission(omitted))
	}
	p.out.Encode(run)
}

func (p *jsonPrinter) end(tallies []*tally) {
	for _, t := range tallies {
		for _, text := range t.unmet() {
			fmt.Fprintf(p.errs, "%s: %s\n", title(t.scenario), text)
		}
	}
}

// junitPrinter writes a report for CI servers: a suite per run with a case per promise,
// and a suite for what a scenario must show over all seeds.
type junitPrinter struct {
	w   io.Writer
	all junitSuites
}

type junitSuites struct {
	XMLName  xml.Name     `xml:"testsuites"`
	Name     string       `xml:"name,attr"`
	Tests    int          `xml:"tests,attr"`
	Failures int          `xml:"failures,attr"`
	Suites   []junitSuite `xml:"testsuite"`
}

type junitSuite struct {
	Name     string      `xml:"name,attr"`
	Tests    int         `xml:"tests,attr"`
	Failures int         `xml:"failures,attr"`
	Skipped  int         `xml:"skipped,attr"`
	Time     string      `xml:"time,attr"`
	Cases    []junitCase `xml:"testcase"`
}

type junitCase struct {
	Class   string         `xml:"classname,attr"`
	Name    string         `xml:"name,attr"`
	Title   *junitProperty `xml:"properties>property"` // if it differs from Name
	Skipped *junitReason   `xml:"skipped"`
	Failure *junitFailure  `xml:"failure"`
}

type junitProperty struct {
	Name  string `xml:"name,attr"`
	Value string `xml:"value,attr"`
}

type junitReason struct {
	Message string `xml:"message,attr"`
}

type junitFailure struct {
	Message string `xml:"message,attr"`
	Text    string `xml:",chardata"`
}

func (p *junitPrinter) begin([]job) {}

func (p *junitPrinter) outcome(o *outcome) {
	s := junitSuite{
		Name: fmt.Sprintf("%s seed %d", title(o.scenario), o.seed),
		Time: fmt.Sprintf("%.3f", o.real.Seconds()),
	}
	if o.result.MustFail {
		s.mustBreak(o)
		s.entitle("must-break " + mustBreak(o.scenario))
	} else {
		for _, v := range o.result.Verdicts {
			s.add(v.Promise, v.Kept(), evidenceOf(v)...)
			s.entitle(promise.Title(v.Promise))
		}
	}
	if o.twice && !o.result.Stopped {
		s.add("deterministic", o.divergence == "", strings.Split(o.divergence, "\n")...)
	}
	if o.result.Stopped {
		s.add("finished", false, "stopped early")
	}
	p.add(s)
}

// mustBreak adds the only case of a run that must break a promise. If other seeds may
// still catch it, a miss is not a failure.
func (s *junitSuite) mustBreak(o *outcome) {
	var names []string
	for _, m := range o.scenario.MustBreaks {
		names = append(names, string(m.Promise))
	}
	name := "must-break " + strings.Join(names, " and ")
	if o.status() == missed && o.tally.seeds > 1 {
		s.Cases = append(s.Cases, junitCase{
			Class:   s.Name,
			Name:    name,
			Skipped: &junitReason{"not caught with this seed"},
		})
		return
	}
	s.add(name, o.status() != missed, o.summary())
}

// add adds a case; why explains a failure, shortest text first.
func (s *junitSuite) add(name string, good bool, why ...string) {
	c := junitCase{Class: s.Name, Name: name}
	if !good {
		c.Failure = &junitFailure{why[0], strings.Join(why, "\n")}
	}
	s.Cases = append(s.Cases, c)
}

// entitle gives the last case its title. CI servers keep the history of a case by its name, so that never changes.
func (s *junitSuite) entitle(title string) {
	if c := &s.Cases[len(s.Cases)-1]; c.Name != title {
		c.Title = &junitProperty{"title", title}
	}
}

func (p *junitPrinter) add(s junitSuite) {
	for _, c := range s.Cases {
		if c.Failure != nil {
			s.Failures++
		}
		if c.Skipped != nil {
			s.Skipped++
		}
	}
	s.Tests = len(s.Cases)
	p.all.Tests += s.Tests
	p.all.Failures += s.Failures
	p.all.Suites = append(p.all.Suites, s)
}

func (p *junitPrinter) end(tallies []*tally) {
	for _, t := range tallies {
		if (t.seeds == 1 && !t.guards) || len(t.scenario.MustBreaks)+len(t.scenario.Expects) == 0 || !t.complete() {
			continue
		}
		s := junitSuite{Name: title(t.scenario) + " over " + printer.Plural(t.seeds, "seed"), Time: "0"}
		unmet := t.unmet()
		s.add("over all seeds", len(unmet) == 0, unmet...)
		p.add(s)
	}
	p.all.Name = "sim"
	io.WriteString(p.w, xml.Header)
	e := xml.NewEncoder(p.w)
	e.Indent("", "  ")
	e.Encode(p.all)
	io.WriteString(p.w, "\n")
}

// newEncoder writes one JSON value per line and leaves <, > and & unescaped. Programs read this output, so the
// json types of this package may gain fields, but none may be removed or change its meaning.
func newEncoder(w io.Writer) *json.Encoder {
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	return e
}
