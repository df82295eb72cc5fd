package scenario

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

func (p *parser) job(l *line) {
	if len(p.s.Jobs) == maxJobs {
		l.failf("too many job lines (the limit is %d); use times to define many jobs on one line", maxJobs)
		return
	}
	p.s.Jobs = append(p.s.Jobs, readJob(l))
}

// readJob reads a job from its name to the end of the line.
func readJob(l *line) Job {
	j := Job{Line: l.no}
	j.Name = l.newJobName()
	j.Schedule = readSchedule(l)
	readOptions(l, "job "+j.Name, jobOptions, &j)
	return j
}

// newJobName reads the name that a line gives to a job.
func (l *line) newJobName() string {
	name := l.name("a job's name")
	if isVerb(name) {
		l.failf("a job cannot be called %q: that is a verb, and lines would be ambiguous", name)
	}
	return name
}

// scheduleWords are the words that begin a schedule.
var scheduleWords = vocabulary[string]{
	kind:  "schedule",
	words: []string{"every", "cron", "at", "manually", "after", "needs"},
}

// scheduleExamples lists the forms of schedules for errors.
const scheduleExamples = `schedules are every 10s, cron "0 * * * * *", at 2m, manually, after JOB on success, needs JOB and JOB`

func readSchedule(l *line) Schedule {
	switch word := l.word("a schedule (" + scheduleExamples + ")"); {
	case !l.ok():
		return Schedule{}
	case word == "every":
		return Schedule{Kind: Every, Every: l.duration()}
	case word == "cron":
		return Schedule{Kind: Cron, Cron: l.cron()}
	case word == "at":
		return Schedule{Kind: AtOnce, At: l.moment()}
	case word == "manually":
		return Schedule{Kind: Manually}
	case word == "after":
		return Schedule{Kind: After, Join: JoinAll, Needs: []Need{readNeed(l)}}
	case word == "needs":
		return readNeeds(l)
	default:
		l.failf("unknown schedule %s%s (%s)", quote(word), didYouMean(word, scheduleWords.words), scheduleExamples)
		return Schedule{}
	}
}

// readNeeds reads parents, all joined by "and" or all by "or".
func readNeeds(l *line) Schedule {
	s := Schedule{Kind: After, Join: JoinAll, Needs: []Need{readNeed(l)}}
	if l.ahead(0) == string(JoinAny) {
		s.Join = JoinAny
	}
	for l.accept(string(s.Join)) {
		s.Needs = append(s.Needs, readNeed(l))
	}
	if word := l.ahead(0); word == string(JoinAll) || word == string(JoinAny) {
		l.fail(`"and" and "or" cannot be mixed: a job needs all of its parents or any of them`)
	}
	return s
}

// readNeed reads a parent and its optional outcome. An "on" before a tag belongs to the job, not to the parent.
func readNeed(l *line) Need {
	n := Need{Job: l.name("a job's name"), On: OnSuccess}
	if l.ahead(0) == "on" && !isTag(l.ahead(1)) {
		l.expect("on")
		n.On = conditions.read(l)
	}
	return n
}

func isTag(word string) bool {
	_, err := parsePlace(word)
	return err == nil
}

// option is one option of a T, with functions that read and write it. Keeping them together keeps them consistent.
type option[T any] struct {
	word   string
	read   func(*line, *T) // reads what follows the word
	format func(*T) (rest string, given bool)
}

// readOptions reads options of t to the end of the line, in any order and each at most once.
func readOptions[T any](l *line, of string, table []option[T], t *T) {
	given := map[string]bool{}
	for l.more() {
		word := l.word("an option")
		o, known := findOption(table, word)
		switch {
		case !l.ok():
		case !known:
			l.fail(unknownOption(word, of, table))
		case given[word]:
			l.failf("%s is given twice", word)
		default:
			given[word] = true
			o.read(l, t)
		}
	}
}

func unknownOption[T any](word, of string, table []option[T]) string {
	words := optionWords(table)
	hint := didYouMean(word, words)
	return fmt.Sprintf("unknown option %s of %s%s (options are %s)", quote(word), of, hint, join(words))
}

// readKnownOptions reads options of t up to the first word that is not in the table.
func readKnownOptions[T any](l *line, table []option[T], t *T) {
	for {
		o, known := findOption(table, l.ahead(0))
		if !known {
			return
		}
		if _, given := o.format(t); given {
			l.failf("%s is given twice", o.word)
		}
		l.accept(o.word)
		o.read(l, t)
	}
}

