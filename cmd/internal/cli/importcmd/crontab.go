package importcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition/crontab"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/definitions"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/filearg"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
)

// crontabFields lists the fields of a job that a line of a crontab can express. See [conversion.ownedFields].
var crontabFields = strings.Fields(`schedule executor executor_config.command executor_config.shell
	executor_config.env executor_config.payload executor_config.cwd executor_config.su`)

// crontabOptions has the flags of import crontab.
type crontabOptions struct {
	userColumn    string // whether there is a user column: yes, no, or "" to detect it
	zone          string
	isZoneAssumed bool // no flag has named it
	tags          map[string]string
	prefix        string
	machine       string   // that has the crontabs; "": this one, unless they are copies
	mailTo        string   // for lines without MAILTO; "": their user
	replace       bool     // in doubt, lines replace jobs
	add           bool     // in doubt, lines become new jobs
	only          []string // names of the jobs to import; nil: all
	watch         string   // the folder for the crontabs that --watch writes; "" without --watch
	ping          string   // the URL to which those crontabs report their runs
}

// checkNext follows an import with --apply.
const checkNext = "cron and Orrery now both run these lines: repeat this command with --check in place of --apply, " +
	"and then remove them from cron"

func crontabCommand() *cobra.Command {
	var o crontabOptions
	var flags importFlags
	var isCheck bool
	cmd := connect.WithClient(&cobra.Command{
		Use:   "crontab FILE…",
		Short: "Convert crontabs to jobs",
		Long: "Convert each line of a crontab to a job definition. Definitions go to stdout; anything that needs a\n" +
			"decision goes to stderr. FILE can be a folder such as /etc/cron.d, or - for stdin.\n\n" +
			"With --apply, a line that was imported before updates its job, matched by machine, user and command. Other\n" +
			"lines become new jobs. If a match is uncertain, nothing is applied until you add --replace or --add.\n" +
			"Before you remove the lines from cron, use --check to verify that each line has an enabled job with the\n" +
			"same due times on this machine.\n\n" +
			"With --watch, cron keeps running the commands, and the cluster reports late, missed and failed executions.\n" +
			"To move such a job to Orrery later, import it again without --watch: it keeps its name and history.",
		Example: "  orrery job import crontab /etc/crontab /etc/cron.d --tag host=db1 --prefix db1- --apply\n" +
			"  orrery job import crontab /etc/crontab /etc/cron.d --check\n" +
			"  crontab -l | orrery job import crontab - --keys orrery > jobs.yml\n" +
			"  orrery job import crontab /etc/crontab --watch new/ --ping https://orrery.example.com/ping/KEY",
		Args: command.CheckArgs(cobra.MinimumNArgs(1)),
	}, func(cmd *cobra.Command, c *client.Client, paths []string) error {
		if err := o.checkWatch(); err != nil {
			return err
		}
		if isCheck {
			return checkCrontabs(cmd, c, paths, o)
		}
		if !flags.apply {
			found, err := readCrontabs(cmd.InOrStdin(), paths, o, nil)
			return flags.finish(cmd, c, found, err)
		}
		found, err := readCrontabs(cmd.InOrStdin(), paths, o, func() ([]api.Job, error) {
			return c.Jobs(cmd.Context(), client.JobQuery{})
		})
		if err == nil && o.watch == "" {
			found.nextSteps = func(bool) []string { return distinct([]string{checkNext, mailWarning(cmd.Context(), c, found.jobs)}) }
		}
		return flags.finish(cmd, c, found, err)
	})
	flags.addTo(cmd)
	f := cmd.Flags()
	f.BoolVar(&isCheck, "check", false, "change nothing, and fail unless the cluster runs each line on this machine at the same times")
	f.BoolVar(&o.replace, "replace", false, "with --apply: let changed lines overwrite the jobs that they conflict with; with --job, also undo all edits made in Orrery")
	f.BoolVar(&o.add, "add", false, "with --apply: create new jobs for lines that resemble an existing job but do not match it")
	cmd.MarkFlagsMutuallyExclusive("replace", "add")
	f.StringVar(&o.userColumn, "user-column", "", "whether lines have a user column: yes or no (default: detected)")
	f.StringVar(&o.zone, "timezone", "", "time zone of the crontab (default: this machine's)")
	addTagFlag(cmd, &o.tags)
	f.StringVar(
		&o.prefix, "prefix", "", "prefix for new job names, such as db1-, to tell the jobs of several machines apart",
	)
	f.StringVar(&o.machine, "machine", "", "`name` of the machine that the crontabs are from (default: this one)")
	f.StringVar(&o.mailTo, "mail-to", "", "`address` that gets the output of lines without MAILTO (default: their user)")
	f.StringSliceVar(&o.only, "job", nil, "import or check only the job of this name; repeatable")
	command.CompleteFlag(cmd, "job") // offer nothing: the cluster does not have these jobs yet
	f.StringVar(
		&o.watch, "watch", "", "let cron keep running the jobs; write crontabs to this `folder` that report each execution to Orrery",
	)
	f.StringVar(&o.ping, "ping", "", "with --watch: `URL` that the crontabs report to, ending in /ping/KEY")
	for _, other := range []string{"apply", "watch"} {
		cmd.MarkFlagsMutuallyExclusive("check", other)
	}
	return cmd
}

