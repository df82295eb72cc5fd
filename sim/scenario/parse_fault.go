package scenario

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// at reads a line that begins with at: a time, a window or an event, and what happens then.
func (p *parser) at(l *line) {
	word := l.ahead(0)
	isTime := word != "" && strings.ContainsAny(word[:1], "-0123456789") && !ordinal.MatchString(word)
	switch {
	case !isTime:
		p.action(l, readUpon(l, 0))
	case l.ahead(1) == "after":
		delay := l.duration()
		l.expect("after")
		p.action(l, readUpon(l, delay))
	default:
		p.action(l, When{Kind: At, Span: l.span()})
	}
}

// readUpon reads which events a line waits for.
func readUpon(l *line, delay time.Duration) When {
	w := When{Kind: Upon, Nth: 1, Delay: delay}
	if ordinal.MatchString(l.ahead(0)) {
		w.Nth = readOrdinal(l)
	} else if l.accept("every") {
		w.Nth = 0
	}
	readEvent(l, &w)
	return w
}

var ordinal = regexp.MustCompile(`^[0-9]+(st|nd|rd|th)$`)

func readOrdinal(l *line) int {
	word := l.word("an ordinal (such as 3rd)")
	n, err := strconv.ParseUint(strings.TrimRight(word, "stndrh"), 10, 30)
	if err != nil || n == 0 || n > maxCount {
		l.failf("%s is not an ordinal; the first event is 1st", quote(word))
	}
	return int(n)
}

// readEvent reads an event, and the job it is limited to if one is named before the verb.
func readEvent(l *line, w *When) {
	word := l.word("a time (such as 60s) or an event (such as firing)")
	if l.ok() && !events.has(word) {
		l.failf("%s; or give a time (at 60s, at 2m..5m)", events.unknown(word))
	}
	w.Event = Event(word)
	if !namesJob(l) {
		return
	}
	w.Job = l.name("a job's name")
	if l.ok() && !slices.Contains(jobEvents, w.Event) {
		l.failf("%s is not about a job; leave out %s (events about a job are %s)",
			w.Event, quote(w.Job), join(jobEvents))
	}
}

// namesJob reports whether the next word is a job rather than a verb. If neither this word nor the next is a verb, one
// that is nearly a verb counts as a misspelled one.
func namesJob(l *line) bool {
	word := l.ahead(0)
	if word == "" || isVerb(word) || (stepVerbs.has(word+" "+l.ahead(1)) && !isVerb(l.ahead(1))) {
		return false
	}
	if stepVerbs.has(l.ahead(1)+" "+l.ahead(2)) && !stepVerbs.has(l.ahead(1)) {
		return true
	}
	_, almost := nearest(word, faultVerbs.words)
	if isSoftVerb(word) && stepVerbs.has(word) { // a job follows it, which may be named like a soft verb
		return isVerb(l.ahead(1))
	}
	return isVerb(l.ahead(1)) || isSoftVerb(l.ahead(1)) || !almost
}

// isVerb reports whether word is a verb of a fault or a step that no job can be named like.
func isVerb(word string) bool {
	return (faultVerbs.has(word) || stepVerbs.has(word)) && !isSoftVerb(word)
}

// isSoftVerb reports whether word is a verb that jobs can be named like, because released scenarios could.
func isSoftVerb(word string) bool {
	soft := []StepVerb{StepBackfill, StepRepair, StepPing, StepRelease, StepDismiss, StepApprove, StepReject}
	return slices.Contains(soft, StepVerb(word)) || HitsRemotes(Verb(word)) || restores(Verb(word)) ||
		Verb(word) == Diverge
}

// aboutEvery reads a line that begins with about.
func (p *parser) aboutEvery(l *line) {
	l.expect("every")
	p.action(l, When{Kind: About, Every: l.duration()})
}

// sometimes reads a line that begins with sometimes.
func (p *parser) sometimes(l *line) { p.action(l, When{Kind: Sometimes}) }

// action reads the fault or step of a line. w has the part of When that was read so far.
func (p *parser) action(l *line, w When) {
	verb := l.word("a verb")
	// The second word of a verb such as "delete calendar" could also be the name of a job.
	object := l.ahead(0)
	isJob := stepVerbs.has(verb) && !isVerb(object) && (l.pos+1 == len(l.toks) || followsJob(l.ahead(1)))
	switch {
	case !l.ok():
	case stepVerbs.has(verb+" "+object) && !isJob:
		l.expect(object)
		p.step(l, w, StepVerb(verb+" "+object))
	case stepVerbs.has(verb):
		p.step(l, w, StepVerb(verb))
	case faultVerbs.has(verb):
		p.faults(l, w, Verb(verb))
	default:
		l.fail(unknownVerb(verb))
	}
}

