package job

import (
	"path"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/option"
)

// The source of a trigger is its kind and its main option: a pattern, subject, topic or queue. The other options say
// how to read it, and an edit of those keeps the trigger's position.

// Source returns the trigger without the options that only say how to read its source.
func (t Trigger) Source() Trigger {
	name := mainOption(t.Kind)
	return Trigger{Kind: t.Kind, Options: map[string]string{name: t.Options[name]}}
}

func mainOption(kind string) string {
	if set, known := option.OfTrigger(kind); known {
		return set.Options[0].Name
	}
	return ""
}

func selector(t Trigger) string { return t.Options[mainOption(t.Kind)] }

// TriggerEdit says what an edit of a job makes of its triggers. The numbers are positions in the former list.
type TriggerEdit struct {
	Continues []int // for each new trigger, the one with the same source; -1: none
	Ended     []int // those that none continues
}

// EditTriggers pairs the triggers of two versions of a job: first those that are equal, then those with
// the same source.
func EditTriggers(before, after []Trigger) TriggerEdit {
	e := TriggerEdit{Continues: make([]int, len(after))}
	for i, t := range after {
		e.Continues[i] = slices.IndexFunc(before, t.Equal)
	}
	for k, old := range before {
		for i := 0; i < len(after) && !slices.Contains(e.Continues, k); i++ {
			if e.Continues[i] < 0 && after[i].Source().Equal(old.Source()) {
				e.Continues[i] = k
			}
		}
		if !slices.Contains(e.Continues, k) {
			e.Ended = append(e.Ended, k)
		}
	}
	return e
}

// MayOverlap reports whether two triggers with different sources can select the same file or message. For patterns of
// files it may be true although they cannot.
func (t Trigger) MayOverlap(other Trigger) bool {
	if t.Kind != other.Kind || t.Kind != option.ExecutorNATS {
		return t.Kind == other.Kind && t.Kind == option.TriggerFile
	}
	x, y := strings.Split(selector(t), "."), strings.Split(selector(other), ".")
	for i := range min(len(x), len(y)) {
		if x[i] == ">" || y[i] == ">" {
			return true
		}
		if x[i] != y[i] && x[i] != "*" && y[i] != "*" {
			return false
		}
	}
	return len(x) == len(y)
}

// Selects reports whether a trigger takes the file with a path, or the message with a subject, topic or queue.
func (t Trigger) Selects(name string) bool {
	switch t.Kind {
	case option.TriggerFile: // as in a shell, a wildcard does not match the dot that begins a name
		matches, _ := path.Match(path.Clean(selector(t)), path.Clean(name))
		return matches && strings.Count(name, "/.") <= strings.Count(selector(t), "/.")
	case option.ExecutorNATS:
		x, y := strings.Split(selector(t), "."), strings.Split(name, ".")
		for i := range min(len(x), len(y)) {
			if x[i] == ">" {
				return true
			}
			if x[i] != y[i] && (x[i] != "*" || y[i] == ">") {
				return false
			}
		}
		return len(x) == len(y)
	}
	return selector(t) == name
}

// Covers reports whether a trigger takes all that another one does. For patterns of files it may be false
// although it does.
func (t Trigger) Covers(other Trigger) bool {
	wide, narrow := selector(t), selector(other)
	if t.Kind != other.Kind || wide == narrow {
		return t.Kind == other.Kind
	}
	if t.Kind == option.TriggerFile && strings.ContainsAny(narrow, `*?[\`) && strings.ContainsAny(wide, `?[]\`) {
		return false // only * can stand for a wildcard
	}
	return t.Selects(narrow)
}
