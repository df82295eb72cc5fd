package importcmd

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition/crontab"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// This file finds the job that the cluster already has for each line of some crontabs. A name cannot decide that: every
// machine has a backup. So a line belongs to the job that remembers its machine, its user and its command.

// line is a line of a crontab that can be converted.
type line struct {
	where        string // its file and number
	entry        *crontab.Entry
	job          api.Job // under the name that it gets in an empty cluster
	origin       api.Origin
	isNamed      bool // by the variable ORRERY_JOB
	choosesZone  bool // a CRON_TZ or a flag names its time zone
	choosesOwner bool // a MAILTO or a flag says who gets its mail, if anybody

	match  *storedJob // nil: it has no job yet
	edited bool       // match was imported from another command
	guess  *storedJob // without a match: the job that it may be an edit of, or nil

	undoesEdits bool // of match
}

func isPiped(o api.Origin) bool { return strings.HasPrefix(o.Source, stdinSource) }

// mergeWith compares a line with a job that it may replace.
func (l *line) mergeWith(stored api.Job) crontab.Merger {
	p := crontab.Precedence{UndoesEdits: l.undoesEdits}
	if len(l.job.Tags) == 0 {
		p.Unsaid = append(p.Unsaid, "tags")
	}
	if !l.choosesZone {
		p.Unsaid = append(p.Unsaid, "timezone")
	}
	if !l.choosesOwner {
		p.Unsaid = append(p.Unsaid, "owner_email")
	}
	return crontab.Merge(l.job, stored, p)
}

func (l *line) claim(s *storedJob) {
	l.match = s
	l.edited = !s.isWatched() && s.origin.Command != l.origin.Command
	s.claimed = true
}

// storedJob is a job of the cluster.
type storedJob struct {
	api.Job
	origin    api.Origin // if it is not recorded, only the user and the command that the job has now
	recorded  bool
	claimed   bool // by a line
	guessed   bool // for a line
	isOfFiles bool // it came from one of the files that are imported now, or from one that is gone from their folder
}

func (s *storedJob) isWatched() bool { return s.Executor == option.ExecutorElsewhere }

// mayShareMachine reports whether a job may have come from the machine of a line. Of a job that a former release has
// imported, only the tags say that.
func (s *storedJob) mayShareMachine(l *line) bool {
	sameTags := maps.Equal(s.Tags, l.job.Tags)
	if s.recorded {
		return l.origin.MayShareMachine(s.origin, sameTags)
	}
	return sameTags || len(s.Tags) == 0 || len(l.job.Tags) == 0
}

func (s *storedJob) isFromFileOf(l *line) bool {
	return s.recorded && s.origin.Source == l.origin.Source && s.origin.User == l.origin.User && s.mayShareMachine(l)
}

// sources are the files and folders that an import reads.
type sources struct {
	files, folders []api.Origin
	tags           map[string]string // that the import was given
}

func (read sources) include(s *storedJob) bool {
	has := func(all []api.Origin, source string) bool {
		return slices.ContainsFunc(all, func(o api.Origin) bool {
			return o.Source == source && o.MayShareMachine(s.origin, maps.Equal(read.tags, s.Tags))
		})
	}
	return has(read.files, s.origin.Source) || has(read.folders, filepath.Dir(s.origin.Source))
}

// matcher has the jobs of a cluster.
type matcher struct {
	all       []*storedJob
	byName    map[string]*storedJob
	byCommand map[[2]string][]*storedJob // by user and fingerprint

	isRepeated bool // some line has a job with its command, so the lines that were imported have stayed in the crontabs
}

// newMatcher prepares to match the lines of some files.
func newMatcher(jobs []api.Job, read sources) *matcher {
	m := &matcher{byName: map[string]*storedJob{}, byCommand: map[[2]string][]*storedJob{}}
	for _, job := range jobs {
		s := &storedJob{Job: job, origin: api.OriginOf(job.Metadata)}
		s.recorded = s.origin != api.Origin{}
		s.isOfFiles = s.recorded && read.include(s)
		if !s.recorded && job.Executor == option.ExecutorShell {
			s.origin = api.Origin{User: job.ExecutorConfig["su"], Command: api.Fingerprint(job.ExecutorConfig["command"])}
		}
		m.all = append(m.all, s)
		m.byName[job.Name] = s
		key := [2]string{s.origin.User, s.origin.Command}
		m.byCommand[key] = append(m.byCommand[key], s)
	}
	return m
}

