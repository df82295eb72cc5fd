package crontab

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/kballard/go-shellquote"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// Source describes the origin of a crontab.
type Source struct {
	Name string                   // name of a file in /etc/cron.d, a prefix for job names; "": none
	User string                   // owner of a crontab without user names; "": the agents' user
	Zone string                   // IANA time zone of the machine; "": unknown
	Home func(user string) string // home directory of a user, "" being the owner; returns "" if unknown
	Tags map[string]string        // tags of the members that should run the jobs; nil: any

	Origin api.Origin // of its jobs, without the user and the command; zero: none is recorded
	MailTo string     // who gets the output of lines without MAILTO; "": their user

	Prefix string // of new names, such as the machine's name and a dash
	Watch  bool   // the jobs stay with cron
}

// Jobs converts entries to jobs, and sets the Job of each entry. taken contains the names already in use; Jobs adds
// those that it assigns.
func Jobs(entries []Entry, from Source, taken map[string]bool) (jobs []api.Job, problems []Problem) {
	convert := from.job
	if from.Watch {
		convert = from.watchedJob
	}
	for i, name := range from.names(entries, taken) {
		e := &entries[i]
		j, notes := convert(name, e)
		if origin := from.Origin; origin != (api.Origin{}) {
			origin.User = cmp.Or(e.User, from.User)
			origin.Command = api.Fingerprint(e.Command)
			origin.Line = fingerprints(j)
			origin.SetIn(&j)
		}
		if e.Job != "" && e.Job != name {
			notes = append(notes, VarJob+"="+e.Job+" already names another line")
		}
		e.Job = ""
		if _, err := j.ToDomain(job.ClusterConfig{}); err != nil {
			problems = append(problems, Problem{Line: e.Line, Text: "is skipped: " + err.Error(), Lost: true})
			continue
		}
		taken[name] = true
		e.Job = name
		jobs = append(jobs, j)
		for _, text := range notes {
			problems = append(problems, Problem{Line: e.Line, Text: name + ": " + text})
		}
	}
	return jobs, problems
}

// job converts an entry to a job that behaves as under cron. notes are differences that the user should check.
func (s Source) job(name string, e *Entry) (job api.Job, notes []string) {
	config := map[string]string{"command": e.Command, "shell": "true"}
	job = api.Job{
		Name: name, Description: e.Comment, Schedule: e.Schedule, Timezone: s.Zone, Tags: s.Tags,
		Executor: option.ExecutorShell, ExecutorConfig: config,
	}
	user := cmp.Or(e.User, s.User)
	if s.Home != nil && !strings.HasPrefix(e.Command, "cd /") {
		config["cwd"] = s.Home(user)
	}
	notes = setVariables(&job, e.Env)
	if user != "" {
		config["su"] = user
	}
	if !e.HasMailTo() {
		job.OwnerEmail = cmp.Or(s.MailTo, mailboxOf(user))
	}
	if job.OwnerEmail != "" {
		job.Notify = &api.Notify{Output: true}
	}
	if e.Input != "" {
		config["payload"] = base64.StdEncoding.EncodeToString([]byte(e.Input))
		notes = append(notes, fmt.Sprintf(`its command ends at the first %%, as in cron, and is %q; what follows is its input. Write \%% for a percent sign`, e.Command))
	}
	if strings.Contains(e.Command, `\\`) {
		notes = append(notes, `its command has \\, which is kept; some crons pass it to the shell as one backslash`)
	}
	if daemonizes(e.Command) {
		config["keep_children"] = "true"
	}
	for option, value := range config {
		if value == "" {
			delete(config, option)
		}
	}
	return job, notes
}

// HasMailTo reports whether the variable MAILTO applies to a line, even if it is empty.
func (e Entry) HasMailTo() bool {
	return slices.ContainsFunc(e.Env, func(v Variable) bool { return v.Name == "MAILTO" })
}

// mailboxOf returns the address to which cron mails the output of a user's commands, or "" if the name is none.
func mailboxOf(user string) string {
	name, _, _ := strings.Cut(user, ":")
	if _, err := job.MailAddresses(name); err != nil {
		return ""
	}
	return name
}

// setVariables applies the variables of a crontab as cron does. notes are differences that the user should check.
func setVariables(j *api.Job, all []Variable) (notes []string) {
	config, env := j.ExecutorConfig, map[string]any{}
	for _, v := range all {
		switch v.Name {
		case "SHELL":
			if v.Value != "/bin/sh" {
				config["shell"] = v.Value
				env[v.Name] = v.Value // programs such as flock -c start the shell that it names
			}
		case "MAILTO":
			if _, err := job.MailAddresses(v.Value); err != nil {
				notes = append(notes, "gets no owner_email: MAILTO "+err.Error())
			} else {
				j.OwnerEmail = v.Value
			}
		case "CRON_TZ":
			j.Timezone = v.Value
		case "RANDOM_DELAY":
			notes = append(notes,
				"RANDOM_DELAY="+v.Value+" has no effect: use ~ as the minute to spread jobs over the hour")
		case "HOME":
			config["cwd"] = v.Value
			env[v.Name] = v.Value
		default:
			env[v.Name] = v.Value
			if warning := variableWarning(v, j); warning != "" {
				notes = append(notes, warning)
			}
		}
	}
	if len(env) > 0 {
		config["env"], _ = option.TextOf("env", env) // never fails for strings
	}
	return notes
}

