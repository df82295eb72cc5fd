package crontab

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// A watched crontab has orrery as its SHELL, and these variables. Its lines with commands are unchanged, so cron
// reads them as before, including their quotes and percent signs.
const (
	VarPing  = "ORRERY_PING"  // URL up to the job's name
	VarJob   = "ORRERY_JOB"   // job of the next line; empty: none
	VarShell = "ORRERY_SHELL" // former SHELL; unset: /bin/sh
)

// IsOrrery reports whether a SHELL is this program.
func IsOrrery(shell string) bool { return strings.HasPrefix(path.Base(shell), "orrery") }

// watches reports whether a variable only serves to watch the crontab.
func (v Variable) watches() bool {
	return v.Name == VarPing || v.Name == VarJob || v.Name == VarShell || (v.Name == "SHELL" && IsOrrery(v.Value))
}

func valueOf(env []Variable, name string) string {
	if i := slices.IndexFunc(env, func(v Variable) bool { return v.Name == name }); i >= 0 {
		return env[i].Value
	}
	return ""
}

// unwatched returns the environment that a command would have if the crontab were not watched.
func unwatched(env []Variable) []Variable {
	if !slices.ContainsFunc(env, Variable.watches) {
		return env
	}
	plain := slices.DeleteFunc(slices.Clone(env), Variable.watches)
	if former := valueOf(env, VarShell); former != "" && IsOrrery(valueOf(env, "SHELL")) {
		plain = append(plain, Variable{"SHELL", former})
	}
	return plain
}

// watchedJob converts an entry to a job that stays with cron. notes are differences that the user should check.
func (s Source) watchedJob(name string, e *Entry) (job api.Job, notes []string) {
	moved, _ := s.job(name, e)
	job = api.Job{
		Name:        name,
		Description: e.Comment,
		Schedule:    e.Schedule,
		Timezone:    moved.Timezone,
		OwnerEmail:  moved.OwnerEmail,
		Executor:    option.ExecutorElsewhere,
	}
	if !e.HasMailTo() {
		job.OwnerEmail = s.MailTo // the user still gets cron's own mail
	}
	if job.OwnerEmail != "" { // or each success would be mailed
		job.Notify = &api.Notify{When: api.Words{"failure", "recovery", "missed", "late"}}
	}
	if e.Schedule == "@reboot" {
		job.Schedule = "@manually"
		notes = append(notes, "runs at boot: its runs are recorded, but none is expected")
	}
	if job.Timezone != s.Zone {
		notes = append(notes,
			"is expected in the time zone of CRON_TZ, which Debian's cron ignores: check its timezone")
	}
	if BeginsWithTest(e.Command) {
		notes = append(notes,
			"counts as failed if its test is false: write `if test …; then …; fi` instead of `test … && …`")
	}
	return job, notes
}

// Watch returns a crontab in which program runs the commands and reports them to the URL ping. entries are those of
// text, after [Jobs] has named them. Lines from an earlier Watch are replaced; all others keep their bytes.
func Watch(text string, entries []Entry, program, ping string) string {
	var out strings.Builder
	current := map[string]string{VarShell: "/bin/sh"}
	set := func(name, value string) {
		if current[name] != value {
			current[name] = value
			out.WriteString(name + "=" + cmp.Or(value, `""`) + "\n") // cron rejects NAME= alone
		}
	}
	n := 0
	for line := range strings.Lines(text) {
		n++
		v, isVariable := variable(strings.TrimSpace(line))
		switch {
		case isVariable && v.watches():
			continue
		case len(entries) > 0 && entries[0].Line == n:
			set("SHELL", program)
			set(VarShell, cmp.Or(valueOf(entries[0].Env, "SHELL"), "/bin/sh"))
			set(VarPing, ping)
			set(VarJob, entries[0].Job)
			entries = entries[1:]
		default:
			set(VarJob, "") // or a line that is added later would report as the job above it
			if isVariable && v.Name == "SHELL" {
				current[v.Name] = v.Value
			}
		}
		out.WriteString(strings.TrimSuffix(line, "\n") + "\n")
	}
	set(VarJob, "")
	return out.String()
}
