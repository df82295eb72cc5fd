//go:build !wasip1

package main

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"hash/fnv"
	"io"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/runs"
)

const (
	defaultExecutions = 10      // default number of executions
	maxExecutions     = 1000    // default number of executions with --since or --grep
	maxLimit          = 100_000 // of --limit: their list takes some hundred MB
	maxJobQueries     = 50      // up to this many jobs are queried one by one; more share one query
	defaultTail       = 10      // default number of existing lines with --follow
)

// logsFlags has the flags of the command.
type logsFlags struct {
	jobs    []string // names and patterns; empty: all
	follow  bool
	failed  bool
	created period
	limit   int // of executions; 0: the default
	tail    int // lines; negative: all
	times   bool
	ids     bool

	text       string // of --grep
	ignoreCase bool
	pattern    *regexp.Regexp // nil: all lines are shown
}

func logsCommand() *cobra.Command {
	var l logsFlags
	cmd := withClient(&cobra.Command{
		Use:   "logs [JOB]...",
		Short: "Show the output of many jobs, each line prefixed with its job",
		Long: "Show the output of the named jobs, or of all jobs. By default it shows the latest 10 executions; with\n" +
			"-f it follows new output until interrupted. JOB can be a quoted pattern, such as 'backup-*'. For the\n" +
			"exact output of one execution, use `orrery execution logs`.\n\n" +
			"--grep shows only the lines that match. It searches all attempts of the latest 1000 executions, on the\n" +
			"members that have their output. Warnings on stderr say what the answer lacks: executions or output that\n" +
			"are no longer kept, or a member that does not respond.",
		ValidArgsFunction: completeNames(jobNames),
		Example:           "  orrery logs -f\n  orrery logs -f 'backup-*'\n  orrery logs --failed --since 12h\n  orrery logs billing --since 7d --grep 'ERROR|timeout' --ids",
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		l.jobs = append(l.jobs, names...)
		if !cmd.Flags().Changed("tail") && l.follow {
			l.tail = defaultTail
		}
		if err := l.check(cmd); err != nil {
			return err
		}
		return l.run(cmd, c)
	})
	f := cmd.Flags()
	f.BoolVarP(&l.follow, "follow", "f", false, "follow new output until interrupted")
	f.StringArrayVar(&l.jobs, "job", nil, "show only this job, or jobs that match this pattern; repeatable")
	_ = f.MarkHidden("job") // the released spelling of JOB
	l.created.addFlags(f, "show only executions created")
	f.IntVar(&l.limit, "limit", 0, "number of executions, from the latest; the default is 10, or 1000 with --since, --until or --grep")
	f.StringVar(&l.text, "grep", "", "show only the lines that match this regular `expression`")
	f.BoolVarP(&l.ignoreCase, "ignore-case", "i", false, "with --grep: ignore case")
	f.BoolVar(&l.failed, "failed", false, "show only executions that failed or were lost; with -f, as soon as they do")
	f.IntVarP(&l.tail, "tail", "n", -1, "number of existing lines to show, from the end; -1 shows all, and -f changes the default to 10")
	f.BoolVarP(&l.times, "timestamps", "t", false, "show when each line was written")
	f.BoolVar(&l.ids, "ids", false, "show the ID of each line's execution after the job")
	scopeFlag(cmd, "show only the jobs of this scope")
	return cmd
}

// check rejects flags that are wrong or do not go together, and parses --grep.
func (l *logsFlags) check(cmd *cobra.Command) (err error) {
	for _, pattern := range l.jobs {
		if _, err := path.Match(pattern, ""); err != nil || pattern == "" {
			return usagef("job %q: expected a name, or a pattern such as 'backup-*'", pattern)
		}
	}
	switch given := cmd.Flags().Changed; {
	case given("limit") && (l.limit < 1 || l.limit > maxLimit):
		return usagef("--limit %d: expected 1 to %d", l.limit, maxLimit)
	case given("until") && l.follow:
		return usagef("--until and --follow: expected only one of them")
	case given("tail") && given("grep") && !l.follow:
		return usagef("--tail and --grep: expected only one of them, except with --follow")
	case given("grep"):
		if l.pattern, err = runs.ParsePattern(l.text, l.ignoreCase); err != nil {
			return usagef("--%v", err)
		}
	case l.ignoreCase:
		return usagef("--ignore-case: expected --grep too")
	}
	return l.created.check()
}