// variableWarning returns a warning if a variable is misleading or behaves differently than under cron.
func variableWarning(v Variable, job *api.Job) string {
	switch {
	case v.Name == "TZ" && v.Value != job.Timezone:
		return "TZ=" + v.Value + " is only a variable of the command: timezone sets the zone of the schedule"
	case strings.Contains(v.Value, "${"+v.Name+"}") ||
		regexp.MustCompile(`\$`+regexp.QuoteMeta(v.Name)+`\b`).MatchString(v.Value):
		return "in the value of " + v.Name + ", $" + v.Name + " is replaced by the previous value; cron kept it as text"
	}
	return ""
}

// daemonizes reports whether a command deliberately leaves a process running.
func daemonizes(command string) bool {
	detaching := []string{"nohup", "setsid", "start-stop-daemon", "daemonize"}
	if slices.ContainsFunc(strings.Fields(command), func(word string) bool {
		return slices.Contains(detaching, word)
	}) {
		return true
	}
	simple := simpleCommands(command)
	rest := command
	for _, part := range simple[:len(simple)-1] {
		rest = rest[len(part):]
		if rest[0] == '&' && !strings.HasPrefix(rest, "&&") && part != "" {
			return true
		}
		rest = rest[1:]
	}
	return false
}

// guarded matches a command that starts with a condition, as in the crontabs of system packages.
var guarded = regexp.MustCompile(`^(?:\[|test|command -v|which)\s[^;|&]*(?:>&\d[^;|&]*)*&&`)

// BeginsWithTest reports whether a command starts with a test, so that it fails when there is nothing to do.
func BeginsWithTest(command string) bool { return guarded.MatchString(command) }

// names assigns each entry a name that is not in taken. Watched entries keep theirs. Other names are stable as long
// as earlier lines do not change.
func (s Source) names(entries []Entry, taken map[string]bool) []string {
	all, given := make([]string, len(entries)), map[string]bool{}
	free := func(name string) bool { return !taken[name] && !given[name] }
	for i, e := range entries {
		if e.Job != "" && free(e.Job) {
			all[i] = e.Job
			given[e.Job] = true
		}
	}
	for i, e := range entries {
		if all[i] != "" {
			continue
		}
		name := nameOf(e.Command)
		if s.Name != "" && !strings.Contains(name, Sanitize(s.Name)) {
			name = Sanitize(s.Name + "-" + name)
		}
		if name = s.Prefix + name; !free(name) {
			name = distinct(name, e, free)
		}
		all[i] = name
		given[name] = true
	}
	return all
}

// distinct extends a name by the command's argument or, failing that, a number.
func distinct(name string, e Entry, free func(string) bool) string {
	words := mainCommand(e.Command)
	for _, word := range words[min(1, len(words)):] {
		word = Sanitize(strings.TrimLeft(word[strings.LastIndexByte(word, '/')+1:], "-"))
		longer := name + "-" + word
		if word != "job" && !strings.Contains(name, word) && len(longer) <= maxNameLength && free(longer) {
			return longer
		}
	}
	for n := 2; ; n++ {
		if numbered := fmt.Sprintf("%s-%d", name, n); free(numbered) {
			return numbered
		}
	}
}

// nameOf derives the name of a job from its command: the main script or program and, for multi-purpose
// programs, the subcommand.
func nameOf(command string) string {
	words := mainCommand(command)
	if len(words) == 0 {
		return "job"
	}
	program, args := path.Base(words[0]), words[1:]
	parts := []string{program}
	switch {
	case slices.Contains(interpreters, strings.TrimRight(program, "0123456789.")):
		if script, rest := scriptOf(args); script != "" {
			parts = append([]string{script}, plainWords(rest, 1)...)
		}
	case strings.Contains(program, "."): // the name of a script is enough
	default:
		parts = append(parts, plainWords(args, 1)...)
	}
	return Sanitize(strings.Join(parts, "-"))
}

// interpreters run the script in their arguments.
var interpreters = []string{
	"sh", "bash", "dash", "zsh", "ksh", "python", "perl", "php", "ruby", "node", "java", "Rscript", "wget", "curl",
}

// wrapper is a program that runs another one.
type wrapper struct {
	valueFlags string // options that take the next word as their value
	args       int    // arguments before the other program
}

var wrappers = map[string]wrapper{
	"sudo":        {valueFlags: "-u -g"},
	"nice":        {valueFlags: "-n"},
	"ionice":      {valueFlags: "-c -n"},
	"env":         {valueFlags: "-u"},
	"chpst":       {valueFlags: "-u -n"},
	"timeout":     {valueFlags: "-k -s", args: 1},
	"flock":       {valueFlags: "-w -E", args: 1},
	"setlock":     {args: 1},
	"systemd-cat": {valueFlags: "-t -p"},
	"nohup":       {},
	"setsid":      {},
	"exec":        {},
	"time":        {},
	"chronic":     {},
	"command":     {},
	"then":        {},
	"do":          {},
	"!":           {},
	"{":           {},
	"(":           {},
}