func findOption[T any](table []option[T], word string) (option[T], bool) {
	for _, o := range table {
		if o.word == word {
			return o, true
		}
	}
	return option[T]{}, false
}

func optionWords[T any](table []option[T]) []string {
	words := make([]string, len(table))
	for i, o := range table {
		words[i] = o.word
	}
	return words
}

// showOptions writes what readOptions reads, in the order of the table.
func showOptions[T any](table []option[T], t *T) string {
	var parts []string
	for _, o := range table {
		rest, given := o.format(t)
		if given {
			parts = append(parts, strings.TrimRight(o.word+" "+rest, " "))
		}
	}
	return strings.Join(parts, " ")
}

// scalar is an option with one value, omitted if it is zero.
func scalar[T any, V comparable](word string, at func(*T) *V, read func(*line) V, show func(V) string) option[T] {
	return option[T]{
		word:   word,
		read:   func(l *line, t *T) { *at(t) = read(l) },
		format: func(t *T) (string, bool) { return show(*at(t)), *at(t) != *new(V) },
	}
}

func duration[T any](word string, at func(*T) *time.Duration) option[T] {
	return scalar(word, at, (*line).duration, formatDuration)
}

// number is an option whose value is a whole number of at least 1.
func number[T any](word, what string, at func(*T) *int) option[T] {
	return scalar(word, at, func(l *line) int { return l.count(what, 1) }, strconv.Itoa)
}

func choice[T any, W ~string](word string, v vocabulary[W], at func(*T) *W) option[T] {
	return scalar(word, at, v.read, func(w W) string { return string(w) })
}

// plain is an option whose value is any word.
func plain[T any](word, what string, at func(*T) *string) option[T] {
	return scalar(word, at, func(l *line) string { return l.word(what) }, func(s string) string { return s })
}

func zone[T any](at func(*T) *string) option[T] {
	return plain("zone", "a time zone (such as Europe/Berlin)", at)
}

// bare is an option without a value.
func bare[T any](word string, at func(*T) *bool) option[T] {
	return scalar(word, at, func(*line) bool { return true }, func(bool) string { return "" })
}

