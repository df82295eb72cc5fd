package crontab

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// A job remembers a fingerprint of each key that its last import has decided. The next import can thus tell, key by key,
// whether the line has changed, or a person has edited the job, or both.

// key is a key of a job that an import decides.
type key struct {
	name  string
	value func(api.Job) string // in a form that does not depend on how it was written
	copy  func(to *api.Job, from api.Job)
}

// keys is in the order of the stored fingerprints.
var keys = []key{
	{"schedule", func(j api.Job) string { return j.Schedule }, func(to *api.Job, from api.Job) { to.Schedule = from.Schedule }},
	{"timezone", func(j api.Job) string { return j.Timezone }, func(to *api.Job, from api.Job) { to.Timezone = from.Timezone }},
	{"command", programOf, copyProgram},
	{"env", variablesOf, optionKey("env").copy},
	optionKey("payload"),
	optionKey("cwd"),
	optionKey("su"),
	{"tags", func(j api.Job) string { return api.JoinTags(j.Tags) }, func(to *api.Job, from api.Job) { to.Tags = from.Tags }},
	{
		"owner_email",
		func(j api.Job) string { return j.OwnerEmail },
		func(to *api.Job, from api.Job) { to.OwnerEmail = from.OwnerEmail },
	},
}

func optionKey(name string) key {
	return key{
		name:  name,
		value: func(j api.Job) string { return j.ExecutorConfig[name] },
		copy: func(to *api.Job, from api.Job) {
			delete(to.ExecutorConfig, name)
			if value, isSet := from.ExecutorConfig[name]; isSet {
				to.ExecutorConfig[name] = value
			}
		},
	}
}

func programOf(j api.Job) string {
	return fmt.Sprintf("%q %q %q", j.Executor, j.ExecutorConfig["shell"], j.ExecutorConfig["command"])
}

func copyProgram(to *api.Job, from api.Job) {
	to.Executor = from.Executor
	optionKey("shell").copy(to, from)
	optionKey("command").copy(to, from)
}

func variablesOf(j api.Job) string {
	options, _ := option.OfExecutor(option.ExecutorShell)
	env := map[string]string{}
	for _, v := range options.Read(j.ExecutorConfig).Variables("env") {
		env[v.Name] = v.Value
	}
	return fmt.Sprintf("%q", env)
}

const fingerprintLength = 4

func (k key) fingerprint(j api.Job) string {
	sum := sha256.Sum256([]byte(k.value(j)))
	return base64.RawURLEncoding.EncodeToString(sum[:])[:fingerprintLength]
}

// fingerprints returns [api.Origin.Line] for the job of a line, or "" if that job is only watched.
func fingerprints(j api.Job) (all string) {
	if j.Executor != option.ExecutorShell {
		return ""
	}
	for _, k := range keys {
		all += k.fingerprint(j)
	}
	return all
}

// Merger is the result of [Merge]. Its lists have the keys in which the line and the stored job differ.
type Merger struct {
	Job api.Job // that of the line, with what is kept

	Changed   []string // in the line since the last import
	Kept      []string // edited in the job only
	Conflicts []string // those of Changed that were also edited in the job
	Unknown   []string // the job has no fingerprints, so either may have changed
}

// Precedence adjusts which side wins in a [Merge].
type Precedence struct {
	Unsaid      []string // keys about which this import says nothing, and that keep their stored values
	UndoesEdits bool     // the line also wins where only the job was edited
}

// Merge compares the job of a line with the stored job that it replaces. The line wins unless only the job was edited. Nothing
// is compared for a watched job.
func Merge(line, stored api.Job, p Precedence) Merger {
	if slices.Contains(p.Unsaid, "timezone") { // also without fingerprints: a zone that is only assumed must move no due time
		line.Timezone = cmp.Or(stored.Timezone, line.Timezone)
	}
	m := Merger{Job: line}
	origin, former := api.OriginOf(line.Metadata), api.OriginOf(stored.Metadata)
	if line.Executor != option.ExecutorShell || stored.Executor == option.ExecutorElsewhere {
		origin.Line = fingerprints(line)
		origin.SetIn(&m.Job)
		return m
	}
	m.Job.ExecutorConfig = maps.Clone(line.ExecutorConfig)
	isKnown := len(former.Line) == len(keys)*fingerprintLength
	var remembered strings.Builder
	for i, k := range keys {
		ofLine := k.fingerprint(line)
		ofJob := k.fingerprint(stored)
		var last string
		if isKnown {
			last = former.Line[i*fingerprintLength:][:fingerprintLength]
		}
		switch {
		case slices.Contains(p.Unsaid, k.name) && isKnown:
			k.copy(&m.Job, stored)
			ofLine = last
		case slices.Contains(p.Unsaid, k.name), ofLine == ofJob:
		case !isKnown:
			m.Unknown = append(m.Unknown, k.name)
		case p.UndoesEdits:
			m.Changed = append(m.Changed, k.name)
		case ofLine == last:
			k.copy(&m.Job, stored)
			m.Kept = append(m.Kept, k.name)
		case ofJob == last:
			m.Changed = append(m.Changed, k.name)
		default:
			m.Changed = append(m.Changed, k.name)
			m.Conflicts = append(m.Conflicts, k.name)
		}
		remembered.WriteString(ofLine)
	}
	origin.Line = remembered.String()
	origin.Tags = cmp.Or(origin.Tags, former.Tags)
	origin.SetIn(&m.Job)
	return m
}

// HaveSameProgram reports whether two commands mainly run one program, as "rsync -a a b" and "nice rsync -az a b" do.
func HaveSameProgram(a, b string) bool {
	ofA, ofB := mainCommand(a), mainCommand(b)
	return len(ofA) > 0 && len(ofB) > 0 && path.Base(ofA[0]) == path.Base(ofB[0])
}