func (l *logsFlags) run(cmd *cobra.Command, c *client.Client) error {
	printer.AllowColours(cmd.OutOrStdout())
	out := newLineMerger(cmd.OutOrStdout())
	out.timed, out.only = l.times, l.pattern
	f := newFollower(cmd, c, l, out)
	f.stderr = cmd.ErrOrStderr()
	cmd.SetErr(&syncWriter{w: f.stderr})
	latest, err := l.latest(cmd.Context(), c)
	if err != nil {
		return err
	}
	if l.follow {
		running, err := l.running(cmd.Context(), c)
		if err != nil {
			return err
		}
		l.printOmissions(cmd.ErrOrStderr(), latest)
		return f.follow(latest.Executions, running)
	}
	defer l.printOmissions(cmd.ErrOrStderr(), latest) // last, where they are seen
	defer f.gaps.print(cmd.ErrOrStderr())
	if l.pattern != nil {
		return f.grep(latest.Executions)
	}
	for _, x := range latest.Executions {
		if err := f.showLatest(x); err != nil {
			return err
		}
	}
	return nil
}

// wantsAll reports whether the user asks about all executions of a period, rather than for the latest few.
func (l *logsFlags) wantsAll() bool {
	from, to := l.created.bounds(time.Now())
	return !from.IsZero() || !to.IsZero() || l.pattern != nil && !l.follow
}

// printOmissions says which executions and attempts the answer lacks. The list is one of [logsFlags.latest].
func (l *logsFlags) printOmissions(w io.Writer, list api.ExecutionList) {
	if !l.wantsAll() {
		return
	}
	all := list.Executions
	if l.pattern == nil && slices.ContainsFunc(all, func(x api.Execution) bool { return x.Attempt > 1 }) {
		fmt.Fprintln(w, "not shown: the earlier attempts of executions that were retried (--grep searches them)")
	}
	if list.More != 0 {
		fmt.Fprintf(w, "warning: read only the latest %s; raise --limit, or name a job or a shorter period\n", printer.Plural(countExecutions(all), "execution"))
	}
	if since := list.CompleteSince; !since.IsZero() && (list.More == 0 || len(all) == 0 || all[0].CreatedAt.Before(since)) {
		fmt.Fprintln(w, describeCut(since))
	}
}

// wants reports whether a job is selected.
func (l *logsFlags) wants(job string) bool {
	return len(l.jobs) == 0 || slices.ContainsFunc(l.jobs, func(pattern string) bool {
		matches, _ := path.Match(pattern, job)
		return matches
	})
}

// singleJob returns the selected job if it is a single one, and "" otherwise.
func (l *logsFlags) singleJob() string {
	if len(l.jobs) == 1 && !isPattern(l.jobs[0]) {
		return l.jobs[0]
	}
	return ""
}

// states returns the states to show, among those that can have output.
func (l *logsFlags) states() string {
	if l.failed {
		return "failed,lost"
	}
	return "running,backoff,cancelling,succeeded,failed,lost,cancelled"
}

// latest returns the executions to show at first, oldest first, with an entry for each part. More is not 0 if there
// may be older ones.
func (l *logsFlags) latest(ctx context.Context, c *client.Client) (list api.ExecutionList, err error) {
	jobs := []string{""} // all jobs
	if len(l.jobs) > 0 {
		if jobs, err = matchJobs(ctx, c, l.jobs); err != nil {
			return list, err
		}
	}
	most := cmp.Or(l.limit, defaultExecutions)
	if l.wantsAll() {
		most = cmp.Or(l.limit, maxExecutions)
	}
	q := client.ExecutionQuery{State: l.states(), Limit: most}
	q.From, q.To = l.created.bounds(time.Now())
	if len(jobs) > maxJobQueries {
		jobs, q.Limit = []string{""}, max(most, maxExecutions)
	}
	for _, q.Job = range jobs {
		some, err := c.ListExecutions(ctx, q)
		if err != nil {
			return list, err
		}
		if some.CompleteSince.After(list.CompleteSince) {
			list.CompleteSince = some.CompleteSince
		}
		wanted := slices.DeleteFunc(some.Executions, func(x api.Execution) bool { return q.Job == "" && !l.wants(x.JobName) })
		list.Executions, list.More = append(list.Executions, wanted...), max(list.More, some.More)
		keepLatest(&list, most)
	}
	return list, nil
}

// keepLatest sorts a list, oldest first, and drops all but the latest n executions.
func keepLatest(list *api.ExecutionList, n int) {
	all := list.Executions
	slices.SortStableFunc(all, func(x, y api.Execution) int { return cmp.Or(cmp.Compare(x.Group, y.Group), cmp.Compare(x.ID, y.ID)) })
	for i, x := range slices.Backward(all) {
		if i == len(all)-1 || all[i+1].Group != x.Group {
			n--
		}
		if n < 0 {
			list.Executions, list.More = all[i+1:], uint64(all[i+1].Group)
			return
		}
	}
}