// withCommandOf returns the jobs of any machine that have the user and the command of a line.
func (m *matcher) withCommandOf(l *line) []*storedJob {
	return m.byCommand[[2]string{l.origin.User, l.origin.Command}]
}

// withNameOf returns the jobs with a name that a line may have got.
func (m *matcher) withNameOf(l *line) []*storedJob {
	return slices.DeleteFunc([]*storedJob{m.byName[l.job.Name], m.byName[longName(l)]}, func(s *storedJob) bool { return s == nil })
}

// match gives each line its job, if it has one, or else a guess. The surest evidence comes first, so that a weaker one cannot
// take the job of another line.
func (m *matcher) match(lines []*line) {
	claim := func(among func(*line) []*storedJob, rank func(*line, *storedJob) int) {
		for _, p := range rankPairs(lines, among, rank) {
			if p.line.match == nil && !p.job.claimed {
				p.line.claim(p.job)
			}
		}
	}
	claim(m.withNameOf, func(l *line, s *storedJob) int { return countTrue(l.isNamed && s.Name == l.job.Name) })
	claim(m.withCommandOf, evidence)
	claim(m.withNameOf, func(l *line, s *storedJob) int { // a watched job that was written by hand, or is a check of Healthchecks
		return countTrue(s.isWatched() && s.origin.Command == "" && !api.Displaces(l.job, s.Job))
	})
	// Whoever removes lines from cron once they are imported may well write a new one with the name of one that is gone.
	m.isRepeated = slices.ContainsFunc(lines, func(l *line) bool { return l.match != nil })
	claim(m.withNameOf, func(l *line, s *storedJob) int { return countTrue(m.isRepeated && isFormerVersion(l, s)) })

	for _, p := range rankPairs(lines, func(*line) []*storedJob { return m.all }, m.resemblance) {
		if p.line.guess == nil && !p.job.guessed {
			p.line.guess = p.job
			p.job.guessed = true
		}
	}
}

// pair is a line, and a job that may be its own.
type pair struct {
	line *line
	job  *storedJob
	rank int
}

// rankPairs pairs the lines that have no job with the jobs of their machine that have no line, highest rank first. It leaves
// out the pairs of rank 0.
func rankPairs(lines []*line, among func(*line) []*storedJob, rank func(*line, *storedJob) int) (all []pair) {
	for _, l := range lines {
		if l.match != nil {
			continue
		}
		for _, s := range among(l) {
			if s.claimed || !s.mayShareMachine(l) {
				continue
			}
			if n := rank(l, s); n > 0 {
				all = append(all, pair{l, s, n})
			}
		}
	}
	slices.SortStableFunc(all, func(a, b pair) int { return b.rank - a.rank })
	return all
}

func countTrue(all ...bool) (n int) {
	for _, is := range all {
		if is {
			n++
		}
	}
	return n
}

// evidence ranks the jobs that have the user and the command of a line: a crontab may have a command twice, and a person may
// have copied a job. It is 0 for a job that is not surely the line's.
func evidence(l *line, s *storedJob) (rank int) {
	merger := l.mergeWith(s.Job)
	sameName := s.Name == l.job.Name
	sameSchedule := s.Schedule == l.job.Schedule || slices.Contains(merger.Kept, "schedule")
	sameLine := sameSchedule && !slices.Contains(merger.Changed, "env") && !slices.Contains(merger.Changed, "payload")
	if !sameLine && !s.isFromFileOf(l) && (s.recorded || !sameName) {
		return 0
	}
	for _, agrees := range []bool{true, sameLine, sameSchedule, maps.Equal(s.Tags, l.job.Tags), sameName, merger.Kept == nil} {
		rank = 2*rank + countTrue(agrees) // each outweighs all that follow
	}
	return rank
}

// isFormerVersion reports whether a job with the name of a line differs from it in little but the command.
func isFormerVersion(l *line, s *storedJob) bool {
	if s.Schedule != l.job.Schedule {
		return false
	}
	if s.recorded {
		return s.isFromFileOf(l)
	}
	return s.origin.User == l.origin.User && maps.Equal(s.Tags, l.job.Tags)
}

