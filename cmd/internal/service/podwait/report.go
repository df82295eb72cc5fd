// Package podwait finds out why pods wait whose attempts count as running. Only the member of an attempt knows that,
// so it is asked, and nothing is stored. report.go is that member's side. ask.go is the side of the member that asks,
// which believes a report only about attempts that the state has running on its sender.
package podwait

import (
	"cmp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// Limits of a report. They hold for any sender, since a remote worker may lie.
const (
	// MaxBytes bounds its JSON: maxEntries texts of the longest kind, and the fences of the longest list.
	MaxBytes = 1 << 20

	// maxEntries is as many jobs as a list of what needs attention describes.
	maxEntries = 500
)

// Source is a member that can run pods.
type Source interface {
	// PodWaits returns its waits, in a slice that the caller may change.
	PodWaits() []task.Wait
}

// Entry is a part of a report: the attempts of one execution that wait for one cause.
type Entry struct {
	Execution uint64            `json:"execution"`
	Job       string            `json:"job"`
	Fences    []execution.Fence `json:"fences"`
	Text      string            `json:"text"`
	Waited    time.Duration     `json:"waited_ns"` // the longest; not an instant, since clocks differ
}

// Report is a member's answer. It ends at its first nil. As a slice, it would decode any number of entries.
type Report [maxEntries]*Entry

// Entries returns what a member reports about an execution, the longest wait first. For execution 0, it reports the one
// of each job that has waited longest, with that cause only. source may be nil.
func Entries(source Source, execution uint64) (all []*Entry) {
	if source == nil {
		return nil
	}
	waits := source.PodWaits()
	slices.SortFunc(waits, func(a, b task.Wait) int { return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.Fence, b.Fence)) })
	entries := map[string]*Entry{}
	for _, w := range waits {
		key := w.Text
		if execution == 0 {
			key = w.Job
		} else if w.Execution != execution {
			continue
		}
		if entries[key] == nil {
			entries[key] = &Entry{Execution: w.Execution, Job: w.Job, Text: w.Text, Waited: time.Since(w.Since)}
			all = append(all, entries[key])
		}
		if e := entries[key]; e.Execution == w.Execution && e.Text == w.Text {
			e.Fences = append(e.Fences, w.Fence)
		}
	}
	return all[:min(len(all), maxEntries)]
}