// running returns the running executions, which are followed however old they are.
func (l *logsFlags) running(ctx context.Context, c *client.Client) ([]api.Execution, error) {
	if l.failed {
		return nil, nil
	}
	all, err := c.Executions(ctx, client.ExecutionQuery{Job: l.singleJob(), State: "running,cancelling", Limit: maxExecutions})
	return slices.DeleteFunc(all, func(x api.Execution) bool { return !l.wants(x.JobName) }), err
}

const (
	maxFollowed = 100    // concurrent outputs; each needs a connection
	maxWaiting  = 10_000 // outputs waiting for one of those to end
	maxFetches  = 8      // concurrent requests about executions
	maxKnown    = 20_000 // remembered executions
)

// follower shows the output of running and new executions.
type follower struct {
	cmd    *cobra.Command
	client *client.Client
	*logsFlags
	lines  *lineMerger
	stderr io.Writer // of cmd, without the lock, which hides that it is a terminal
	gaps   gaps      // not with --follow

	wg         sync.WaitGroup
	streams    chan struct{} // limits outputs to maxFollowed
	fetches    chan struct{}
	lastChange time.Time // time of the last change, by the cluster's clock
	newest     int64     // the latest execution before the first change; 0 after the first catch-up

	mu      sync.Mutex
	known   map[int64]*followed
	waiting int
	full    bool // the limit has been reported
}

// followed is an execution whose output is shown.
type followed struct {
	fetching bool // a request about it is in progress
	stale    bool // it has changed since that request
	closed   bool
	shown    map[string]int // the latest shown attempt of each part
}

func newFollower(cmd *cobra.Command, c *client.Client, l *logsFlags, out *lineMerger) *follower {
	return &follower{cmd: cmd, client: c, logsFlags: l, lines: out, streams: make(chan struct{}, maxFollowed), fetches: make(chan struct{}, maxFetches), known: map[int64]*followed{}}
}

// follow shows the end of the existing output, and then new output until interrupted.
func (f *follower) follow(latest, running []api.Execution) error {
	ctx, cancel := context.WithCancel(f.cmd.Context())
	f.cmd.SetContext(ctx)
	defer f.wg.Wait()
	defer cancel()
	f.lastChange = time.Now()
	for _, x := range slices.Concat(latest, running) {
		f.newest = max(f.newest, x.Group)
		switch {
		case !f.markShown(x):
		case !x.Closed():
			f.wg.Go(func() { f.followPart(x, x.Attempt, true) })
		default:
			if err := f.showLatest(x); err != nil {
				return err
			}
		}
	}
	err := f.client.Digests(ctx, f.singleJob(), f.changed)
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// markShown records that an execution is shown in its current state. It returns false if it was known already.
func (f *follower) markShown(x api.Execution) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	k := f.knownOf(x.Group)
	_, known := k.shown[x.ID]
	k.shown[x.ID] = max(k.shown[x.ID], x.Attempt)
	k.closed = len(x.Members) < 2 && x.Closed()
	return !known
}

func (f *follower) knownOf(group int64) *followed {
	if len(f.known) >= maxKnown { // lists do not go back that far
		for id, k := range f.known {
			if k.closed {
				delete(f.known, id)
			}
		}
	}
	if f.known[group] == nil {
		f.known[group] = &followed{shown: map[string]int{}}
	}
	return f.known[group]
}

// changed checks the executions that have changed.
func (f *follower) changed(d api.Digest) error {
	if d.More {
		if err := f.catchUp(); err != nil {
			return err
		}
	}
	if !d.At.IsZero() {
		f.lastChange = d.At
	}
	for _, x := range d.Executions {
		if slices.Contains(strings.Split(f.states(), ","), x.State) && f.wants(x.JobName) {
			if id, _, err := api.ParseExecutionID(x.Execution); err == nil {
				f.wg.Go(func() { f.refresh(int64(id)) })
			}
		}
	}
	return nil
}

// clockMargin allows for differences between clocks when listing changes since a time.
const clockMargin = 10 * time.Second