// jobOptions are the options of a job, in the order in which Print writes them: those of the process first.
var jobOptions = []option[Job]{
	scalar("takes", func(j *Job) *Range { return &j.Takes }, (*line).span, Range.String),
	{word: "fails", read: readFails, format: showFails},
	scalar("hangs", func(j *Job) *Chance { return &j.Hangs }, (*line).chance, Chance.String),
	scalar("ignores", func(j *Job) *bool { return &j.IgnoresTerm },
		func(l *line) bool { l.expect("term"); return true }, func(bool) string { return "term" }),
	number("output", "a number of bytes", func(j *Job) *int { return &j.Output }),
	entryList("results", "the name of a result", func(j *Job) *[]string { return &j.Results }),
	{word: "lists", read: readList, format: showList},
	scalar("retries", func(j *Job) *int { return &j.Retries },
		func(l *line) int { return l.count("a number of retries", 0) }, strconv.Itoa),
	{word: "backoff", read: readBackoff, format: showBackoff},
	choice("retry-on", retryOns, func(j *Job) *RetryOn { return &j.RetryOn }),
	choice("retry-after", retryAfters, func(j *Job) *RetryAfter { return &j.RetryAfter }),
	scalar("overlap", func(j *Job) *Overlap { return &j.Overlap }, readOverlap, func(o Overlap) string {
		return string(o)
	}),
	number("queue-limit", "a number of executions", func(j *Job) *int { return &j.QueueLimit }),
	choice("queue-keep", queueKeeps, func(j *Job) *QueueKeep { return &j.QueueKeep }),
	number("max-parallel", "a number of executions", func(j *Job) *int { return &j.MaxParallel }),
	scalar(
		"priority",
		func(j *Job) *int { return &j.Priority },
		func(l *line) int { return value(l, "a priority", parsePriority) },
		strconv.Itoa,
	),
	choice("misfire", misfires, func(j *Job) *Misfire { return &j.Misfire }),
	duration("misfire-window", func(j *Job) *time.Duration { return &j.MisfireWindow }),
	number("misfire-max", "a number of due times", func(j *Job) *int { return &j.MisfireMax }),
	duration("timeout", func(j *Job) *time.Duration { return &j.Timeout }),
	duration("deadline", func(j *Job) *time.Duration { return &j.Deadline }),
	duration("start-deadline", func(j *Job) *time.Duration { return &j.StartDeadline }),
	duration("slow-after", func(j *Job) *time.Duration { return &j.SlowAfter }),
	choice("notify-on", notifyOns, func(j *Job) *NotifyOn { return &j.NotifyOn }),
	bare("notify-before", func(j *Job) *bool { return &j.NotifyBefore }),
	duration("kill-grace", func(j *Job) *time.Duration { return &j.KillGrace }),
	choice("delivery", deliveries, func(j *Job) *Delivery { return &j.Delivery }),
	choice("on-lost", onLosts, func(j *Job) *OnLost { return &j.OnLost }),
	places("on", (*line).place, func(j *Job) *[]Place { return &j.On }),
	bare("everywhere", func(j *Job) *bool { return &j.Everywhere }),
	{word: "each", read: readEach, format: showEach},
	{word: "parallel", read: readParallel, format: showParallel},
	{word: "stop-after", read: readStopAfter, format: showStopAfter},
	plain("member-of", "a job's name", func(j *Job) *string { return &j.MemberOf }),
	scalar("approval", func(j *Job) *Approval { return &j.Approval }, readApproval, showApproval),
	zone(func(j *Job) *string { return &j.Zone }),
	choice("gap", gaps, func(j *Job) *Gap { return &j.Gap }),
	choice("repeat", repeats, func(j *Job) *Repeat { return &j.Repeat }),
	duration("starts-at", func(j *Job) *time.Duration { return &j.StartsAt }),
	duration("expires", func(j *Job) *time.Duration { return &j.Expires }),
	bare("disabled", func(j *Job) *bool { return &j.Disabled }),
	bare("ephemeral", func(j *Job) *bool { return &j.Ephemeral }),
	number("history", "a number of executions", func(j *Job) *int { return &j.History }),
	choice("compat", compats, func(j *Job) *Compat { return &j.Compat }),
	plain("scope", "a scope", func(j *Job) *string { return &j.Scope }),
	days(func(j *Job) *Days { return &j.Days }),
	choice("for-date", shifts, func(j *Job) *Shift { return &j.ForDate }),
	{word: "waits", read: readWaits, format: showWaits},
	plain("finish-by", "a time of day (such as 07:00)", func(j *Job) *string { return &j.FinishBy }),
	several("params", func(j *Job) *[]Param { return &j.Params }, readParams, showParams),
	pairs("uses", parseAmount, func(j *Job) *[]Pair { return &j.Uses }),
	number("resource-queue", "a number of due times", func(j *Job) *int { return &j.ResourceQueue }),
	choice("working-days", workingDays, func(j *Job) *WorkingDays { return &j.WorkingDays }),
	bare("latest-only", func(j *Job) *bool { return &j.LatestOnly }),
	bare("reads-date", func(j *Job) *bool { return &j.ReadsDate }),
	number("pause-after", "a number of failures", func(j *Job) *int { return &j.PauseAfter }),
	plain("watches", "a pattern (such as /in/*.csv)", func(j *Job) *string { return &j.Watches }),
	plain("listens", "a topic", func(j *Job) *string { return &j.Listens }),
	duration("settle", func(j *Job) *time.Duration { return &j.Settles }),
	plain("broker", "an address (such as typo:9092)", func(j *Job) *string { return &j.Broker }),
	bare("elsewhere", func(j *Job) *bool { return &j.Elsewhere }),
	plain("su", "a user", func(j *Job) *string { return &j.Su }),
	several("secrets", func(j *Job) *[]string { return &j.Secrets }, readSecrets, showEntries),
	scalar("notify-secret", func(j *Job) *string { return &j.NotifySecret }, (*line).secretName,
		func(name string) string { return name }),
	scalar("times", func(j *Job) *int { return &j.Times }, readTimes, strconv.Itoa),
}

// maxTimes limits a family of jobs to ten times the number that the product supports.
const maxTimes = 1_000_000

func readTimes(l *line) int {
	n := l.count("a number of jobs", 1)
	if n > maxTimes {
		l.failf("%d jobs are too many; one line can define %d", n, maxTimes)
	}
	return n
}

func readWaits(l *line, j *Job) {
	l.expect("for")
	s := readNeeds(l)
	j.WaitsFor = s.Needs
	if s.Join == JoinAny {
		l.fail(`a job waits for all of these jobs; join them with "and"`)
	}
}

func showWaits(j *Job) (string, bool) {
	return "for " + showNeeds(j.WaitsFor, JoinAll), len(j.WaitsFor) > 0
}

func readFails(l *line, j *Job) {
	switch {
	case l.accept("always"):
		j.Fails = Always
	case l.accept("first"):
		j.FailsFirst = l.count("a number of attempts", 1)
	case l.accept("for"):
		j.FailsFor = l.entries("an item")
	default:
		j.Fails = value(l, `"always", "first 2", "for ITEM" or a percentage`, parseFails)
	}
}

