package main

import (
	"context"
	"fmt"
	"hash/fnv"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// finding is a kind of failure, represented by its fastest run: the one with the fewest
// steps.
type finding struct {
	signature
	runs     int
	scenario *scenario.Scenario
	seed     uint64
	steps    uint64
	at       time.Duration // of the first evidence
	evidence []string
	runner   runner
	file     string // that reproduces it
}

// maxFindings limits the kinds of failure that are kept.
const maxFindings = 100

// findings are the failures of an exploration, in order of discovery.
type findings struct {
	folder string // for files that reproduce them; "": none are written
	all    []*finding
	more   int  // failures beyond maxFindings
	anyJob bool // failures that differ only in their job are one kind
}

// add records the failures of a run and returns the new kinds.
func (f *findings) add(o *outcome) (fresh []*finding, err error) {
	for _, met := range failuresOf(o) {
		if f.anyJob {
			met.job = ""
		}
		known := f.find(met.signature)
		switch {
		case known == nil && len(f.all) == maxFindings:
			f.more++
			continue
		case known == nil:
			known = met
			f.all = append(f.all, known)
			fresh = append(fresh, known)
		case met.steps >= known.steps:
			known.runs++
			continue
		default:
			met.runs = known.runs + 1
			met.file = known.file
			*known = *met
		}
		if err := f.save(known); err != nil {
			return fresh, err
		}
	}
	return fresh, nil
}

func (f *findings) find(s signature) *finding {
	for _, known := range f.all {
		if known.signature == s {
			return known
		}
	}
	return nil
}

// simulatorBug takes the place of the promise if the simulator itself has failed.
const simulatorBug = "simulator"

// failuresOf returns a finding for each broken promise of a run, or one for a bug in the
// simulator.
func failuresOf(o *outcome) []*finding {
	if o.bug != "" {
		first, _, _ := strings.Cut(o.bug, "\n")
		return []*finding{{
			signature: signature{promise: simulatorBug, kind: kindOf(first, o.scenario)},
			runs:      1, scenario: o.scenario, seed: o.seed, runner: o.runner, evidence: strings.Split(o.bug, "\n"),
		}}
	}
	var all []*finding
	for _, v := range o.brokenPromises() {
		if slices.ContainsFunc(all, func(f *finding) bool { return f.evidence[0] == v.Evidence[0].Text }) {
			continue // several promises report one difference from the reference scheduler
		}
		all = append(all, &finding{
			signature: signatureOf(o.scenario, v),
			runs:      1,
			scenario:  o.scenario,
			seed:      o.seed,
			runner:    o.runner,
			steps:     o.result.Steps,
			at:        v.Evidence[0].At,
			evidence:  evidenceOf(v),
		})
	}
	return all
}

// save writes the file that reproduces a finding, replacing that of a slower run.
func (f *findings) save(x *finding) error {
	switch {
	case f.folder == "":
		return nil
	case x.file == "":
		x.file = filepath.Join(f.folder, x.fileName())
	}
	if err := os.MkdirAll(f.folder, 0o755); err != nil {
		return fmt.Errorf("write the file that reproduces a failure: %w", err)
	}
	if err := os.WriteFile(x.file, x.text(), 0o644); err != nil {
		return fmt.Errorf("write the file that reproduces a failure: %w", err)
	}
	return nil
}

// unsafeInFileName matches characters that should not be in a file name.
var unsafeInFileName = regexp.MustCompile(`[^A-Za-z0-9_.-]+`)

// fileName returns the same name for the same failure, so that the next exploration
// overwrites it.
func (x *finding) fileName() string {
	h := fnv.New32a()
	h.Write([]byte(x.signature.String()))
	parts := []string{
		unsafeInFileName.ReplaceAllString(filepath.Base(title(x.scenario)), "-"),
		promise.Title(x.promise),
	}
	if x.job != "" {
		parts = append(parts, x.job)
	}
	return fmt.Sprintf("%s-%08x%s", strings.Join(parts, "-"), h.Sum32(), extension)
}

// text returns the scenario that was run. Its header describes the failure and the next
// steps.
func (x *finding) text() []byte {
	s := x.scenario.Clone()
	s.Seeds = scenario.Seeds{First: x.seed, Last: x.seed}
	name := fileTitle(x.file)
	head := []string{
		fmt.Sprintf("%s with seed %d.", capitalize(x.signature.String()), x.seed), "",
	}
	for _, line := range x.evidence {
		head = append(head, "  "+line)
	}
	head = append(head, "",
		"reproduce: "+programName()+" run "+name+x.runner.flags,
		"shrink:    "+programName()+" shrink "+name+x.runner.flags,
		"view:      "+programName()+" report "+name+x.runner.flags+" -o "+name+".html")
	if x.scenario.About != "" {
		head = append(head, "", "From "+title(x.scenario)+":", x.scenario.About)
	}
	s.About = commentText(head)
	return scenario.Print(s)
}

// commentText makes lines safe for the comment block of a scenario.
func commentText(lines []string) string {
	text := strings.Join(lines, "\n")
	return strings.Map(func(r rune) rune {
		if (r < ' ' && r != '\n') || r == 0x7f {
			return ' '
		}
		return r
	}, strings.ToValidUTF8(text, "?"))
}

func capitalize(text string) string { return strings.ToUpper(text[:1]) + text[1:] }

// signature distinguishes failures. Two runs that broke the same promise, for jobs of the
// same family, in the same way, are assumed to have the same cause.
type signature struct {
	promise string
	job     string // or family of jobs; "" if the evidence names none
	kind    string // the evidence without the parts that vary between runs
}

func (s signature) String() string {
	if s.job == "" {
		return promise.Title(s.promise) + ": " + s.kind
	}
	return promise.Title(s.promise) + " of " + s.job + ": " + s.kind
}

// signatureOf returns the signature of a broken promise. It uses the first evidence,
// because later evidence is often a consequence.
func signatureOf(s *scenario.Scenario, v promise.Verdict) signature {
	text, _, _ := strings.Cut(v.Evidence[0].Text, "\n")
	job := familyIn(s, text)
	return signature{promise: v.Promise, job: job, kind: kindOf(text, s)}
}

// jobNamePattern matches everything that may be a job's name.
var jobNamePattern = regexp.MustCompile(`[A-Za-z0-9_][A-Za-z0-9_.-]*`)

// familyIn returns the job that a text is about: the first name in a position where
// sentences name a job, or else the first word that is the name of one.
func familyIn(s *scenario.Scenario, text string) string {
	before, first := "", ""
	for _, word := range jobNamePattern.FindAllString(text, -1) {
		family := familyOf(s, strings.TrimRight(word, "."))
		switch {
		case family != "" && (before == "" || before == "of" || before == "job"):
			return family
		case first == "":
			first = family
		}
		before = word
	}
	return first
}

// clientJob matches jobs written by the simulator's clients, such as c2-a. They count as
// one family, because the client is random.
var clientJob = regexp.MustCompile(`^c\d+-[a-z]$`)

// familyOf returns the job called name or its family, or "" if there is none.
func familyOf(s *scenario.Scenario, name string) string {
	if len(s.Clients) > 0 && clientJob.MatchString(name) {
		return "clients"
	}
	base := name
	if dash := strings.LastIndexByte(name, '-'); dash > 0 && strings.Trim(name[dash+1:], "0123456789") == "" {
		base = name[:dash]
	}
	for _, j := range s.AllJobs() {
		if j.Name == name || (j.Times > 0 && j.Name == base) {
			return j.Name
		}
	}
	return ""
}

// masks replace what varies between runs. Longer forms come first, because they contain
// the shorter ones.
var masks = []struct {
	what *regexp.Regexp
	mask string
}{
	{regexp.MustCompile(`"(?:[^"\\]|\\.)*"`), "“”"},
	{regexp.MustCompile(`\b\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d[.\d]*(?: ?[+-]\d\d:?\d\d| ?[A-Z]{1,4}\b)*`), "T"},
	{regexp.MustCompile(`-?\b\d+:\d\d:\d\d(?:\.\d+)?\b`), "T"},
	{regexp.MustCompile(`-?\b(?:\d+(?:\.\d+)?(?:ns|us|µs|ms|[smhd]))+\b`), "T"},
	{regexp.MustCompile(`\b(?:0x[0-9a-f]+|[0-9a-f]{16,})\b`), "N"},
	{regexp.MustCompile(`\b[a-z]\d+\b`), "M"},
	{regexp.MustCompile(`\bM(?:,? M\b)+`), "M"},
	{regexp.MustCompile(`-?\b\d+(?:\.\d+)*\b`), "N"},
}

// kindOf masks job and member names, times, durations and numbers in a text.
func kindOf(text string, s *scenario.Scenario) string {
	text = jobNamePattern.ReplaceAllStringFunc(text, func(word string) string {
		name := strings.TrimRight(word, ".")
		if familyOf(s, name) == "" {
			return word
		}
		return "JOB" + word[len(name):]
	})
	for _, m := range masks {
		text = m.what.ReplaceAllString(text, m.mask)
	}
	return text
}

// breach identifies a failure by the broken promise and the kind of evidence. Runs of different scenarios can
// share one.
type breach struct {
	promise  string
	kind     string
	at       time.Duration // of the evidence
	evidence []string
}

// breachOf returns how a run of s failed. It looks at the promise called name. If name is
// "", it takes a promise that s must break, or else the first broken one.
func breachOf(s *scenario.Scenario, r *sim.Result, name string) (breach, bool) {
	broken := slices.DeleteFunc(slices.Clone(r.Verdicts), promise.Verdict.Kept)
	i := slices.IndexFunc(broken, func(v promise.Verdict) bool {
		switch {
		case name != "":
			return v.Promise == name
		case len(s.MustBreaks) > 0:
			return slices.ContainsFunc(s.MustBreaks, func(m scenario.MustBreak) bool {
				return string(m.Promise) == v.Promise
			})
		}
		return true
	})
	if i < 0 {
		return breach{}, false
	}
	v := broken[i]
	return breach{
		promise:  v.Promise,
		kind:     kindOf(firstLine(v.Evidence[0].Text), s),
		at:       v.Evidence[0].At,
		evidence: evidenceOf(v),
	}, true
}

// in reports whether a run of s failed in the same way, and when it first did.
func (b breach) in(s *scenario.Scenario, r *sim.Result) (time.Duration, bool) {
	for _, v := range r.Verdicts {
		if v.Promise != b.promise {
			continue
		}
		for _, e := range v.Evidence {
			if kindOf(firstLine(e.Text), s) == b.kind {
				return e.At, true
			}
		}
	}
	return 0, false
}

// checkingOnly returns s with all promises waived except one. The run is the same, in half the
// time.
func checkingOnly(s *scenario.Scenario, name string) *scenario.Scenario {
	s = s.Clone()
	for _, p := range promise.All {
		if p.Name != name {
			s.Waivers = append(s.Waivers, scenario.Waiver{Promise: scenario.PromiseName(p.Name)})
		}
	}
	return s
}

// withoutKnobs returns the scenario with all rules intact.
func withoutKnobs(s *scenario.Scenario) *scenario.Scenario {
	s = s.Clone()
	s.Knobs = nil
	s.MustBreaks = nil
	return s
}

// withoutCauses returns the scenario without the possible causes of a broken promise: its knobs and, for one of the
// scenario's own promises, its faults. Otherwise a run that is too short for five backups would count as breaking
// "at least 5 times". differs is false if there was nothing to remove.
func withoutCauses(s *scenario.Scenario, name string) (healthy *scenario.Scenario, differs bool) {
	healthy, differs = withoutKnobs(s), len(s.Knobs) > 0
	if name == string(scenario.OwnPromises) {
		healthy.Faults, differs = nil, differs || len(s.Faults) > 0
	}
	return healthy, differs
}

// isBroken reports whether a run broke the promise called name, in any way.
func isBroken(r *sim.Result, name string) bool {
	return slices.ContainsFunc(r.Verdicts, func(v promise.Verdict) bool { return v.Promise == name && !v.Kept() })
}

func firstLine(text string) string {
	line, _, _ := strings.Cut(text, "\n")
	return line
}

// failedRun is a scenario with a seed that makes it fail.
type failedRun struct {
	breach
	replay
	result *sim.Result
}

// maxSeedsTried limits how many seeds are tried to make a scenario fail.
const maxSeedsTried = 100

// findFailure tries one seed after another until a run breaks the promise called name, or any promise if name is "".
func findFailure(ctx context.Context, j job, seeds scenario.Seeds, name string, workers int) (*failedRun, error) {
	seeds.Last = min(seeds.Last, seeds.First+maxSeedsTried-1)
	each := func(yield func(job) bool) {
		for i := range seeds.Last - seeds.First + 1 {
			j := j
			j.seed = seeds.First + i
			if !yield(j) {
				return
			}
		}
	}
	done := 0
	for o := range runParallel(ctx, workers, each, runJob) {
		switch {
		case o.err != nil:
			return nil, o.err
		case o.result.Stopped:
			continue
		}
		done++
		if b, ok := breachOf(o.scenario, o.result, name); ok {
			return &failedRun{
				breach: b,
				replay: replay{scenario: o.scenario, seed: o.seed, runner: o.runner},
				result: o.result,
			}, nil
		}
	}
	if ctx.Err() != nil {
		return nil, stopped{done: done}
	}
	return nil, noFailureError{j.scenario, seeds, name, j.runner}
}

// noFailureError is the error for a scenario that does not fail.
type noFailureError struct {
	scenario *scenario.Scenario
	seeds    scenario.Seeds
	promise  string
	runner   runner
}

func (h noFailureError) Error() string {
	what := "every promise"
	switch {
	case h.promise != "":
		what = promise.Title(h.promise)
	case len(h.scenario.MustBreaks) > 0:
		what = mustBreak(h.scenario)
	}
	under := fmt.Sprintf("seed %d", h.seeds.First)
	if h.seeds.Last > h.seeds.First {
		under = fmt.Sprintf("seeds %d..%d", h.seeds.First, h.seeds.Last)
	}
	return fmt.Sprintf("%s keeps %s with %s; to find a seed that breaks it, run sim explore %s%s",
		title(h.scenario), what, under, argument(h.scenario), h.runner.flags)
}

// argument returns the command-line argument that names a scenario.
func argument(s *scenario.Scenario) string {
	if title(s) == stdinName {
		return stdin
	}
	return title(s)
}

// resolvePromise turns the value of --promise, a name or a title, into a name; "" stands for any.
func resolvePromise(flag *string) error {
	if p, ok := promise.Find(*flag); ok {
		*flag = p.Name
		return nil
	}
	known := []string{"no-panic"}
	if *flag == "" || *flag == known[0] {
		return nil
	}
	for _, p := range promise.All {
		known = append(known, p.Name)
	}
	return fmt.Errorf("--promise %s: want one of %s", *flag, titles(known))
}

// titles lists the promises of these names for people.
func titles(names []string) string {
	var all []string
	for _, name := range names {
		all = append(all, promise.Title(name))
	}
	return strings.Join(all, ", ")
}

// titlesByName returns the titles that differ from the names, for JSON objects whose keys are names.
func titlesByName() map[string]string {
	all := map[string]string{}
	for _, p := range promise.All {
		if title := promise.Title(p.Name); title != p.Name {
			all[p.Name] = title
		}
	}
	return all
}

// loadOne reads the only scenario of a command.
func loadOne(args []string, in io.Reader) (*scenario.Scenario, error) {
	scenarios, err := load(args, in)
	switch {
	case err != nil:
		return nil, err
	case len(scenarios) != 1:
		return nil, severalIn(args[0], len(scenarios))
	}
	return scenarios[0], nil
}

// severalIn is the error for an argument that names more than one scenario.
func severalIn(arg string, n int) error {
	return fmt.Errorf("%s contains %d scenarios: name one; to list them, run sim list %s", arg, n, arg)
}