// setupCommands lists commands that only set up for the main command of a line.
var setupCommands = []string{
	"cd", "test", "[", "[[", "export", "source", ".", "sleep", "set", "umask",
	"mkdir", "true", ":", "if", "ulimit", "eval", "date", "echo",
}

// mainCommand returns the words of the main command in a line.
func mainCommand(command string) []string {
	var first []string
	for _, simple := range simpleCommands(command) {
		words := unwrapped(simple)
		if len(words) == 0 {
			continue
		}
		if first == nil {
			first = words
		}
		if !slices.Contains(setupCommands, words[0]) {
			return words
		}
	}
	return first
}

// simpleCommands splits a line at operators outside of quotes.
func simpleCommands(line string) (all []string) {
	var quote byte
	begin := 0
	for i := 0; i < len(line); i++ {
		switch c := line[i]; {
		case c == '\\' && quote != '\'':
			i++
		case quote != 0:
			if c == quote {
				quote = 0
			}
		case c == '"' || c == '\'':
			quote = c
		case i > 0 && line[i-1] == '>', strings.HasPrefix(line[i:], "&>"): // 2>&1, >|file and &>file
		case strings.IndexByte(";|&", c) >= 0:
			all, begin = append(all, line[begin:i]), i+1
		}
	}
	return append(all, line[begin:])
}

// unwrapped returns the words of a command without redirections, variable assignments and wrappers.
func unwrapped(simple string) []string {
	words, err := shellquote.Split(strings.TrimLeft(strings.TrimSpace(simple), "({ "))
	if err != nil {
		words = strings.Fields(simple)
	}
	if i := slices.IndexFunc(words, redirects); i >= 0 {
		words = words[:i]
	}
	for len(words) > 0 {
		outer, wraps := wrappers[path.Base(words[0])]
		switch {
		case wraps:
			words = words[1:]
			for len(words) > 0 && strings.HasPrefix(words[0], "-") {
				if slices.Contains(strings.Fields(outer.valueFlags), words[0]) && len(words) > 1 {
					words = words[1:]
				}
				words = words[1:]
			}
			words = words[min(outer.args, len(words)):]
			if len(words) > 1 && words[0] == "-c" { // flock FILE -c COMMAND
				return unwrapped(words[1])
			}
		case strings.Contains(words[0], "=") && !strings.HasPrefix(words[0], "="):
			words = words[1:]
		default:
			return words
		}
	}
	return nil
}

// redirects reports whether a word is a redirection, such as 2>&1 or >>/var/log/x.
func redirects(word string) bool {
	word = strings.TrimLeft(word, "012&")
	return strings.HasPrefix(word, ">") || strings.HasPrefix(word, "<")
}

// scriptOf returns the script that an interpreter runs, and its arguments. For an inline command it returns
// the name derived from that command; for a URL, its host.
func scriptOf(args []string) (script string, rest []string) {
	if i := slices.IndexFunc(args, isURL); i >= 0 {
		return "call-" + strings.SplitN(args[i], "/", 4)[2], nil
	}
	for i, arg := range args {
		switch {
		case arg == "-c" && i+1 < len(args), arg == "-lc" && i+1 < len(args):
			return nameOf(args[i+1]), nil
		case (arg == "-m" || arg == "-jar") && i+1 < len(args):
			return path.Base(args[i+1]), args[i+2:]
		case !strings.HasPrefix(arg, "-"):
			return path.Base(arg), args[i+1:]
		}
	}
	return "", nil
}

func isURL(word string) bool {
	return strings.HasPrefix(word, "http://") || strings.HasPrefix(word, "https://")
}

// plainWords returns the first n arguments if they are plain words, such as a subcommand.
func plainWords(args []string, n int) (plain []string) {
	for _, arg := range args {
		if len(plain) == n || arg == "" || strings.HasPrefix(arg, "-") || strings.ContainsAny(arg, "/$=*%{}@\"'<>`") {
			break
		}
		plain = append(plain, arg)
	}
	return plain
}

// maxNameLength is the maximum length of a name, so that it fits into a table.
const maxNameLength = 48

// scriptExtension matches the file extension of a script.
var scriptExtension = regexp.MustCompile(`\.(?:sh|py|pl|php|rb|js|jar|bash|cron)(-|$)`)

// Sanitize reduces a text to a valid job name.
func Sanitize(text string) string {
	text = scriptExtension.ReplaceAllString(text, "$1")
	text = strings.Map(func(c rune) rune {
		if ('a' <= c && c <= 'z') || ('A' <= c && c <= 'Z') || ('0' <= c && c <= '9') || c == '_' || c == '.' {
			return c
		}
		return '-'
	}, text)
	words := strings.FieldsFunc(text, func(c rune) bool { return c == '-' })
	text = strings.Trim(strings.Join(words, "-"), ".-_")
	if len(text) > maxNameLength {
		text = strings.TrimRight(text[:maxNameLength], ".-_")
	}
	if text == "" {
		return "job"
	}
	return text
}
