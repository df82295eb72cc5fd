//go:build !wasip1

package main

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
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
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition/crontab"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
)

func jobImportCommand() *cobra.Command {
	return group(
		"import",
		"Import jobs from cron, Kubernetes, Dkron or Healthchecks",
		importCrontabCommand(),
		importDkronCommand(),
		importHealthchecksCommand(),
		importKubernetesCommand(),
	)
}

// imported is the result of a conversion, with notes on what the user has to decide.
type imported struct {
	jobs    []api.Job
	named   []api.Named
	notes   []string
	skipped int // jobs that could not be converted
	watched []watchedCrontab

	// says lists the fields that the format has, and those keys of a field, such as metadata.tags. An import sets or
	// removes these. It sets others only if it has a value for them: see keepAdditions.
	says []string

	// replace returns the job that takes the place of a stored one, or refuses that; nil: the job as it is.
	replace func(job, stored api.Job) (api.Job, error)

	apply func(cmd *cobra.Command, c *client.Client, jobs []api.Job) error // creates the jobs

	next func(applied bool) []string // what the user does once the jobs are printed or applied; nil: nothing
}

func (i *imported) note(format string, args ...any) {
	i.notes = append(i.notes, fmt.Sprintf(format, args...))
}

// skipFile notes the error of a file in a folder, whose other files can still be imported.
func (i *imported) skipFile(err error) {
	i.note("%v: file skipped", err)
	i.skipped++
}

// importer returns a command that converts files with read, and then prints or applies the definitions.
func importer(cmd *cobra.Command, read func(cmd *cobra.Command, paths []string) (*imported, error)) *cobra.Command {
	var apply bool
	var format string
	cmd = withClient(cmd, func(cmd *cobra.Command, c *client.Client, paths []string) error {
		found, err := read(cmd, paths)
		for _, text := range cmp.Or(found, &imported{}).notes { // they may explain the error
			fmt.Fprintln(cmd.ErrOrStderr(), text)
		}
		if err != nil {
			return err
		}
		if len(found.jobs)+len(found.named) == 0 {
			return errors.New("found nothing to import")
		}
		if apply {
			if err := found.keepAdditions(cmd, c); err != nil {
				return err
			}
			err = found.apply(cmd, c, found.jobs)
		} else {
			hintAtKeys(cmd)
			err = export(cmd.OutOrStdout(), format, shownKeys(cmd), found.jobs, found.named...)
		}
		if err != nil {
			return err
		}
		if found.next != nil {
			for _, line := range found.next(apply) {
				fmt.Fprintln(cmd.ErrOrStderr(), line)
			}
		}
		if apply && found.skipped > 0 {
			return exitError{exitFailed, fmt.Errorf("%d skipped (see above), all others applied", found.skipped)}
		}
		if found.skipped > 0 {
			fmt.Fprintf(cmd.ErrOrStderr(), "%d skipped (see above), all others converted\n", found.skipped)
		}
		return nil
	})
	cmd.Flags().BoolVar(
		&apply,
		"apply",
		false,
		"apply the definitions to the cluster instead of printing them; existing ones keep what the files cannot say",
	)
	addKeysFlag(cmd)
	cmd.Flags().StringVarP(&format, "output", "o", "yaml", "output format: yaml or json")
	return cmd
}

func addTagFlag(cmd *cobra.Command, tags *map[string]string) {
	cmd.Flags().StringToStringVar(
		tags, "tag", nil, "tag=value of the members that run the jobs; repeatable (default: any member)",
	)
}

// applyAll creates all jobs or, if one is rejected, none. Warnings name the keys that the import would print.
func applyAll(cmd *cobra.Command, c *client.Client, jobs []api.Job) error {
	var written []definition.Definition
	if shownKeys(cmd) == api.KeysOrrery {
		var printed bytes.Buffer
		if err := export(&printed, "json", api.KeysOrrery, jobs); err != nil {
			return err
		}
		written, _ = definition.ParseFile("jobs.json", printed.Bytes()) // only for wording: the cluster judges the jobs
	}
	return applyJobs(cmd, c, outputFlags{format: "table"}, api.Declaration{Jobs: jobs}, written...)
}

// crontabSays lists what a line of a crontab can say.
var crontabSays = strings.Fields("schedule executor executor_config.command executor_config.shell executor_config.env executor_config.payload " +
	"executor_config.cwd executor_config.su")

// crontabOptions has the flags of import crontab.
type crontabOptions struct {
	system string // whether there is a user column: yes, no, or "" to detect it
	zone   string
	tags   map[string]string
	prefix string
	only   []string // names of the jobs to import; nil: all
	watch  string   // folder for watched crontabs; "": the jobs move to the cluster
	ping   string   // URL in watched crontabs
}

