package main

import (
	"encoding/json"
	"encoding/xml"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/sim/promise"
)

// printer prints runs as they finish.
type printer interface {
	begin([]job) // before the first; may subscribe to their stories
	outcome(*outcome)
	end([]*tally)
}

func newPrinter(format string, out, errs io.Writer) printer {
	switch format {
	case "json":
		return newJSONPrinter(out, errs)
	case "junit":
		return &junitPrinter{w: out}
	}
	return &textPrinter{w: out}
}

// textPrinter prints for people. A single run is shown as it happens, with a verdict for
// each promise. For several runs there is one line each, and a summary of the failures.
type textPrinter struct {
	w     io.Writer
	alone bool
	width int // of the longest title
}

func (p *textPrinter) begin(jobs []job) {
	for _, j := range jobs {
		p.width = max(p.width, len(title(j.scenario)))
	}
	if len(jobs) == 1 {
		p.alone = true
		p.header(jobs[0])
		jobs[0].say = func(line string) { fmt.Fprintln(p.w, line) }
	}
}

func (p *textPrinter) header(j job) {
	s := j.scenario
	fmt.Fprintf(p.w, "%s  seed %d, %s, %s%s\n", title(s), j.seed, plural(s.Members.Servers, "server"), plural(s.Members.Agents, "agent"), j.way.where())
	for line := range strings.Lines(s.About) {
		fmt.Fprintf(p.w, "  %s\n", strings.TrimSuffix(line, "\n"))
	}
	fmt.Fprintln(p.w)
}

func (p *textPrinter) outcome(o *outcome) {
	if p.alone {
		p.whole(o)
		return
	}
	fmt.Fprintf(p.w, "%s %-*s  seed %-4d  %s  %s: %s\n", o.mark(), p.width, title(o.scenario), o.seed, o.trace(), speed(o), o.word())
}

// whole prints all verdicts of a run.
func (p *textPrinter) whole(o *outcome) {
	fmt.Fprintln(p.w)
	writeVerdicts(p.w, o.result.Verdicts)
	for _, probe := range o.tally.unreached() {
		fmt.Fprintf(p.w, "  ! probe %s was not reached; at least one seed must reach it, not necessarily this one\n", probe)
	}
	r := o.result
	if o.way.live() {
		fmt.Fprintf(p.w, "\n%s: %s, %d entries of the log, %d faults\n", o.word(), speed(o), r.Messages, r.Faults)
	} else {
		fmt.Fprintf(p.w, "\n%s: %s, %d messages, %d faults, trace %s\n", o.word(), speed(o), r.Messages, r.Faults, r.Hash)
	}
	switch {
	case o.diverge != "":
		fmt.Fprintln(p.w, o.diverge)
	case o.twice && !r.Stopped:
		fmt.Fprintln(p.w, "repeated: the second run has the same trace")
	}
	if how := o.standing(); how != kept && how != caught {
		fmt.Fprintf(p.w, "again: %s\n", again(o))
	}
}

func writeVerdicts(w io.Writer, verdicts []promise.Verdict) {
	for _, v := range verdicts {
		fmt.Fprintf(w, "  %s %-24s %s\n", mark(v.Kept()), v.Promise, judged(v))
		for _, note := range v.Notes {
			fmt.Fprintf(w, "      not judged: %s\n", note)
		}
		for _, text := range texts(v) {
			fmt.Fprintf(w, "      %s\n", text)
		}
	}
}

func judged(v promise.Verdict) string {
	switch {
	case v.Kept() && v.Judged == 0:
		return "nothing to judge"
	case v.Kept():
		return fmt.Sprintf("kept, %d judged", v.Judged)
	}
	return fmt.Sprintf("BROKEN, %d judged", v.Judged)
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
	switch how := o.standing(); {
	case how == missed && o.tally.seeds > 1:
		return "·"
	default:
		return mark(how == kept || how == caught)
	}
}

// word describes the result of the run.
func (o *outcome) word() string {
	switch o.standing() {
	case kept:
		return "kept"
	case caught:
		return "caught by " + mustBreak(o.scenario) + ", as it must be"
	case missed:
		return "NOT CAUGHT by " + mustBreak(o.scenario) + ", which must break"
	case diverged:
		return "NOT DETERMINISTIC"
	case halted:
		return "stopped early"
	}
	var names []string
	for _, v := range o.brokenPromises() {
		names = append(names, v.Promise)
	}
	return "BROKEN " + strings.Join(names, ", ")
}

// trace returns a short form of the trace's hash.
func (o *outcome) trace() string {
	if o.way.live() {
		return "real agents"
	}
	return o.result.Hash[:16]
}

func speed(o *outcome) string {
	if o.way.live() {
		return fmt.Sprintf("%.0f seconds with real agents", o.result.Virtual.Seconds())
	}
	virtual, real := o.result.Virtual.Seconds(), max(o.real, time.Microsecond).Seconds()
	return fmt.Sprintf("%.0f virtual seconds in %.2f s (%.0f×)", virtual, real, virtual/real)
}

// end prints the summary of several runs: each kind of failure once, and what is judged
// over all seeds.
func (p *textPrinter) end(tallies []*tally) {
	if p.alone {
		return
	}
	fmt.Fprintln(p.w)
	good, all := 0, 0
	for _, t := range tallies {
		good += t.asItShouldBe()
		all += t.seeds
		p.sumUp(t)
	}
	fmt.Fprintf(p.w, "%s of %s, %d as expected\n", plural(all, "run"), plural(len(tallies), "scenario"), good)
}

// evidenceShown is how many lines of evidence a summary shows. The command below them
// prints all.
const evidenceShown = 3