// catchUp checks executions whose changes may not have been reported.
func (f *follower) catchUp() error {
	for _, q := range []client.ExecutionQuery{
		{Job: f.singleJob(), State: f.states(), From: f.lastChange.Add(-clockMargin), Limit: maxExecutions, NoArchive: true},
		{Job: f.singleJob(), State: "running", Limit: maxExecutions},
	} {
		if f.failed && q.From.IsZero() {
			continue
		}
		all, err := f.client.Executions(f.cmd.Context(), q)
		if err != nil {
			return err
		}
		for _, x := range slices.Backward(all) {
			if f.wants(x.JobName) && !(x.Closed() && x.Group <= f.newest) {
				f.wg.Go(func() { f.refresh(x.Group) })
			}
		}
	}
	f.newest = 0
	return nil
}

// refresh fetches an execution and shows its new attempts.
func (f *follower) refresh(group int64) {
	f.mu.Lock()
	k := f.knownOf(group)
	if k.fetching || k.closed {
		k.stale = true
		f.mu.Unlock()
		return
	}
	k.fetching = true
	f.mu.Unlock()
	for again := true; again; {
		f.fetches <- struct{}{}
		parts, err := f.client.Parts(f.cmd.Context(), fmt.Sprint(group))
		<-f.fetches
		gone := orrery.CodeOf(err) == orrery.NotFound // no longer kept
		if err != nil && !gone {
			f.printError(err)
		}
		f.mu.Lock()
		for _, x := range parts {
			if before := k.shown[x.ID]; x.Attempt > before {
				k.shown[x.ID] = x.Attempt
				f.wg.Go(func() { f.followPart(x, before+1, false) })
			}
		}
		k.closed = gone || len(parts) > 0 && !slices.ContainsFunc(parts, func(x api.Execution) bool { return !x.Closed() })
		again, k.stale = k.stale && !k.closed, false
		k.fetching = again
		f.mu.Unlock()
	}
}

// followPart shows the output of a part, starting with an attempt, once the limit allows it.
func (f *follower) followPart(x api.Execution, from int, tail bool) {
	if !f.acquire() {
		return
	}
	defer f.release()
	for n := max(from, x.FirstAttempt()); n <= x.Attempt; n++ {
		if err := f.show(x, n, tail); err != nil {
			f.printError(fmt.Errorf("execution %s of %s: %w", x.ID, x.JobName, err))
		}
	}
}

// acquire waits until another output may be followed. It returns false if that will not happen.
func (f *follower) acquire() bool {
	select {
	case f.streams <- struct{}{}:
		return true
	default:
	}
	f.mu.Lock()
	full := f.full
	f.full = true
	tooMany := f.waiting >= maxWaiting
	if !tooMany {
		f.waiting++
	}
	f.mu.Unlock()
	if !full {
		f.printError(fmt.Errorf("following %d executions, the maximum: the others are shown as these end; name jobs to see their output sooner", maxFollowed))
	}
	if tooMany {
		return false
	}
	defer func() {
		f.mu.Lock()
		f.waiting--
		f.mu.Unlock()
	}()
	select {
	case f.streams <- struct{}{}:
		return true
	case <-f.cmd.Context().Done():
		return false
	}
}

func (f *follower) release() {
	<-f.streams
	f.mu.Lock()
	f.full = f.full && f.waiting > 0
	f.mu.Unlock()
}

// printError prints an error, unless the command was interrupted.
func (f *follower) printError(err error) {
	if f.cmd.Context().Err() == nil {
		fmt.Fprintln(f.cmd.ErrOrStderr(), "orrery:", err)
	}
}

// showLatest shows the latest attempt of a part, or its last lines.
func (f *follower) showLatest(x api.Execution) error {
	err := f.show(x, x.Attempt, true)
	switch orrery.CodeOf(err) {
	case orrery.NotFound, orrery.Unavailable: // one member losing output must not hide the others'
		if f.logsFlags.follow {
			f.printError(fmt.Errorf("execution %s of %s: %w", x.ID, x.JobName, err))
		} else {
			f.gaps.add(x, err.Error())
		}
		return nil
	}
	return err
}

// show shows the output of an attempt; with tail, only the last lines. With --follow it continues
// until the attempt ends.
func (f *follower) show(x api.Execution, attempt int, tail bool) (err error) {
	if attempt == 0 {
		return nil // cancelled before its first attempt
	}
	ctx, from := f.cmd.Context(), int64(0)
	if tail && f.tail >= 0 {
		if from, err = f.client.LastLines(ctx, x.JobName, x.ID, attempt, f.tail); err != nil {
			return err
		}
	}
	w := f.writerOf(x)
	if !f.logsFlags.follow {
		var incomplete bool
		if incomplete, err = f.client.Records(ctx, x.JobName, x.ID, attempt, from, w.write); incomplete {
			f.gaps.add(x, "only a part of it could be read")
		}
	} else if after, failed := f.client.Position(ctx, x.JobName, x.ID, attempt, from); failed != nil {
		err = failed
	} else {
		err = followAttempt(f.cmd, f.client, x.JobName, x.ID, attempt, after, w.write)
	}
	w.close()
	return err
}

