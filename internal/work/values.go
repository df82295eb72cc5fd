package work

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// CompareValues notes in s how the values after, of a new execution, differ from the values before, of the execution
// that has left the work. A written value that only has a new name is not dropped.
func CompareValues(s *orrerypb.Standing, before, after []*orrerypb.Value) {
	for _, now := range after {
		was := valueNamed(before, now.Name)
		switch {
		case IsWritten(now):
		case was == nil, IsWritten(was):
			s.Defaulted = append(s.Defaulted, now.Name)
		case was.Value != now.Value:
			s.Edited = append(s.Edited, &orrerypb.EditedDefault{Name: now.Name, Before: was.Value, After: now.Value})
		}
	}
	for _, was := range before {
		keeps := func(now *orrerypb.Value) bool {
			isSame := !was.Secret && now.Value == was.Value
			if now.Name == was.Name {
				return IsWritten(now) || isSame
			}
			return isSame && valueNamed(before, now.Name) == nil
		}
		if IsWritten(was) && !slices.ContainsFunc(after, keeps) {
			s.Dropped = append(s.Dropped, was)
		}
	}
}

// IsWritten reports whether a person or a job has given a value, so that it is not the default.
func IsWritten(v *orrerypb.Value) bool { return v.Source != string(job.SourceDefault) }

// valueNamed returns the value with the given name, or nil.
func valueNamed(values []*orrerypb.Value, name string) *orrerypb.Value {
	if i := slices.IndexFunc(values, func(v *orrerypb.Value) bool { return v.Name == name }); i >= 0 {
		return values[i]
	}
	return nil
}

// CountMatches returns how many of the changed values, by name, an execution with the given values had been given
// already. A name that the execution did not know matches by its text, since the parameter may have been renamed.
func CountMatches(values []*orrerypb.Value, changed map[string]string) (n int) {
	for _, v := range values {
		matches := false
		for name, text := range changed {
			matches = matches || (text == v.Value && (name == v.Name || valueNamed(values, name) == nil))
		}
		if matches && IsWritten(v) && !v.Secret {
			n++
		}
	}
	return n
}

// FormerValues returns the values, by parameter, with which a retry does the same work as before an edit, or nil. They
// are the former defaults, and the values of parameters that seem renamed: a job has lost one, and gained one.
func FormerValues(s *orrerypb.Standing) map[string]string {
	former := map[string]string{}
	for _, e := range s.GetEdited() {
		former[e.Name] = e.Before
	}
	for _, job := range append([]*orrerypb.Standing{s}, s.GetLater()...) {
		if len(job.GetDropped()) == 1 && len(job.Defaulted) == 1 && !job.Dropped[0].Secret {
			former[job.Defaulted[0]] = job.Dropped[0].Value
		}
	}
	if len(former) == 0 {
		return nil
	}
	return former
}