func (p *textPrinter) sumUp(t *tally) {
	name := title(t.scenario)
	for _, f := range t.failures {
		fmt.Fprintf(p.w, "✗ %s: %s under %d of %s\n", name, f.what, f.seeds, plural(t.seeds, "seed"))
		for _, line := range f.lines[:min(len(f.lines), evidenceShown)] {
			fmt.Fprintf(p.w, "      %s\n", line)
		}
		fmt.Fprintf(p.w, "      again: %s\n", again(f.first))
	}
	for _, lack := range t.lacks() {
		fmt.Fprintf(p.w, "✗ %s: %s\n", name, lack)
	}
	if o := t.caught; o != nil && t.seeds > 1 {
		fmt.Fprintf(p.w, "✓ %s: caught by %s under %d of %d seeds, first under %d\n", name, mustBreak(t.scenario), t.standing[caught], t.seeds, o.seed)
	}
}

// plural formats a count.
func plural(n int, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", n, thing)
}

// This file has the output formats for programs.

// jsonPrinter writes one object per line and run. Results over all seeds of a call are
// written to errs as text.
type jsonPrinter struct {
	out  *json.Encoder
	errs io.Writer
}

func newJSONPrinter(out, errs io.Writer) *jsonPrinter {
	return &jsonPrinter{out: newEncoder(out), errs: errs}
}

// jsonRun is one line. Fields may be added, but never removed or changed in meaning.
type jsonRun struct {
	Scenario       string            `json:"scenario"`
	Seed           uint64            `json:"seed"`
	Engine         string            `json:"engine"`
	Hash           string            `json:"hash"`
	Kept           bool              `json:"kept"` // with must_fail: caught under this seed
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
}

type jsonVerdict struct {
	Name     string   `json:"name"`
	Kept     bool     `json:"kept"`
	Judged   int      `json:"judged"`
	Evidence []string `json:"evidence,omitempty"`
	Notes    []string `json:"not_judged,omitempty"`
}

func (p *jsonPrinter) begin([]job) {}

func (p *jsonPrinter) outcome(o *outcome) {
	r := o.result
	run := jsonRun{
		Scenario: title(o.scenario), Seed: o.seed, Engine: o.way.word(), Hash: r.Hash, Kept: r.Kept, MustFail: r.MustFail, Stopped: r.Stopped,
		Promises: []jsonVerdict{}, VirtualSeconds: r.Virtual.Seconds(), RealSeconds: o.real.Seconds(),
		Messages: r.Messages, Steps: r.Steps, Faults: r.Faults, Probes: r.Probes,
	}
	if o.twice && !r.Stopped {
		same := o.diverge == ""
		run.Deterministic = &same
	}
	for _, v := range r.Verdicts {
		run.Promises = append(run.Promises, jsonVerdict{v.Promise, v.Kept(), v.Judged, texts(v), v.Notes})
	}
	p.out.Encode(run)
}

func (p *jsonPrinter) end(tallies []*tally) {
	for _, t := range tallies {
		for _, lack := range t.lacks() {
			fmt.Fprintf(p.errs, "%s: %s\n", title(t.scenario), lack)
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
	Class   string        `xml:"classname,attr"`
	Name    string        `xml:"name,attr"`
	Skipped *junitReason  `xml:"skipped"`
	Failure *junitFailure `xml:"failure"`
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
	s := junitSuite{Name: fmt.Sprintf("%s seed %d", title(o.scenario), o.seed), Time: fmt.Sprintf("%.3f", o.real.Seconds())}
	if o.result.MustFail {
		s.mustBreak(o)
	} else {
		for _, v := range o.result.Verdicts {
			s.add(v.Promise, v.Kept(), texts(v)...)
		}
	}
	if o.twice && !o.result.Stopped {
		s.add("deterministic", o.diverge == "", strings.Split(o.diverge, "\n")...)
	}
	if o.result.Stopped {
		s.add("finished", false, "stopped early")
	}
	p.add(s)
}

// mustBreak adds the only case of a run that must break a promise. If other seeds may
// still catch it, a miss is not a failure.
func (s *junitSuite) mustBreak(o *outcome) {
	name := "must-break " + mustBreak(o.scenario)
	if o.standing() == missed && o.tally.seeds > 1 {
		s.Cases = append(s.Cases, junitCase{Class: s.Name, Name: name, Skipped: &junitReason{"not caught under this seed"}})
		return
	}
	s.add(name, o.standing() != missed, o.word())
}

// add adds a case; why explains a failure, shortest text first.
func (s *junitSuite) add(name string, good bool, why ...string) {
	c := junitCase{Class: s.Name, Name: name}
	if !good {
		c.Failure = &junitFailure{why[0], strings.Join(why, "\n")}
	}
	s.Cases = append(s.Cases, c)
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
		if t.seeds == 1 || len(t.scenario.MustBreaks)+len(t.scenario.Expects) == 0 || !t.complete() {
			continue
		}
		s := junitSuite{Name: fmt.Sprintf("%s over %d seeds", title(t.scenario), t.seeds), Time: "0"}
		lacks := t.lacks()
		s.add("over all seeds", len(lacks) == 0, lacks...)
		p.add(s)
	}
	p.all.Name = "sim"
	io.WriteString(p.w, xml.Header)
	e := xml.NewEncoder(p.w)
	e.Indent("", "  ")
	e.Encode(p.all)
	io.WriteString(p.w, "\n")
}

// newEncoder writes one JSON value per line and leaves <, > and & as they are.
func newEncoder(w io.Writer) *json.Encoder {
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	return e
}