func unknownVerb(word string) string {
	longer := slices.DeleteFunc(StepVerbs(), func(v StepVerb) bool { return !strings.HasPrefix(string(v), word+" ") })
	if len(longer) > 0 {
		return fmt.Sprintf("%s needs its second word (%s)", word, join(longer))
	}
	known := append(strings.Split(faultVerbs.list(), ", "), strings.Split(stepVerbs.list(), ", ")...)
	return fmt.Sprintf("unknown verb %s%s (faults are %s; steps are %s)",
		quote(word), didYouMean(word, known), faultVerbs.list(), stepVerbs.list())
}

// kind returns the kind of definition that a verb such as "put calendar" is about.
func (v StepVerb) kind() DefinitionKind {
	_, kind, _ := strings.Cut(string(v), " ")
	return DefinitionKind(kind)
}

// stepOptions are the options that can follow the name in a step.
var stepOptions = map[StepVerb][]option[Step]{
	StepRun: {
		scalar(
			"date",
			func(s *Step) *string { return &s.Date },
			func(l *line) string { return l.checkDate(l.word("a date")) },
			func(date string) string { return date },
		),
		keyOption, duration("due", func(s *Step) *time.Duration { return &s.Due }), itemOption, withOption, byOption,
	},
	StepRepair: {
		bare("done", func(s *Step) *bool { return &s.Done }),
		bare("redo", func(s *Step) *bool { return &s.Redo }),
		bare("skip", func(s *Step) *bool { return &s.Skip }),
		itemOption, withOption, byOption,
	},
	StepPing: {
		bare("start", func(s *Step) *bool { return &s.Start }),
		bare("log", func(s *Step) *bool { return &s.Log }),
		number("exit", "an exit code", func(s *Step) *int { return &s.Exit }),
		plain("rid", "a run id", func(s *Step) *string { return &s.Key }),
	},
	StepBackfill:       {withOption},
	StepCancelBooking:  {keyOption},
	StepReleaseHeld:    {keyOption},
	StepDiscardHeld:    {keyOption},
	StepCancel:         {itemOption},
	StepApprove:        {byOption},
	StepReject:         {byOption},
	StepPutFile:        {onOption, duration("takes", func(s *Step) *time.Duration { return &s.Takes })},
	StepDeleteFile:     {onOption},
	StepPutMessage:     {withOption},
	StepResumePause:    {choice("missed", misfires, func(s *Step) *Misfire { return &s.Definition.Missed })},
	StepCancelBackfill: {bare("running", func(s *Step) *bool { return &s.Running })},

	StepDetach:             {scopeOption},
	StepPutSecret:          {scopeOption},
	StepPutToken:           {scopeOption},
	StepAcknowledge:        {forOption},
	StepAcknowledgeProblem: {forOption},
}

// readStep reads what follows the verb of a step, up to its clauses.
func readStep(l *line, verb StepVerb) Step {
	s := Step{Verb: verb, Line: l.no}
	switch verb {
	case StepPauseScheduler, StepResumeScheduler, StepSaveSnapshot, StepPauseWrites, StepResumeWrites, StepFlushArchive:
	case StepPut:
		s.Put = readJob(l)
		s.Job = s.Put.Name
		if l.ok() && s.Put.Times > 0 {
			l.failf("put writes a single job; times works only on lines that begin with job")
		}
	case StepPutCalendar, StepPutPause, StepPutResource, StepPutScope:
		s.Definition = readDefinition(l, verb.kind())
	case StepDeleteCalendar, StepDeletePause, StepResumePause, StepDeleteResource, StepDeleteScope:
		s.Definition = Definition{Kind: verb.kind(), Name: l.definitionName(verb.kind())}
	case StepPutFile, StepDeleteFile, StepPutMessage:
		s.Source = l.word("a path or a topic")
	case StepBackfill:
		s.Backfill = readBackfill(l)
	case StepApply:
		s.Batch = readBatch(l)
	case StepRename:
		s.Job = l.name("a job's name")
		l.expect("to")
		s.Name = l.newJobName()
	case StepPutSecret, StepDeleteSecret, StepPutToken, StepDeleteToken:
		s.Name = l.definitionName(verb.kind())
	case StepAcknowledgeProblem, StepUnacknowledgeProblem:
		s.Name = l.word("the id of a problem (such as behind:m2)")
	case StepPutCluster:
		readAtLeastOne(l, "a running cluster", changeableOptions, &s.Cluster)
	default:
		s.Job = l.name("a job's name")
	}
	readKnownOptions(l, stepOptions[verb], &s)
	return s
}