// readCrontabs converts crontabs. stored returns the jobs of the cluster, and is nil if the result is only printed.
func readCrontabs(stdin io.Reader, paths []string, o crontabOptions, stored func() ([]api.Job, error)) (*conversion, error) {
	found := &conversion{apply: applyAll, ownedFields: crontabFields}
	files, err := found.parseCrontabs(stdin, paths, &o)
	if err != nil {
		return nil, err
	}
	var lines []*line
	if stored != nil {
		lines = linesOf(files)
		jobs, err := stored()
		if err != nil {
			return nil, err
		}
		if err := found.nameLines(lines, newMatcher(jobs, o.sourcesOf(paths, files)), o); err != nil {
			return nil, err
		}
	}
	found.convertCrontabs(files)
	found.mergeWithJobsOf(lines, o)
	if o.watch != "" {
		return found, found.writeWatched(files, o)
	}
	names := output.FormatEach(found.jobs, func(j api.Job) string { return j.Name })
	for _, name := range o.only {
		if !slices.Contains(names, name) {
			return nil, check.Errorf(check.NotFound, "--job %s: no such job: expected one of %s",
				name, joinFirst(distinct(names)))
		}
	}
	found.jobs = slices.DeleteFunc(found.jobs, func(j api.Job) bool {
		return o.only != nil && !slices.Contains(o.only, j.Name)
	})
	found.describe = func(jobs []api.Job) []string { return append(requirementsOf(jobs), mailNotes(jobs)...) }
	return found, nil
}

// sourcesOf returns the origins of some crontabs, and of the folders among the paths that they were read from.
func (o crontabOptions) sourcesOf(paths []string, files []crontabFile) sources {
	read := sources{tags: o.tags}
	for _, f := range files {
		read.files = append(read.files, f.from.Origin)
	}
	for _, path := range paths {
		folder := o.originOf(filepath.Join(path, "any"))
		folder.Source = filepath.Dir(folder.Source)
		if info, err := os.Stat(path); err == nil && info.IsDir() && folder.Source != "." {
			read.folders = append(read.folders, folder)
		}
	}
	return read
}

// crontabFile is a parsed crontab.
type crontabFile struct {
	path     string
	text     string
	from     crontab.Source
	entries  []crontab.Entry
	problems []crontab.Problem

	isZoneAssumed bool
}

// parseCrontabs reads the crontabs in some files and folders. It completes the options with this machine's time zone.
func (conv *conversion) parseCrontabs(stdin io.Reader, paths []string, o *crontabOptions) (all []crontabFile, err error) {
	if o.userColumn != "" && o.userColumn != "yes" && o.userColumn != "no" {
		return nil, exit.Usagef("--user-column %q: expected yes or no", o.userColumn)
	}
	if _, err := job.MailAddresses(o.mailTo); err != nil {
		return nil, exit.Usagef("--mail-to %v", err)
	}
	if o.zone == "" {
		o.zone = MachineZone()
		o.isZoneAssumed = true
		if o.zone != "" {
			conv.note("assuming %s, this machine's time zone; override with --timezone", o.zone)
		}
	}
	for _, path := range paths {
		files, err := crontabsOf(path, conv)
		if err != nil {
			return nil, err
		}
		for _, file := range files {
			text, err := filearg.ReadText(stdin, file, definitions.MaxFileSize)
			if err != nil && file == path {
				return nil, err
			}
			if err != nil {
				conv.skipFile(err)
				continue
			}
			all = append(all, conv.parseCrontab(file, string(text), *o))
		}
	}
	return all, nil
}

func (conv *conversion) parseCrontab(file, text string, o crontabOptions) crontabFile {
	f := crontabFile{path: file, text: text, isZoneAssumed: o.isZoneAssumed}
	f.from = crontab.Source{
		Zone: o.zone, Home: homeOf, Tags: o.tags, Prefix: o.prefix, Watch: o.watch != "",
		Origin: o.originOf(file), MailTo: o.mailTo,
	}
	if filepath.Base(filepath.Dir(file)) == "cron.d" {
		f.from.Name = filepath.Base(file)
	}
	system := o.userColumn == "yes"
	if o.userColumn == "" {
		system = conv.hasUserColumn(file, text)
	}
	if !system {
		f.from.User = ownerOf(file)
	}
	if f.from.User != "" && f.from.User != filepath.Base(file) { // each user's crontab -l comes through stdin
		f.from.Origin.Source += " (" + f.from.User + ")"
	}
	f.entries, f.problems = crontab.Parse(text, system)
	return f
}

