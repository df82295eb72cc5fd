package importcmd

import (
	"cmp"
	"io"
	"maps"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition/crontab"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/definitions"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/filearg"
)

// crontabFields lists the fields of a job that a line of a crontab can express. See [conversion.ownedFields].
var crontabFields = strings.Fields(`schedule executor executor_config.command executor_config.shell
	executor_config.env executor_config.payload executor_config.cwd executor_config.su`)

// crontabOptions has the flags of import crontab.
type crontabOptions struct {
	userColumn string // whether there is a user column: yes, no, or "" to detect it
	zone       string
	tags       map[string]string
	prefix     string
	only       []string // names of the jobs to import; nil: all
	watch      string   // the folder for the crontabs that --watch writes; "" without --watch
	ping       string   // the URL to which those crontabs report their runs
}

func crontabCommand() *cobra.Command {
	var o crontabOptions
	cmd := withImport(&cobra.Command{
		Use:   "crontab FILE…",
		Short: "Convert crontabs to jobs",
		Long: "Convert each line of a crontab to a job definition. Definitions go to stdout; anything that needs a\n" +
			"decision goes to stderr. FILE can be a folder such as /etc/cron.d, or - for stdin.\n\n" +
			"With --watch, cron keeps running the commands, and the cluster reports late, missed and failed executions.\n" +
			"To move such a job later, import it again without --watch: it keeps its name and history.",
		Example: "  crontab -l | orrery job import crontab - --keys orrery > jobs.yml\n" +
			"  orrery job import crontab /etc/crontab /etc/cron.d --tag role=db --apply\n" +
			"  orrery job import crontab /etc/crontab --watch new/ --ping https://orrery.example.com/ping/KEY",
		Args: command.CheckArgs(cobra.MinimumNArgs(1)),
	}, func(cmd *cobra.Command, paths []string) (*conversion, error) {
		if err := o.checkWatch(); err != nil {
			return nil, err
		}
		return readCrontabs(cmd.InOrStdin(), paths, o)
	})
	f := cmd.Flags()
	f.StringVar(&o.userColumn, "user-column", "", "whether lines have a user column: yes or no (default: detected)")
	f.StringVar(&o.zone, "timezone", "", "time zone of the crontab (default: this machine's)")
	addTagFlag(cmd, &o.tags)
	f.StringVar(
		&o.prefix, "prefix", "", "start of new job names, such as db1-, to tell the jobs of several machines apart",
	)
	f.StringSliceVar(&o.only, "job", nil, "import only the job of this name; repeatable")
	command.CompleteFlag(cmd, "job") // offer nothing: the cluster does not have these jobs yet
	f.StringVar(
		&o.watch, "watch", "", "leave the jobs with cron, and write crontabs that report their executions into this `folder`",
	)
	f.StringVar(&o.ping, "ping", "", "with --watch: `URL` that the crontabs report to, ending in /ping/KEY")
	return cmd
}

func readCrontabs(stdin io.Reader, paths []string, o crontabOptions) (*conversion, error) {
	if o.userColumn != "" && o.userColumn != "yes" && o.userColumn != "no" {
		return nil, exit.Usagef("--user-column %q: expected yes or no", o.userColumn)
	}
	found, taken := &conversion{apply: applyAll, ownedFields: crontabFields}, map[string]bool{}
	if o.zone == "" {
		o.zone = MachineZone()
		if o.zone != "" {
			found.note("assuming %s, this machine's time zone; override with --timezone", o.zone)
		}
	}
	for _, path := range paths {
		files, err := crontabsOf(path, found)
		if err != nil {
			return nil, err
		}
		for _, file := range files {
			text, err := filearg.ReadText(stdin, file, definitions.MaxFileSize)
			if err != nil && file == path {
				return nil, err
			}
			if err != nil {
				found.skipFile(err)
				continue
			}
			if entries := found.addCrontab(file, string(text), o, taken); o.watch != "" && len(entries) > 0 {
				found.watched = append(found.watched, watchedCrontab{file, string(text), entries})
			}
		}
	}
	if o.watch != "" {
		return found, found.writeWatched(o)
	}
	for _, name := range o.only {
		if !taken[name] {
			return nil, orrery.Errorf(orrery.NotFound, "--job %s: no such job: expected one of %s",
				name, joinFirst(slices.Sorted(maps.Keys(taken))))
		}
	}
	found.jobs = slices.DeleteFunc(found.jobs, func(j api.Job) bool {
		return o.only != nil && !slices.Contains(o.only, j.Name)
	})
	found.noteRequirements(o)
	return found, nil
}

// noteRequirements adds notes on what the user must set up or change, so that the jobs work as they did under cron.
func (conv *conversion) noteRequirements(o crontabOptions) {
	var users, mailed, tested []string
	for _, job := range conv.jobs {
		if crontab.BeginsWithTest(job.ExecutorConfig["command"]) {
			tested = append(tested, job.Name)
		}
		users = append(users, job.ExecutorConfig["su"])
		addresses, _ := orrery.MailAddresses(job.OwnerEmail) // the job is valid
		mailed = append(mailed, addresses...)
	}
	if users = distinct(users); len(users) > 0 {
		conv.note("jobs still run as %s: this needs agents that run as root or have the capabilities listed in orrery.service", joinFirst(users))
	}
	if mailed = distinct(mailed); len(mailed) > 0 {
		conv.note("cron mailed the output to %s: set mail-host on the servers to do the same", joinFirst(mailed))
	}
	if len(tested) > 0 {
		conv.note("a false test fails the job, whereas cron ignored it: write `if test …; then …; fi` instead of `test … && …` in %s", joinFirst(tested))
	}
	if len(conv.jobs) > 0 && o.tags == nil {
		conv.note("each job may run on any member: use --tag to keep jobs on the machines that have their files")
	}
}