func (p *parser) step(l *line, w When, verb StepVerb) {
	s := readStep(l, verb)
	if l.ok() && w.Kind == Sometimes {
		l.failf("sometimes does not work with %s, which does not affect frames; write: about every 1m %s …", verb, verb)
	}
	clauses{when: &w}.read(l)
	s.When = w
	p.s.Steps = append(p.s.Steps, s)
}

// faults reads one fault, or several faults of frames, and the clauses they share.
func (p *parser) faults(l *line, w When, verb Verb) {
	all := []Fault{readFault(l, verb)}
	for Noisy(verb) && Noisy(Verb(l.ahead(0))) {
		all = append(all, readFault(l, Verb(l.word("a verb"))))
	}
	if l.ok() && w.Kind == Sometimes && !Noisy(verb) {
		l.failf("sometimes does not work with %s, which does not affect frames; write: about every 1m %s …", verb, verb)
	}
	c, lasts := clauses{when: &w}, Range{}
	if kindOf(verb).lasts {
		c.lasts = &lasts
	}
	if Noisy(verb) {
		c.also = verbsThat(func(k faultKind) bool { return k.noise })
	}
	c.read(l)
	suggestRunnerOf(l)
	for _, f := range all {
		f.When = w
		f.For = lasts
		p.s.Faults = append(p.s.Faults, f)
	}
}

func readFault(l *line, verb Verb) Fault {
	f, kind := Fault{Verb: verb, Line: l.no}, kindOf(verb)
	for _, p := range kind.takes {
		kind.read(l, p, &f)
	}
	return f
}

// read reads one part after the verb.
func (k faultKind) read(l *line, p part, f *Fault) {
	switch p {
	case someMembers:
		f.Targets = readTargets(l)
	case aCut:
		readCut(l, f)
	case aWay:
		f.Way = k.ways.read(l)
	case aChance:
		f.Chance = k.chance(l)
	case anAmount:
		f.Amount = k.amount(l)
	case aSpeed:
		if !l.accept("to") {
			f.Amount = k.amount(l)
		} else {
			f.Chance = l.chance()
			if l.ok() && f.Chance < minSpeed {
				l.failf("%s works down to a speed of %s, not %s", k.verb, minSpeed, f.Chance)
			}
		}
	case maybeCore:
		readCore(l, f)
	case maybeVerbs:
		f.Among = readAmong(l)
	case maybeTopics:
		if l.accept("about") {
			f.Topics = unique(l, list(l, func() Topic { return topics.read(l) }))
		}
	case maybeMissed, maybeWorkers:
		k.readRestoreOption(l, f)
	default:
		panic(fmt.Sprintf("scenario: verb %s takes part %d, which has no reader", k.verb, p))
	}
}

// readCore reads an optional core, and optionally its probability or the list of its members.
func readCore(l *line, f *Fault) {
	if !hasArgument(l) {
		return
	}
	l.expect("core")
	f.Core = true
	if strings.HasSuffix(l.ahead(0), "%") {
		f.Chance = l.chance()
	} else if hasArgument(l) {
		f.Targets = unique(l, list(l, func() Target { return Target(l.member()) }))
	}
}

// hasArgument reports whether the next word is an argument of the verb rather than the start of a clause.
func hasArgument(l *line) bool {
	word := l.ahead(0)
	return word != "" && !slices.Contains(clauseWords, word)
}

func (k faultKind) chance(l *line) Chance {
	c := l.chance()
	if l.ok() && k.maxChance > 0 && c > k.maxChance {
		l.failf("%s takes at most %s, not %s", k.verb, k.maxChance, c)
	}
	return c
}

func (k faultKind) amount(l *line) Range {
	if k.has(aWay) && strings.HasPrefix(l.ahead(0), "-") {
		l.failf("%s is negative; the word before it gives the direction (%s)", quote(l.ahead(0)), k.ways.list())
	}
	r := l.positive()
	if l.ok() && k.maxAmount > 0 && r.Hi > k.maxAmount {
		l.failf("%s takes at most %s, not %s", k.verb, formatDuration(k.maxAmount), formatDuration(r.Hi))
	}
	return r
}

// readAmong reads the optional list of faults of a swarm.
func readAmong(l *line) []Verb {
	var among []Verb
	if hasArgument(l) {
		among = unique(l, list(l, func() Verb { return readDrawn(l) }))
	}
	if l.ahead(0) == "for" {
		l.failf("swarm takes no \"for\": the seed decides how long each fault lasts")
	}
	return among
}

// aDrawnFault describes the missing word if a swarm's list ends too early. It is built once, because a file may need it
// very often.
var aDrawnFault = "a fault (" + swarmVerbs.list() + ")"