// originOf returns what the lines of a crontab have in common. Only a file that cron reads is certainly this machine's.
// Standard input probably is, and any other file may be a copy, which each run of a pipeline imports on another machine.
func (o crontabOptions) originOf(file string) api.Origin {
	if file == "-" {
		return api.Origin{Machine: o.machineName(), Tags: api.JoinTags(o.tags), Source: stdinSource}
	}
	path, _ := filepath.Abs(file) // without it, the file counts as a copy
	isInUse := slices.ContainsFunc(cronFolders, func(folder string) bool { return strings.HasPrefix(path, folder) })
	if isInUse {
		return api.Origin{Machine: o.machineName(), Source: path}
	}
	return api.Origin{Machine: o.machine, Tags: api.JoinTags(o.tags), Source: watchedName(file)}
}

const stdinSource = "stdin"

// cronFolders are the beginnings of the paths that the crons of Linux, BSD and macOS read.
var cronFolders = []string{"/etc/cron", "/var/spool/cron/", "/var/cron/", "/var/at/tabs/", "/usr/lib/cron/"}

func (o crontabOptions) machineName() string { return cmp.Or(o.machine, hostName()) }

// hostName returns the name of this machine without its domain, or "" if it is unknown.
func hostName() string {
	name, _ := os.Hostname()
	return shortName(name)
}

func shortName(host string) string {
	name, _, _ := strings.Cut(host, ".")
	return name
}

// linesOf returns the lines that can be converted. It leaves their entries unchanged.
func linesOf(files []crontabFile) (all []*line) {
	taken := map[string]bool{}
	for _, f := range files {
		named := slices.Clone(f.entries)
		jobs, _ := crontab.Jobs(named, f.from, taken)
		for i, e := range named {
			if e.Job == "" {
				continue
			}
			all = append(all, &line{
				where: fmt.Sprintf("%s:%d", filearg.Name(f.path), e.Line), entry: &f.entries[i],
				job: jobs[0], origin: api.OriginOf(jobs[0].Metadata), isNamed: f.entries[i].Job == e.Job,
				choosesZone:  !f.isZoneAssumed || jobs[0].Timezone != f.from.Zone,
				choosesOwner: e.HasMailTo() || f.from.MailTo != "",
			})
			jobs = jobs[1:]
		}
	}
	return all
}

// convertCrontabs adds the jobs and notes of some crontabs, and sets the name of its job in each entry.
func (conv *conversion) convertCrontabs(files []crontabFile) {
	taken := map[string]bool{}
	for _, f := range files {
		jobs, problems := crontab.Jobs(f.entries, f.from, taken)
		conv.jobs = append(conv.jobs, jobs...)
		problems = slices.Concat(f.problems, problems)
		slices.SortStableFunc(problems, func(a, b crontab.Problem) int { return cmp.Compare(a.Line, b.Line) })
		for _, p := range problems {
			if p.Lost {
				conv.skip("%s:%d: %s", filearg.Name(f.path), p.Line, p.Text)
			} else {
				conv.note("%s:%d: %s", filearg.Name(f.path), p.Line, p.Text)
			}
		}
	}
}

// requirementsOf returns notes on what the user must set up or change, so that some jobs work as they did under cron.
func requirementsOf(jobs []api.Job) (notes []string) {
	var users, tested []string
	for _, job := range jobs {
		if crontab.BeginsWithTest(job.ExecutorConfig["command"]) {
			tested = append(tested, job.Name)
		}
		users = append(users, job.ExecutorConfig["su"])
	}
	if users = distinct(users); len(users) > 0 {
		notes = append(notes, "jobs still run as "+joinFirst(users)+": list these users in the agent's run-as, "+
			"or run the agent as root without run-as")
	}
	if len(tested) > 0 {
		notes = append(notes, "if a command begins with a test that is false, the execution fails, "+
			"whereas cron ignored the exit code: write `if test …; then …; "+
			"fi` instead of `test … && …` in "+joinFirst(tested))
	}
	if slices.ContainsFunc(jobs, func(j api.Job) bool { return len(j.Tags) == 0 }) {
		notes = append(notes, "each job may run on any member: use --tag to keep jobs on the machines that have their files")
	}
	return notes
}

// crontabsOf returns the file, or the files in a folder that cron would read. Like cron, it ignores
// names with a dot or a tilde, which are backups and leftovers of packages. In this machine's
// /etc/cron.d, it also ignores the files that others than root could have written.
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
		case isSystemFolder(path) && !isOnlyWritableBy(info, 0):
			found.note("%s: skipped, because cron ignores a file that root does not own, or that others may write; "+
				"name the file to import it", file)
		default:
			files = append(files, file)
		}
	}
	return files, nil
}

// isSystemFolder reports whether path is this machine's /etc/cron.d. A copy of it has other owners.
func isSystemFolder(path string) bool {
	folder, _ := os.Stat(path)
	system, err := os.Stat("/etc/cron.d")
	return err == nil && os.SameFile(folder, system)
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
	if _, err := os.Stat(u.HomeDir); errors.Is(err, fs.ErrNotExist) { // as for nobody: cron runs the command all the same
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
	found, err := readCrontabs(stdin, paths, crontabOptions{zone: zone}, nil)
	if err != nil {
		return nil, 0, err
	}
	return found.jobs, found.skipped, nil
}