// addCrontab converts the text of one crontab, and adds its jobs and notes. taken holds the job names in use, and gains
// the new ones. The result is the crontab's entries, each with the name of its job.
func (conv *conversion) addCrontab(file, text string, o crontabOptions, taken map[string]bool) []crontab.Entry {
	from := crontab.Source{Zone: o.zone, Home: homeOf, Tags: o.tags, Prefix: o.prefix, Watch: o.watch != ""}
	if filepath.Base(filepath.Dir(file)) == "cron.d" {
		from.Name = filepath.Base(file)
	}
	system := o.userColumn == "yes"
	if o.userColumn == "" {
		system = conv.hasUserColumn(file, text)
	}
	if !system {
		from.User = ownerOf(file)
	}
	entries, problems := crontab.Parse(text, system)
	jobs, more := crontab.Jobs(entries, from, taken)
	conv.jobs = append(conv.jobs, jobs...)
	problems = append(problems, more...)
	slices.SortStableFunc(problems, func(a, b crontab.Problem) int { return cmp.Compare(a.Line, b.Line) })
	for _, p := range problems {
		conv.note("%s:%d: %s", filearg.Name(file), p.Line, p.Text)
		if p.Lost {
			conv.skipped++
		}
	}
	return entries
}

// crontabsOf returns the file, or the files in a folder that cron would read. Like cron, it ignores
// names with a dot or a tilde, which are backups and leftovers of packages.
func crontabsOf(path string, found *conversion) (files []string, err error) {
	if info, err := os.Stat(path); path == "-" || (err == nil && !info.IsDir()) {
		return []string{path}, nil
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		file := filepath.Join(path, entry.Name())
		info, err := os.Stat(file) // follows links
		switch {
		case strings.HasPrefix(entry.Name(), ".") || (err == nil && info.IsDir()):
		case err != nil:
			return nil, err
		case strings.ContainsAny(entry.Name(), ".~#"):
			found.note("%s: skipped, because cron ignores names with a dot or a tilde", file)
		default:
			files = append(files, file)
		}
	}
	return files, nil
}

// hasUserColumn reports whether a crontab has a user column, judging by its path or else by its lines, and adds a note
// if it had to guess. Standard input usually comes from crontab -l, which has no such column.
func (conv *conversion) hasUserColumn(file, text string) bool {
	if file == "/etc/crontab" || filepath.Base(filepath.Dir(file)) == "cron.d" {
		return true
	}
	column := crontab.UserColumn(text, isUser, isProgram)
	switch {
	case column == crontab.ColumnPresent, column == crontab.ColumnAbsent:
		return column == crontab.ColumnPresent
	case column == crontab.ColumnLikely && file != "-":
		conv.note("%s: the word after each schedule is read as a user: --user-column no makes it part of the command",
			filearg.Name(file))
		return true
	}
	conv.note("%s: the word after each schedule is read as part of the command: --user-column yes makes it the user",
		filearg.Name(file))
	return false
}

func isUser(word string) bool {
	_, err := user.Lookup(word)
	return err == nil
}

func isProgram(word string) bool {
	_, err := exec.LookPath(word)
	return err == nil || slices.Contains(shellBuiltins, word)
}

// shellBuiltins can start a command but are not programs.
var shellBuiltins = strings.Fields("[ . : cd command eval exec export if for set source test ulimit umask while")

// ownerOf returns the user of a crontab without a user column: the file's name in cron's own
// folder, and the current user elsewhere. It returns "" if the user is unknown; such jobs run as
// the agent's user.
func ownerOf(file string) string {
	dir := filepath.Dir(file)
	if slices.Contains([]string{"crontabs", "tabs"}, filepath.Base(dir)) || strings.HasSuffix(dir, "/spool/cron") {
		return filepath.Base(file)
	}
	if u, err := user.Current(); err == nil {
		return u.Username
	}
	return ""
}

// homeOf returns the home folder of a user, where cron starts commands. "" is the current user.
func homeOf(name string) string {
	if name == "" {
		home, _ := os.UserHomeDir()
		return home
	}
	u, err := user.Lookup(name)
	if err != nil {
		return ""
	}
	return u.HomeDir
}

// MachineZone returns the name of this machine's time zone, such as Europe/Berlin, or "" if it is unknown.
func MachineZone() string {
	if zone := strings.TrimPrefix(os.Getenv("TZ"), ":"); zone != "" {
		return zone
	}
	target, err := filepath.EvalSymlinks("/etc/localtime")
	if _, zone, ok := strings.Cut(target, "/zoneinfo/"); err == nil && ok {
		return strings.TrimPrefix(strings.TrimPrefix(zone, "posix/"), "right/")
	}
	text, _ := os.ReadFile("/etc/timezone")
	return strings.TrimSpace(string(text))
}

// CrontabJobs converts crontabs as `job import crontab` does without flags, and also returns how many lines or files
// could not be converted. A path is a file, a folder, or "-" for stdin. An empty zone means this machine's time zone.
func CrontabJobs(stdin io.Reader, paths []string, zone string) (jobs []api.Job, skipped int, err error) {
	found, err := readCrontabs(stdin, paths, crontabOptions{zone: zone})
	if err != nil {
		return nil, 0, err
	}
	return found.jobs, found.skipped, nil
}
