package importcmd

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition/crontab"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// This file decides what a second import does after edits. A line that has no job may be new, or an edited line of a job
// that now has none. A wrong guess would lose a job or run it twice, so the import asks. It also asks before it undoes an
// edit that was made to a job in the cluster.

// resemblance counts what a line without a job has in common with a job without a line. It is 0 unless the line may be an edit
// of that job's.
func (m *matcher) resemblance(l *line, s *storedJob) int {
	sameName := s.Name == l.job.Name || s.Name == longName(l)
	sameSchedule := s.Schedule == l.job.Schedule
	sameCommand := s.origin.Command == l.origin.Command
	sameProgram := sameCommand || crontab.HaveSameProgram(s.ExecutorConfig["command"], l.entry.Command)
	var mayBeEdit bool
	switch {
	case l.isNamed:
	case !s.recorded: // it may as well have been written by hand
		mayBeEdit = s.Executor == option.ExecutorShell && (len(l.job.Tags) == 0 || maps.Equal(s.Tags, l.job.Tags)) &&
			(sameName || (sameSchedule && sameProgram))
	case !s.isOfFiles: // the line may have moved. Whose crontab comes through stdin is only a guess
		mayBeEdit = sameCommand && (s.origin.User == l.origin.User || (sameSchedule && isPiped(l.origin)))
	case isPiped(l.origin) && !m.isRepeated: // a script may pipe in one crontab after another
		mayBeEdit = sameName || sameProgram
	default:
		mayBeEdit = sameName || sameProgram || sameSchedule
	}
	if !mayBeEdit {
		return 0
	}
	return countTrue(sameName, sameSchedule, sameCommand, sameProgram, s.origin.Source == l.origin.Source)
}

// maxQuestions limits the lines that a refusal lists.
const maxQuestions = 20

// settleDoubts applies the user's answers, and returns an error that asks for those that are missing.
func settleDoubts(lines []*line, o crontabOptions) error {
	var questions []string
	advice := "Repeat this command with --replace to let the lines replace these jobs"
	canAdd := false
	for _, l := range lines {
		switch {
		case !o.selects(l):
		case o.replace && l.guess != nil:
			l.claim(l.guess)
		case o.replace:
		case l.guess != nil && !o.add:
			canAdd = true
			questions = append(questions, fmt.Sprintf("%s has no job, and may be an edit of %s, which runs %q",
				l.where, l.guess.Name, l.guess.ExecutorConfig["command"]))
		case l.dropsCommand():
			questions = append(questions, fmt.Sprintf("%s would replace %s, and nothing would run its command %q any more",
				l.where, l.match.Name, l.match.ExecutorConfig["command"]))
		case l.conflicts() != "":
			questions = append(questions, fmt.Sprintf("%s has changed its %s, which conflicts with an edit of its "+
				"job %s in Orrery",
				l.where, l.conflicts(), l.match.Name))
		}
	}
	if questions == nil {
		return nil
	}
	if canAdd {
		advice += ", or with --add to create new jobs for the lines without a job. To decide for one line, write " +
			crontab.VarJob + "=NAME above it"
	}
	if more := len(questions) - maxQuestions; more > 0 {
		questions = append(questions[:maxQuestions], fmt.Sprintf("and %d more", more))
	}
	return check.Errorf(check.Conflict, "nothing is applied:\n  %s\n%s", strings.Join(questions, "\n  "), advice)
}

// selects reports whether --job names a line's job, or is not given.
func (o crontabOptions) selects(l *line) bool {
	isNamed := func(s *storedJob) bool { return s != nil && slices.Contains(o.only, s.Name) }
	return o.only == nil || slices.Contains(o.only, l.job.Name) || isNamed(l.match) || isNamed(l.guess)
}

// dropsCommand reports whether a line would end the work of a job that members run: either cron is to run another command in
// its place, or the line has nothing in common with the job but a name that may have been left behind in the crontab.
func (l *line) dropsCommand() bool {
	if l.match == nil || l.match.isWatched() || l.match.ExecutorConfig["command"] == l.entry.Command {
		return false
	}
	return l.job.Executor == option.ExecutorElsewhere || (l.isNamed && l.edited && l.match.Schedule != l.job.Schedule &&
		!crontab.HaveSameProgram(l.match.ExecutorConfig["command"], l.entry.Command))
}

// conflicts lists the keys that were changed both in a line and in its job. It is "" if there are none.
func (l *line) conflicts() string {
	if l.match == nil {
		return ""
	}
	return strings.Join(l.mergeWith(l.match.Job).Conflicts, ", ")
}

// mergeWithJobsOf decides what the job of each line keeps of the stored job that it replaces, and adds notes about that.
func (conv *conversion) mergeWithJobsOf(lines []*line, o crontabOptions) {
	byJob := map[string]*line{}
	for _, l := range lines {
		byJob[l.entry.Job] = l
		if l.match == nil || !o.selects(l) {
			continue
		}
		l.undoesEdits = o.replace && o.only != nil
		merger := l.mergeWith(l.match.Job)
		if !l.choosesZone && merger.Job.Timezone != l.job.Timezone {
			conv.note("%s: job %s keeps its time zone %s; --timezone would change that", l.where, l.match.Name, merger.Job.Timezone)
		}
		if merger.Kept != nil {
			conv.note("%s: job %s keeps its %s as edited in Orrery; to undo the edit, add --job %[2]s --replace",
				l.where, l.match.Name, strings.Join(merger.Kept, ", "))
		}
		if merger.Unknown != nil {
			conv.note("%s: replaces the %s of job %s, which may have been edited; `orrery job versions %[3]s` has the former version",
				l.where, strings.Join(merger.Unknown, ", "), l.match.Name)
		}
	}
	conv.replace = func(job, stored *api.Job) error {
		l := byJob[job.Name]
		if l == nil { // its line has lost the name to another one
			return nil
		}
		l.job = *job // it has its final name now
		*job = l.mergeWith(*stored).Job
		if l.entry.HasMailTo() && job.OwnerEmail == "" {
			*stored = withoutCronMail(*stored)
		}
		*job = keepMail(*job, *stored, l.choosesOwner)
		return nil
	}
}