func importCrontabCommand() *cobra.Command {
	var o crontabOptions
	cmd := importer(&cobra.Command{
		Use:   "crontab FILE…",
		Short: "Convert crontabs to jobs",
		Long: "Convert each line of a crontab to a job definition. Definitions go to stdout; anything that needs a\n" +
			"decision goes to stderr. FILE can be a folder such as /etc/cron.d, or - for stdin.\n\n" +
			"With --watch, cron keeps running the commands, and the cluster reports late, missed and failed executions.\n" +
			"To move such a job later, import it again without --watch: it keeps its name and history.",
		Example: "  crontab -l | orrery job import crontab - --keys orrery > jobs.yml\n" +
			"  orrery job import crontab /etc/crontab /etc/cron.d --tag role=db --apply\n" +
			"  orrery job import crontab /etc/crontab --watch new/ --ping https://orrery.example.com/ping/KEY",
		Args: checkArgs(cobra.MinimumNArgs(1)),
	}, func(cmd *cobra.Command, paths []string) (*imported, error) {
		if err := o.checkWatch(); err != nil {
			return nil, err
		}
		return readCrontabs(cmd.InOrStdin(), paths, o)
	})
	f := cmd.Flags()
	f.StringVar(&o.system, "user-column", "", "whether lines have a user column: yes or no (default: detected)")
	f.StringVar(&o.zone, "timezone", "", "time zone of the crontab (default: this machine's)")
	addTagFlag(cmd, &o.tags)
	f.StringVar(
		&o.prefix, "prefix", "", "start of new job names, such as db1-, to tell the jobs of several machines apart",
	)
	f.StringSliceVar(&o.only, "job", nil, "import only the job of this name; repeatable")
	completeFlag(cmd, "job") // it is not in the cluster yet
	f.StringVar(
		&o.watch, "watch", "", "leave the jobs with cron, and write crontabs that report their executions into this `folder`",
	)
	f.StringVar(&o.ping, "ping", "", "with --watch: `URL` that the crontabs report to, ending in /ping/KEY")
	return cmd
}

func readCrontabs(stdin io.Reader, paths []string, o crontabOptions) (*imported, error) {
	if o.system != "" && o.system != "yes" && o.system != "no" {
		return nil, usagef("--user-column %q: expected yes or no", o.system)
	}
	found, taken := &imported{apply: applyAll, says: crontabSays}, map[string]bool{}
	if o.zone == "" {
		o.zone = machineZone()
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
			text, err := readAll(stdin, file, maxDefinitions)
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

// noteRequirements adds what the cluster needs for the jobs to work as they did under cron.
func (i *imported) noteRequirements(o crontabOptions) {
	var users, mailed, tested []string
	for _, job := range i.jobs {
		if crontab.BeginsWithTest(job.ExecutorConfig["command"]) {
			tested = append(tested, job.Name)
		}
		users = append(users, job.ExecutorConfig["su"])
		addresses, _ := orrery.MailAddresses(job.OwnerEmail) // the job is valid
		mailed = append(mailed, addresses...)
	}
	if users = distinct(users); len(users) > 0 {
		i.note("jobs still run as %s: this needs agents that run as root or have the capabilities listed in orrery.service", joinFirst(users))
	}
	if mailed = distinct(mailed); len(mailed) > 0 {
		i.note("cron mailed the output to %s: set mail-host on the servers to do the same", joinFirst(mailed))
	}
	if len(tested) > 0 {
		i.note("a false test fails the job, whereas cron ignored it: write `if test …; then …; fi` instead of `test … && …` in %s", joinFirst(tested))
	}
	if len(i.jobs) > 0 && o.tags == nil {
		i.note("each job may run on any member: use --tag to keep jobs on the machines that have their files")
	}
}

// distinct sorts texts and removes duplicates and empty ones.
func distinct(all []string) []string {
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(text string) bool { return text == "" })
}

// addCrontab adds the jobs of a crontab, and returns its entries with their names.
func (i *imported) addCrontab(file, text string, o crontabOptions, taken map[string]bool) []crontab.Entry {
	from := crontab.Source{Zone: o.zone, Home: homeOf, Tags: o.tags, Prefix: o.prefix, Watch: o.watch != ""}
	if filepath.Base(filepath.Dir(file)) == "cron.d" {
		from.Name = filepath.Base(file)
	}
	system := o.system == "yes"
	if o.system == "" {
		system = i.hasUsers(file, text)
	}
	if !system {
		from.User = ownerOf(file)
	}
	entries, problems := crontab.Parse(text, system)
	jobs, more := crontab.Jobs(entries, from, taken)
	i.jobs = append(i.jobs, jobs...)
	problems = append(problems, more...)
	slices.SortStableFunc(problems, func(a, b crontab.Problem) int { return cmp.Compare(a.Line, b.Line) })
	for _, p := range problems {
		i.note("%s:%d: %s", displayName(file), p.Line, p.Text)
		if p.Lost {
			i.skipped++
		}
	}
	return entries
}

// crontabsOf returns the file, or the files in a folder that cron would read. Like cron, it ignores
// names with a dot or a tilde, which are backups and leftovers of packages.
func crontabsOf(path string, found *imported) (files []string, err error) {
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

// hasUsers reports whether a crontab has a user column, judging by its path or else by its lines, and adds a note
// if it had to guess. Standard input usually comes from crontab -l, which has no such column.
func (i *imported) hasUsers(file, text string) bool {
	if file == "/etc/crontab" || filepath.Base(filepath.Dir(file)) == "cron.d" {
		return true
	}
	column := crontab.UserColumn(text, isUser, isProgram)
	switch {
	case column == crontab.ColumnPresent, column == crontab.ColumnAbsent:
		return column == crontab.ColumnPresent
	case column == crontab.ColumnLikely && file != "-":
		i.note("%s: the word after each schedule is read as a user: --user-column no makes it part of the command",
			displayName(file))
		return true
	}
	i.note("%s: the word after each schedule is read as part of the command: --user-column yes makes it the user",
		displayName(file))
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

// machineZone returns this machine's time zone, or "" if it is unknown.
func machineZone() string {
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

// joinFirst joins names, and counts those beyond the tenth.
func joinFirst(names []string) string {
	const most = 10
	if len(names) <= most {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
}