// leftOverNote names the enabled jobs that came from the imported files, and that no line has claimed. It is "" if there are
// none. It leaves out the copies of claimed jobs, and the jobs of another crontab that has also come through stdin.
func (m *matcher) leftOverNote() string {
	claimed := map[api.Origin]bool{}
	for _, s := range m.all {
		claimed[s.origin] = claimed[s.origin] || s.claimed
	}
	var names []string
	for _, s := range m.all {
		if s.isOfFiles && !claimed[s.origin] && !s.Disabled && !s.isWatched() && (m.isRepeated || !isPiped(s.origin)) {
			names = append(names, s.Name)
		}
	}
	if names == nil {
		return ""
	}
	return "these jobs no longer have a line in their crontab, but are still scheduled: " + joinFirst(names)
}

// checkNew returns an error if a line without a job must not get one, because it may be a line that already has one.
func (m *matcher) checkNew(l *line) error {
	if l.match != nil {
		return nil
	}
	for _, s := range m.withCommandOf(l) {
		switch {
		case s.claimed || s.mayShareMachine(l) || s.Schedule != l.job.Schedule || s.isWatched() || l.job.Executor == option.ExecutorElsewhere:
		case maps.Equal(s.Tags, l.job.Tags):
			return check.Errorf(check.Conflict, "%s: job %s was imported from an identical line in %s, "+
				"and has the same tags, so both "+
				"could run on one member: give each machine its own --tag. If this is that machine, add --machine %s",
				l.where, s.Name, s.origin, s.origin.Machine)
		case s.recorded && s.Name == l.job.Name && s.origin.Machine == l.origin.Machine:
			return check.Errorf(check.Conflict, "%s: job %s was imported from an identical line in %s. "+
				"If this is the crontab of another "+
				"machine, name it with --machine. To move the job, edit its tags", l.where, s.Name, s.origin)
		}
	}
	return nil
}

// checkName returns an error if a line has got the name of another line's job, as by being inserted below its variable.
func checkName(l *line, all []*line) error {
	if !l.isNamed || l.match == nil || l.match.origin.Command == l.origin.Command {
		return nil
	}
	for _, other := range all {
		if other.match == nil && other.origin.Command == l.match.origin.Command {
			return check.Errorf(check.Conflict, "%s has %s=%s above it, but that job has the command of %s: "+
				"move the variable above that line",
				l.where, crontab.VarJob, l.match.Name, other.where)
		}
	}
	return nil
}

// longName returns the name of a line's job with that of its machine before it.
func longName(l *line) string {
	machine := l.origin.Machine
	if machine == "" {
		machine = strings.Join(slices.Sorted(maps.Values(l.job.Tags)), "-")
	}
	if machine == "" || strings.HasPrefix(l.job.Name, machine+"-") {
		return l.job.Name
	}
	return crontab.Sanitize(machine + "-" + l.job.Name)
}

// nameLines sets the name of each line's job in its entry: that of the job which the line already has, or else one that no
// job has. It adds notes about what the user may not expect.
func (conv *conversion) nameLines(lines []*line, m *matcher, o crontabOptions) error {
	m.match(lines)
	for _, l := range lines {
		if err := cmp.Or(m.checkNew(l), checkName(l, lines)); err != nil {
			return fmt.Errorf("nothing is applied: %w", err)
		}
	}
	if err := settleDoubts(lines, o); err != nil {
		return err
	}
	isWanted := map[string]bool{}
	for _, l := range lines {
		isWanted[l.job.Name] = true
	}
	for _, l := range lines {
		note := conv.note
		if !o.selects(l) {
			note = func(string, ...any) {}
		}
		l.entry.Job = l.job.Name
		if l.match != nil {
			l.entry.Job = l.match.Name
			if l.edited {
				note("%s: replaces the command of job %s, which was %q", l.where, l.match.Name, l.match.ExecutorConfig["command"])
			}
			continue
		}
		if other := m.byName[l.job.Name]; other != nil {
			l.entry.Job = longName(l)
			for n := 2; m.byName[l.entry.Job] != nil || isWanted[l.entry.Job]; n++ {
				l.entry.Job = fmt.Sprintf("%s-%d", longName(l), n)
			}
			isWanted[l.entry.Job] = true
			note("%s: the new job is named %s, because the name %s is taken by %s",
				l.where, l.entry.Job, other.Name, other.describe())
		}
	}
	if text := m.leftOverNote(); text != "" && o.only == nil {
		conv.note("%s", text)
	}
	return nil
}

// describe says in a few words where a job comes from.
func (s *storedJob) describe() string {
	if s.recorded {
		return "a job from " + s.origin.String()
	}
	return "another job"
}
