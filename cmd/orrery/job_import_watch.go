//go:build !wasip1

package main

import (
	"cmp"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition/crontab"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/platform"
)

// watchedCrontab is a crontab that stays with cron.
type watchedCrontab struct {
	file    string
	text    string
	entries []crontab.Entry
}

// checkWatch validates the flags that concern --watch.
func (o crontabOptions) checkWatch() error {
	u, err := url.Parse(o.ping)
	switch {
	case o.watch == "" && o.ping != "":
		return usagef("--ping needs --watch")
	case o.watch == "":
		return nil
	case o.tags != nil || o.only != nil:
		return usagef("--watch cannot be combined with --tag or --job: all jobs stay on this machine")
	case err != nil || (u.Scheme != "http" && u.Scheme != "https") ||
		u.RawQuery != "" || strings.ContainsAny(o.ping, " \"'#") ||
		filepath.Base(filepath.Dir(strings.TrimRight(u.Path, "/"))) != "ping":
		return usagef("--watch needs --ping with a URL such as https://orrery.example.com/ping/KEY, where KEY is a token with the role ping")
	}
	return nil
}

// writeWatched writes the watched crontabs into the folder of --watch.
func (i *imported) writeWatched(o crontabOptions) error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	if !crontab.IsOrrery(program) {
		return fmt.Errorf(
			"%s: the name of this program must start with orrery, or later imports would take it for a shell",
			program,
		)
	}
	if err := i.checkUsers(program); err != nil {
		return err
	}
	sources := map[string]string{}
	for _, c := range i.watched {
		target := filepath.Join(o.watch, watchedName(c.file))
		mode := os.FileMode(0o600)
		if source, err := os.Stat(c.file); err == nil && c.file != "-" {
			mode = source.Mode().Perm()
			if existing, _ := os.Stat(target); os.SameFile(source, existing) {
				return usagef("--watch %s would overwrite %s: expected another folder", o.watch, c.file)
			}
		}
		if other, taken := sources[target]; taken {
			return usagef("%s and %s would both be written to %s: import them into separate folders",
				displayName(other), displayName(c.file), target)
		}
		sources[target] = c.file
		if err := os.MkdirAll(filepath.Dir(target), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(target, []byte(crontab.Watch(c.text, c.entries, program, o.ping)), mode); err != nil {
			return err
		}
		if !strings.HasSuffix(c.text, "\n") {
			i.note("%s: its last line had no line end, so cron may have ignored it until now", displayName(c.file))
		}
		i.note("wrote %s", target)
	}
	if len(i.watched) > 0 {
		i.note("apply the jobs, then install these crontabs: they need %s to run any command", program)
	}
	return nil
}

// checkUsers fails if the user of a line cannot run program, as cron would then run nothing of that line.
func (i *imported) checkUsers(program string) error {
	checked := map[string]bool{"": true, ownerOf("-"): true} // the current user is running it
	for _, c := range i.watched {
		for _, e := range c.entries {
			name := cmp.Or(e.User, ownerOf(c.file))
			if !checked[name] && !platform.CanRun(name, program) {
				return usagef("%s:%d: user %s may not run %s, so cron would fail this line: install it where all users may, such as /usr/local/bin, and import with that copy",
					displayName(c.file), e.Line, name, program)
			}
			checked[name] = true
		}
	}
	return nil
}

// watchedName returns the path of a crontab's copy. It keeps the folders that determine how a crontab is read.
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
