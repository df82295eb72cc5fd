package api

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kballard/go-shellquote"

	"github.com/orrery-scheduler/orrery/internal/option"
)

// OriginKey is the key of a job's metadata that holds its [Origin].
const OriginKey = "orrery/origin"

// Origin says what a job was imported from, so that the import of something else with the same name does not replace it.
// Any field may be unknown, and is then "". A job that was not imported has the zero value.
type Origin struct {
	Machine string // that has the crontab
	Tags    string // that the import was given, if the machine is only a guess; see [JoinTags]
	Source  string // the CronJob, the check, or the crontab: with its user, if it is one user's and is not named after them
	User    string // of a crontab's line
	Command string // the [Fingerprint] of that line's command
	Line    string // a shorter fingerprint of each key that the import of the line has decided
}

// Fingerprint stands for a text that may contain a password.
func Fingerprint(text string) string {
	sum := sha256.Sum256([]byte(text))
	return fmt.Sprintf("%x", sum[:4])
}

// JoinTags formats tags as "dc=fra,role=db", sorted by name. It returns "" if there are none.
func JoinTags(tags map[string]string) string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(tags)) {
		all = append(all, name+"="+tags[name])
	}
	return strings.Join(all, ",")
}

type originField struct {
	name  string
	value *string
}

func (o *Origin) fields() []originField {
	return []originField{
		{"machine", &o.Machine}, {"tags", &o.Tags}, {"source", &o.Source}, {"user", &o.User}, {"command", &o.Command},
		{"line", &o.Line},
	}
}

// OriginOf returns the origin in a job's metadata. It ignores what it cannot read.
func OriginOf(metadata map[string]string) (o Origin) {
	words, _ := shellquote.Split(metadata[OriginKey])
	for _, word := range words {
		for _, f := range o.fields() {
			if value, isField := strings.CutPrefix(word, f.name+"="); isField {
				*f.value = value
			}
		}
	}
	return o
}

// SetIn stores the origin in a job's metadata, such as "machine=db1 source=/etc/crontab user=root command=3fa2c1d9".
func (o Origin) SetIn(j *Job) {
	var words []string
	for _, f := range o.fields() {
		if *f.value != "" {
			words = append(words, f.name+"="+*f.value)
		}
	}
	metadata := map[string]string{}
	maps.Copy(metadata, j.Metadata)
	metadata[OriginKey] = shellquote.Join(words...)
	j.Metadata = metadata
}

// String describes the origin for people, such as "/etc/crontab of db1".
func (o Origin) String() string {
	text := cmp.Or(o.Source, "an unknown source")
	if o.Machine != "" {
		text += " of " + o.Machine
	}
	if o.Tags != "" {
		text += " with the tags " + o.Tags
	}
	return text
}

// MayShareMachine reports whether two imported jobs may be for the same machine. sameTags says that both have the same
// tags now, which outweighs those of their imports: a person may have moved one.
func (o Origin) MayShareMachine(other Origin, sameTags bool) bool {
	differ := func(a, b string) bool { return a != "" && b != "" && a != b }
	return !differ(o.Machine, other.Machine) && (sameTags || !differ(o.Tags, other.Tags))
}

// Displaces reports whether writing job would destroy the stored job of that name, because the two were imported from
// different things. A line of a crontab may be edited, or move to another file of its machine, and a job that is only
// watched may become one that members run.
func Displaces(job, stored Job) bool {
	o, former := OriginOf(job.Metadata), OriginOf(stored.Metadata)
	switch {
	case o == Origin{} || former == Origin{}:
		return false
	case !o.MayShareMachine(former, maps.Equal(job.Tags, stored.Tags)):
		return true
	case stored.isWatched() && !job.isWatched():
		return false
	}
	isSameLine := o.Command != "" && o.Command == former.Command && o.User == former.User
	return o.Source != former.Source && !isSameLine
}

func (j Job) isWatched() bool { return j.Executor == option.ExecutorElsewhere }