func readDrawn(l *line) Verb {
	word := l.word(aDrawnFault)
	switch {
	case !l.ok() || swarmVerbs.has(word):
	case faultVerbs.has(word):
		l.failf("a swarm cannot include %s (choose from %s)", word, swarmVerbs.list())
	default:
		l.fail(swarmVerbs.unknown(word))
	}
	return Verb(word)
}

func readTargets(l *line) []Target {
	return unique(l, list(l, func() Target { return readTarget(l) }))
}

var aTarget = "a target (" + targets.list() + ", or members such as m1, m2)"

func readTarget(l *line) Target {
	word := l.word(aTarget)
	switch {
	case word == aWorker, Target(word) == AnAgent:
		return AnAgent
	case Target(word) == Runner && l.accept("of"):
		return RunnerOf(l.name("a job's name"))
	case l.ok() && memberNumber(word) == 0 && !targets.has(word):
		l.failf("unknown target %s%s (targets are %s, or members such as m1, m2)",
			quote(word), didYouMean(word, targets.words), targets.list())
	}
	return Target(word)
}

// suggestRunnerOf adds a hint to the error of a line that has failed at a name after the word runner.
func suggestRunnerOf(l *line) {
	if l.ok() || l.toks[l.pos-2].text != string(Runner) {
		return
	}
	if word := l.toks[l.pos-1].text; isName(word) && word != "of" && !slices.Contains(clauseWords, word) {
		l.err += fmt.Sprintf("; did you mean runner of %s?", word)
	}
}

// readCut reads any-link, or two sides separated by | or >.
func readCut(l *line, f *Fault) {
	f.Targets = readTargets(l)
	if len(f.Targets) == 1 && f.Targets[0] == AnyLink {
		return
	}
	sign := l.next(`"|" or ">"`)
	if l.ok() && !sign.isSign() {
		l.failf(`expected "|" (both ways) or ">" (one way) and the other side instead of %s`, sign.show())
	}
	f.Cut = Cut(sign.text)
	f.Others = readTargets(l)
	if next := l.ahead(0); next == string(CutBoth) || next == string(CutOneWay) {
		l.failf("there can be only two sides; put a third one on its own line")
	}
}

// clauseWords are the words that begin clauses.
var clauseWords = []string{"for", "every", "from"}

// clauses reads what can follow any verb, in any order: how long it lasts, how often it repeats, and in which window.
type clauses struct {
	when  *When
	lasts *Range // nil if the verb has no duration
	also  []Verb // other valid words at this position, for errors
}

func (c clauses) read(l *line) {
	given := map[string]bool{}
	for l.more() {
		word := l.word(`"for", "every" or "from"`)
		switch {
		case !l.ok():
		case given[word]:
			l.failf("%s is given twice", word)
		case word == "for" && c.lasts != nil:
			*c.lasts = l.positive()
		case word == "every":
			readEvery(l, c.when)
		case word == "from":
			readFrom(l, c.when)
		default:
			l.fail(c.unexpected(word))
		}
		given[word] = true
	}
}

// unexpected returns an error that lists what could replace word.
func (c clauses) unexpected(word string) string {
	var examples, known []string
	offer := func(word, example string) {
		known, examples = append(known, word), append(examples, example)
	}
	for _, v := range c.also {
		offer(string(v), string(v))
	}
	if c.lasts != nil {
		offer("for", "for 10s..40s")
	}
	switch c.when.Kind {
	case At:
		offer("every", "every 60s (after a window: at 2m..5m)")
	case About, Sometimes:
		offer("from", "from 1m to 3m")
	}
	if known == nil {
		return fmt.Sprintf("unexpected %s; the line should end before it", quote(word))
	}
	return fmt.Sprintf("unexpected %s%s (expected one of: %s)",
		quote(word), didYouMean(word, known), strings.Join(examples, ", "))
}

func readEvery(l *line, w *When) {
	every := l.duration()
	if l.ok() && (w.Kind != At || w.Span.Lo == w.Span.Hi) {
		l.failf("every needs a window to repeat in, such as: at 2m..5m … every %s", formatDuration(every))
	}
	w.Kind = Within
	w.Every = every
}

func readFrom(l *line, w *When) {
	w.Span = Range{Lo: l.moment()}
	if l.accept("to") {
		w.Span.Hi = l.duration()
	}
	switch {
	case !l.ok():
	case w.Kind != About && w.Kind != Sometimes:
		l.failf("from works only after about or sometimes; here, put the time after at")
	case w.Span.Hi > 0 && w.Span.Hi <= w.Span.Lo:
		l.failf("the window from %s to %s is empty", formatDuration(w.Span.Lo), formatDuration(w.Span.Hi))
	}
}