// writerOf returns a writer for the lines of a part.
func (f *follower) writerOf(x api.Execution) *lineWriter {
	name := x.JobName
	if len(x.Members) > 1 {
		name += "@" + x.NodeName
	}
	w := f.lines.of(name)
	if f.ids {
		w.id = x.ID
	}
	return w
}

const (
	// maxLine is the maximum length of a line; longer ones are split.
	maxLine = 64 << 10

	// maxNameWidth is the maximum width that names are padded to.
	maxNameWidth = 24
)

// nameColours are legible on black and on white. Red is left for errors.
var nameColours = []int{36, 33, 32, 35, 34, 96, 92, 95, 94}

// lineMerger merges several outputs line by line, each line with the name of its output.
type lineMerger struct {
	to       io.Writer
	terminal bool // align the names
	coloured bool
	timed    bool
	only     *regexp.Regexp // of the lines that it splits; nil: all

	mu    sync.Mutex
	width int // of the longest name so far
}

func newLineMerger(to io.Writer) *lineMerger {
	terminal := printer.Width(to) > 0
	return &lineMerger{to: to, terminal: terminal, coloured: terminal && os.Getenv("NO_COLOR") == ""}
}

// lineWriter splits one output into lines.
type lineWriter struct {
	*lineMerger
	name    string
	id      string            // of the execution; "": not shown
	partial map[string][]byte // the incomplete line of each stream
	at      map[string]time.Time
}

func (l *lineMerger) of(name string) *lineWriter {
	return &lineWriter{lineMerger: l, name: name, partial: map[string][]byte{}, at: map[string]time.Time{}}
}

// write prints the lines that an event completes.
func (w *lineWriter) write(o api.OutputEvent) error {
	text := o.Bytes()
	for len(text) > 0 {
		if len(w.partial[o.Stream]) == 0 {
			w.at[o.Stream] = o.At
		}
		end := bytes.IndexByte(text, '\n')
		if end < 0 {
			w.partial[o.Stream] = append(w.partial[o.Stream], text...)
			if len(w.partial[o.Stream]) < maxLine {
				return nil
			}
			text = nil
		} else {
			w.partial[o.Stream] = append(w.partial[o.Stream], text[:end]...)
			text = text[end+1:]
		}
		w.flush(o.Stream)
	}
	return nil
}

// close prints incomplete lines.
func (w *lineWriter) close() {
	for stream, text := range w.partial {
		if len(text) > 0 {
			w.flush(stream)
		}
	}
}

func (w *lineWriter) flush(stream string) {
	text := w.partial[stream]
	w.partial[stream] = nil
	if w.only == nil || w.only.Match(bytes.TrimSuffix(text, []byte("\r"))) {
		w.line(w.name, w.id, w.at[stream], text)
	}
}

// line prints a complete line. It can be called concurrently.
func (l *lineMerger) line(name, id string, at time.Time, text []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var line bytes.Buffer
	if l.coloured {
		h := fnv.New32a()
		_, _ = io.WriteString(h, name)
		fmt.Fprintf(&line, "\x1b[%dm", nameColours[h.Sum32()%uint32(len(nameColours))])
	}
	name = strings.TrimSpace(name + " " + id) // the colour stays that of the job
	line.WriteString(name)
	if l.terminal {
		l.width = min(maxNameWidth, max(l.width, utf8.RuneCountInString(name)))
		line.WriteString(strings.Repeat(" ", max(0, l.width-utf8.RuneCountInString(name))))
		text = bytes.TrimRight(text, "\r")
		text = text[bytes.LastIndexByte(text, '\r')+1:] // the final state of a progress bar
	}
	line.WriteString(" |")
	if l.coloured {
		line.WriteString("\x1b[m")
	}
	if l.timed {
		line.WriteString(" " + at.UTC().Format("2006-01-02T15:04:05.000Z"))
	}
	line.WriteByte(' ')
	line.Write(text)
	if l.coloured && bytes.IndexByte(text, '\x1b') >= 0 {
		line.WriteString("\x1b[m") // colours that the job left on
	}
	line.WriteByte('\n')
	_, _ = l.to.Write(line.Bytes()) // the command ends when its output cannot be written
}

// syncWriter makes a writer safe for concurrent use.
type syncWriter struct {
	mu sync.Mutex
	w  io.Writer
}

func (o *syncWriter) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.w.Write(b)
}