func parseFails(text string) (Chance, error) {
	c, err := parseChance(text)
	if err != nil {
		return 0, fmt.Errorf("%w; or write fails always or fails first 2", err)
	}
	return c, nil
}

func showFails(j *Job) (string, bool) {
	switch {
	case j.FailsFirst > 0:
		return fmt.Sprintf("first %d", j.FailsFirst), true
	case len(j.FailsFor) > 0:
		return "for " + showEntries(j.FailsFor), true
	case j.Fails == Always:
		return "always", true
	}
	return j.Fails.String(), j.Fails > 0
}

// factorDecimals is the number of decimals in the factor of a back-off, which is stored in thousandths.
const factorDecimals = 3

// backoffOptions are the options after the initial wait.
var backoffOptions = []option[Backoff]{
	scalar("factor", func(b *Backoff) *int { return &b.Factor }, func(l *line) int {
		return value(l, "a factor", parseFactor)
	},
		func(f int) string { return formatDecimal(f, factorDecimals) }),
	duration("max", func(b *Backoff) *time.Duration { return &b.Max }),
	scalar("jitter", func(b *Backoff) *Chance { return &b.Jitter }, (*line).chance, Chance.String),
}

func readBackoff(l *line, j *Job) {
	b := Backoff{Initial: l.duration()}
	readKnownOptions(l, backoffOptions, &b)
	if l.ok() && b.Max > 0 && b.Max < b.Initial {
		l.failf("the back-off starts at %s, which is more than its max %s",
			formatDuration(b.Initial), formatDuration(b.Max))
	}
	j.Backoff = b
}

func showBackoff(j *Job) (string, bool) {
	rest := formatDuration(j.Backoff.Initial) + " " + showOptions(backoffOptions, &j.Backoff)
	return rest, j.Backoff.Initial > 0
}

// maxPriority is the product's limit, in both directions.
const maxPriority = 100

func parsePriority(text string) (int, error) {
	n, err := strconv.Atoi(text)
	if err != nil || n < -maxPriority || n > maxPriority {
		return 0, fmt.Errorf("%s is not a priority (a whole number from %d to %d)",
			quote(text), -maxPriority, maxPriority)
	}
	return n, nil
}

func parseFactor(text string) (int, error) {
	n, ok := parseDecimal(text, factorDecimals)
	if !ok || n < 1000 || n > maxCount {
		return 0, fmt.Errorf("%s is not a factor (such as 2 or 1.5, at least 1, with up to %d decimals)",
			quote(text), factorDecimals)
	}
	return n, nil
}

func readOverlap(l *line) Overlap {
	o := overlaps.read(l)
	if o == overlapForbid {
		return OverlapSkip
	}
	return o
}

// places is an option whose value is tags with different keys.
func places[T any](word string, readOne func(*line) Place, at func(*T) *[]Place) option[T] {
	read := func(l *line, t *T) {
		seen := map[string]bool{}
		for more := true; more; more = strings.Contains(l.ahead(0), "=") {
			p := readOne(l)
			if l.ok() && seen[p.Key] {
				l.failf("the tag %s is given twice", p.Key)
			}
			*at(t), seen[p.Key] = append(*at(t), p), true
		}
	}
	return option[T]{
		word:   word,
		read:   read,
		format: func(t *T) (string, bool) { return showPlaces(*at(t)), len(*at(t)) > 0 },
	}
}

func (l *line) place() Place { return value(l, "a tag (such as role=web or role=web:2)", parsePlace) }

func showPlaces(places []Place) string {
	texts := make([]string, len(places))
	for i, p := range places {
		texts[i] = p.String()
	}
	return strings.Join(texts, " ")
}

// String writes p as a scenario does: role=web:2.
func (p Place) String() string {
	if p.Count == 0 {
		return p.Key + "=" + p.Value
	}
	return fmt.Sprintf("%s=%s:%d", p.Key, p.Value, p.Count)
}

func parsePlace(text string) (Place, error) {
	tag, count, counted := strings.Cut(text, ":")
	key, val, _ := strings.Cut(tag, "=")
	n, err := strconv.ParseUint(count, 10, 20)
	if !isName(key) || !isName(val) || (counted && (err != nil || n == 0)) {
		return Place{}, fmt.Errorf("%s is not a tag (such as role=web, or role=web:2 for two such members)",
			quote(text))
	}
	return Place{Key: key, Value: val, Count: int(n)}, nil
}
