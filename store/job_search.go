package store

import (
	"strings"

	"github.com/orrery-scheduler/orrery"
)

// searchable is the searchable text of a job.
type searchable struct {
	owner, executor string
	description     string // in lower case
	text            string // name, display name, owner and command, in lower case
	shown           string // likewise, without possible secrets; "" until it is needed
}

// searchable is computed once per version of a job: a search box requests all of them with each
// keystroke.
func (j *lazyJob) searchable() *searchable {
	all := &j.q.s.jobIndex
	if k := all.searchable[j.uid]; k != nil {
		return k
	}
	if all.searchable == nil {
		all.searchable = map[uint64]*searchable{}
	}
	k := &searchable{owner: strings.Clone(j.text(jobOwner)), executor: strings.Clone(j.text(jobExecutor))}
	k.description = strings.Clone(strings.ToLower(j.text(jobDescription)))
	k.text = j.searchText(k, func(_, value string) string { return value })
	all.searchable[j.uid] = k
	return k
}

// searchText returns the searchable texts, one per line.
func (j *lazyJob) searchText(k *searchable, show func(option, value string) string) string {
	command := orrery.CommandLine(k.executor, func(name string) string {
		value, _ := peekEntry(j.job(), jobOptions, name)
		return show(name, value)
	})
	return strings.ToLower(strings.Join([]string{j.name(), j.text(jobDisplayName), k.owner, command}, "\n"))
}

// matches reports whether a lower-case text occurs in the job's searchable text. masked hides
// possible secrets from the search.
func (j *lazyJob) matches(lower string, masked bool) bool {
	k := j.searchable()
	if !strings.Contains(k.text, lower) || !masked {
		return strings.Contains(k.text, lower)
	}
	if k.shown == "" {
		k.shown = j.searchText(k, orrery.OptionForReaders)
	}
	return strings.Contains(k.shown, lower)
}
