package importcmd

import (
	"cmp"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition/crontab"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/filearg"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/platform"
)

// checkWatch validates the flags that concern --watch.
func (o crontabOptions) checkWatch() error {
	u, err := url.Parse(o.ping)
	switch {
	case o.watch == "" && o.ping != "":
		return exit.Usagef("--ping needs --watch")
	case o.watch == "":
		return nil
	case o.tags != nil || o.only != nil:
		return exit.Usagef("--watch cannot be combined with --tag or --job: " +
			"cron keeps running all the jobs on this machine")
	case err != nil || (u.Scheme != "http" && u.Scheme != "https") ||
		u.RawQuery != "" || strings.ContainsAny(o.ping, " \"'#") ||
		filepath.Base(filepath.Dir(strings.TrimRight(u.Path, "/"))) != "ping":
		return exit.Usagef("--watch needs --ping with a URL such as https://orrery.example.com/ping/KEY, where KEY is a token with the role ping")
	}
	return nil
}

// writeWatched writes a copy of each crontab into the folder of --watch. The copy has this program as its SHELL, which
// runs each command and reports its start and end to the cluster.
func (conv *conversion) writeWatched(files []crontabFile, o crontabOptions) error {
	files = slices.DeleteFunc(files, func(f crontabFile) bool { return len(f.entries) == 0 })
	program, err := os.Executable()
	if err != nil {
		return err
	}
	if !crontab.IsOrrery(program) {
		return fmt.Errorf(
			"%s: the name of this program must start with orrery, "+
				"or later imports would mistake it for an ordinary shell",
			program,
		)
	}
	if err := checkUsers(files, program); err != nil {
		return err
	}
	sources := map[string]string{}
	for _, c := range files {
		target := filepath.Join(o.watch, watchedName(c.path))
		mode := os.FileMode(0o600)
		if source, err := os.Stat(c.path); err == nil && c.path != "-" {
			mode = source.Mode().Perm()
			if existing, _ := os.Stat(target); os.SameFile(source, existing) {
				return exit.Usagef("--watch %s would overwrite %s: expected another folder", o.watch, c.path)
			}
		}
		if other, taken := sources[target]; taken {
			return exit.Usagef("%s and %s would both be written to %s: import them into separate folders",
				filearg.Name(other), filearg.Name(c.path), target)
		}
		sources[target] = c.path
		if err := os.MkdirAll(filepath.Dir(target), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(target, []byte(crontab.Watch(c.text, c.entries, program, o.ping)), mode); err != nil {
			return err
		}
		if !strings.HasSuffix(c.text, "\n") {
			conv.note("%s: the last line did not end with a newline, so cron may have ignored it until now",
				filearg.Name(c.path))
		}
		conv.note("wrote %s", target)
	}
	if len(files) > 0 {
		conv.note("apply the jobs, then install these crontabs: they run every command through %s, "+
			"so do not move or delete that file", program)
	}
	return nil
}

// checkUsers fails if the user of any crontab line may not execute program. The program becomes the crontab's shell, so
// cron could no longer run that line.
func checkUsers(files []crontabFile, program string) error {
	checked := map[string]bool{"": true, ownerOf("-"): true} // the current user is running the program right now
	for _, c := range files {
		for _, e := range c.entries {
			name := cmp.Or(e.User, ownerOf(c.path))
			if !checked[name] && !platform.CanRun(name, program) {
				return exit.Usagef("%s:%d: user %s may not run %s, so cron would fail this line: "+
					"install orrery where all users may run it, such as /usr/local/bin, and import with that copy",
					filearg.Name(c.path), e.Line, name, program)
			}
			checked[name] = true
		}
	}
	return nil
}

// watchedName returns the path of a crontab's copy within the folder of --watch. It keeps a parent folder such as
// cron.d or crontabs, because that name tells a later import whether the lines have a user column, and whose crontab it
// is.
func watchedName(file string) string {
	if file == "-" {
		return "crontab"
	}
	folder := filepath.Base(filepath.Dir(file))
	if slices.Contains([]string{"cron.d", "crontabs", "tabs", "cron"}, folder) {
		return filepath.Join(folder, filepath.Base(file))
	}
	return filepath.Base(file)
}
