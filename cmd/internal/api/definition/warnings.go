package definition

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text/yaml"
)

// Warnings reports likely mistakes that are visible only in the text, not in the decoded job: separate lines that
// YAML folded into one, zeros without effect, and an end without a time of day.
func (d *Definition) Warnings() (all []string) {
	v := d.value
	if v == nil || v.Kind != yaml.Map {
		return nil
	}
	if command := child(v, "command"); command != nil {
		all = append(all, foldWarning("command", command, startsCommand))
	}
	for _, name := range []string{"until", "expires_at"} {
		if end := child(v, name); end != nil && len(end.Text) == len(time.DateOnly) {
			all = append(all, fmt.Sprintf(
				"%s: %s is the start of that day; write %[2]sT00:00 if you mean that, or the next date to include it",
				name, end.Text,
			))
		}
	}
	all = append(all, d.zeroWarnings()...)
	used := spellingOf(v)
	if slices.Contains(used.options, "env") {
		all = append(all, foldWarning("env", child(v, "env"), startsEntry["env"]))
	}
	for _, key := range append(used.executors, "executor_config") {
		options := child(v, key)
		if options == nil || options.Kind != yaml.Map {
			continue
		}
		for name, value := range options.Pairs() {
			if starts := startsEntry[optionName(d.Job.Executor, name.Text)]; starts != nil {
				all = append(all, foldWarning(name.Text, value, starts))
			}
		}
	}
	return slices.DeleteFunc(all, func(text string) bool { return text == "" })
}

// unsetZeros lists the keys whose 0 or empty list reads like "none", but counts as unset. Released files keep that
// meaning.
var unsetZeros = []struct{ path, warning string }{
	{"retry.backoff.factor", "0 is the default, 2; write 1 for a constant delay"},
	{"resource_queue", "0 is the default, so due times do wait; write 1 for the shortest queue"},
	{"approval.within", "0 is the default, 24h; write a longer time to wait longer"},
	{"notify.slow_after", "0 is the default, so an execution can still be slow; write a long time to avoid that"},
	{"notify.alert_after_failures", "0 counts as unset, so failures still open incidents; write 1 to 1000"},
	{"notify.when", "an empty list is the default; for no notifications, set notify.on to never"},
	{"notify_when", "an empty list is the default; for no notifications, set notify.on to never in the jobs"},
}

// zeroWarnings reports each 0 and each empty list that has no effect because it counts as unset.
func (d *Definition) zeroWarnings() (all []string) {
	if isZero(d.value, "retry.max") && d.Job.Retries != 0 {
		all = append(all, fmt.Sprintf("retry.max: 0 is ignored because retries is %d; set only one of them",
			d.Job.Retries))
	}
	for _, key := range unsetZeros {
		if path := d.Respell(key.path); isZero(d.value, path) {
			all = append(all, path+": "+key.warning)
		}
	}
	return all
}

// zeroText matches 0 as a number or a duration.
var zeroText = regexp.MustCompile(`^(0+(\.0+)?[dhms]*)+$`)

// isZero reports whether the value at a dotted path is 0 or an empty list.
func isZero(v *yaml.Value, path string) bool {
	for name := range strings.SplitSeq(path, ".") {
		if v == nil || v.Kind != yaml.Map {
			return false
		}
		v = child(v, name)
	}
	return v != nil && (zeroText.MatchString(v.Text) || (v.Kind == yaml.List && v.Len() == 0))
}

// startsEntry has, for each multi-line option, a function that reports whether a line starts a new entry.
var startsEntry = map[string]func(before, line string) bool{
	"command": startsCommand,
	"headers": func(_, line string) bool { return startsHeader.MatchString(line) },
	"env":     func(_, line string) bool { return startsVariable.MatchString(line) },
}

var (
	startsHeader   = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9-]*:\s`)
	startsVariable = regexp.MustCompile(`^(?:export\s+)?[A-Za-z_][A-Za-z0-9_]*=`)
)

func foldWarning(field string, v *yaml.Value, starts func(before, line string) bool) string {
	for _, joined := range v.Joined {
		if starts(joined.Before, joined.After) {
			return fmt.Sprintf("%s: %q continues the previous line, because YAML joins these lines; write %s: | to keep them apart, or \\ at the end of a line that continues",
				field, text.Shorten(joined.After, 40), field)
		}
	}
	return ""
}

// continued matches a line that the next one continues: it ends with an operator, or starts with a wrapper command.
var continued = regexp.MustCompile(`(?:\\|&&|\|\|?|[;({]|\b(?:do|then|else|in))$|^(?:\S+=\S*\s+)*(?:sudo|ssh|docker|podman|kubectl|nerdctl|lxc|su|runuser|env|exec|nice|ionice|time|timeout|nohup|flock|chronic|xargs|find|watch|systemd-run|setpriv|chroot|strace)\b`)

// firstWord matches the first word of a line.
var firstWord = regexp.MustCompile(`^[\w.\[#-]+`)

// scriptPath matches a line that begins with the path of a script.
var scriptPath = regexp.MustCompile(`^/\S+\.(?:sh|py|pl|rb|php)(?:\s|$)`)

// startsCommand reports whether a line is a separate command. It needs a list of likely commands, since the
// arguments of a long command look no different.
func startsCommand(before, line string) bool {
	if strings.HasPrefix(before, "#") || strings.HasPrefix(line, "#") {
		return true // the rest of the command is a comment
	}
	if scriptPath.MatchString(before) && scriptPath.MatchString(line) && !continued.MatchString(before) {
		return true
	}
	return !continued.MatchString(before) &&
		(startsVariable.MatchString(line) || slices.Contains(commands, firstWord.FindString(line)))
}

// commands lists words that often start a line of a script and are rarely arguments.
var commands = strings.Fields(`
	alias break case cd continue done echo elif else esac eval exec exit export fi for function if local printf pwd read return set shift
	source trap ulimit umask unset until wait while [ [[ .
	apt apt-get aws awk az bash bzip2 cat chgrp chmod chown composer cp curl cut date dd df diff docker docker-compose du find gcloud gcc git go
	grep gunzip gzip head helm java kill kubectl ln logger ls mail make mkdir mongodump mount mv mysql mysqldump nice node npm npx openssl perl
	pg_dump pg_restore php pip pip3 podman ps psql python python3 rclone redis-cli restic rm rmdir rsync ruby scp sed sendmail sh sleep sort sqlite3
	ssh sudo systemctl tail tar tee terraform touch umount unzip vacuumdb wget xz yarn zip zstd`)
