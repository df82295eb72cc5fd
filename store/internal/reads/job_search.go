package reads

import (
	"strings"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/lazy"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
)

// jobSearch looks for a text in the name, display name, owner and command of jobs, ignoring case.
type jobSearch struct {
	text   string // in lower case
	word   string // its longest word
	masked bool   // possible secrets are not searched
}

func newJobSearch(text string, masked bool) jobSearch {
	s := jobSearch{text: strings.ToLower(text), masked: masked}
	for word := range strings.FieldsSeq(s.text) {
		if len(word) > len(s.word) {
			s.word = word
		}
	}
	return s
}

// matches reads the definition in one pass. It only assembles the command if an option contains the word.
func (s jobSearch) matches(j *lazy.Job) bool {
	inOptions := false
	for f, job := (peek.Field{}), j.Job(); job != ""; {
		switch f, job = peek.Next(job); f.At {
		case field.JobName, field.JobDisplayName, field.JobOwner:
			if containsFold(f.Bytes, s.text) {
				return true
			}
		case field.JobOptions:
			inOptions = inOptions || containsFold(peek.Bytes(f.Bytes, peek.EntryValue), s.word)
		}
	}
	return inOptions && s.inCommand(j, false) && (!s.masked || s.inCommand(j, true))
}

func (s jobSearch) inCommand(j *lazy.Job, masked bool) bool {
	j.Query.KV.Spend(kv.WorkOfDecoding(j.Definition))
	return containsFold(orrery.CommandLine(j.Text(field.JobExecutor), func(name string) string {
		value, _ := peek.Entry(j.Job(), field.JobOptions, name)
		if masked {
			return orrery.OptionForReaders(name, value)
		}
		return value
	}), s.text)
}

// containsFold reports whether a text contains one that is in lower case, ignoring case.
func containsFold(text, lower string) bool { return strings.Contains(strings.ToLower(text), lower) }
