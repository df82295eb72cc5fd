package merge

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// A scenario allows less in names than a cluster: one of its jobs cannot be called crash or Übung, and
// no tag has the value 10.0.0.1:6868. This file gives such things other names.

// spoken are the names in a scenario of what has other names in the cluster.
type spoken struct {
	names map[string]string
	taken map[string]bool
	fits  func(name string) bool
}

func newSpoken(fits func(name string) bool) spoken {
	return spoken{names: map[string]string{}, taken: map[string]bool{}, fits: fits}
}

// jobNames accepts what the language does.
func jobNames() spoken {
	return newSpoken(func(name string) bool {
		_, err := scenario.Parse("", []byte("members 1 server\nlasts 1s\njob "+name+" manually\n"))
		return err == nil
	})
}

// tagNames are for keys and values. A value that is a number is one, and no count.
func tagNames() spoken {
	return newSpoken(func(name string) bool {
		_, err := scenario.Parse("", []byte("members 1 server\nlasts 1s\ntag m1 "+name+"="+name+"\n"))
		return err == nil
	})
}

// maxSpoken leaves room for a number in what the language takes for a name.
const maxSpoken = 80

// of returns the name in the scenario, always the same one.
func (s spoken) of(name string) string {
	if known, ok := s.names[name]; ok {
		return known
	}
	base := name
	if strings.ContainsAny(name, " \t\n#") || !s.fits(name) {
		base = strings.Map(func(r rune) rune {
			if r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '.' || r == '-' || r == '_' {
				return r
			}
			return '_'
		}, name)
		base = base[:min(len(base), maxSpoken)]
		if !s.fits(base) {
			base = "a-" + base // a verb
		}
	}
	say := base
	for n := 2; s.taken[say]; n++ {
		say = fmt.Sprintf("%s.%d", base, n)
	}
	s.names[name], s.taken[say] = say, true
	return say
}

// renamed lists the jobs whose names had to change, in the order of their lines.
func (s spoken) renamed(jobs []string) (list []string) {
	for _, name := range jobs {
		if say := s.names[name]; say != name {
			list = append(list, fmt.Sprintf("%s is %s", name, say))
		}
	}
	return list
}

// places returns where a job runs. The text after the last colon of a tag is a number of members if the
// cluster takes it for one; else it is part of the value, such as the port of an address.
func places(def orrery.Job) (on []scenario.Place) {
	for key, value := range def.Tags {
		count := orrery.Placement{Tags: map[string]string{"": value}}.Count()
		if one, isCount := strings.CutSuffix(strings.ReplaceAll(value, " ", ""), ":"+strconv.Itoa(count)); isCount {
			on = append(on, scenario.Place{Key: key, Value: one, Count: count})
		} else {
			on = append(on, scenario.Place{Key: key, Value: value})
		}
	}
	slices.SortFunc(on, func(a, b scenario.Place) int { return strings.Compare(a.Key, b.Key) })
	return on
}

// speak gives everything in the scenario a name that it can have.
func (w *writer) speak() {
	jobs, keys, values := jobNames(), tagNames(), tagNames()
	var names []string
	job := func(j *scenario.Job) {
		names = append(names, j.Name)
		j.Name = jobs.of(j.Name)
		for i := range j.Schedule.Needs {
			j.Schedule.Needs[i].Job = jobs.of(j.Schedule.Needs[i].Job)
		}
		for i, p := range j.On {
			j.On[i].Key, j.On[i].Value = keys.of(p.Key), values.of(plain(p.Value))
		}
	}
	for i := range w.s.Jobs {
		job(&w.s.Jobs[i])
	}
	for i := range w.s.Steps {
		step := &w.s.Steps[i]
		if step.Verb == scenario.StepPut {
			job(&step.Put)
		}
		if step.Job != "" {
			step.Job = jobs.of(step.Job)
		}
	}
	for i, t := range w.s.Tags {
		w.s.Tags[i].Key, w.s.Tags[i].Value = keys.of(t.Key), values.of(plain(t.Value))
	}
	slices.Sort(names)
	if renamed := jobs.renamed(slices.Compact(names)); renamed != nil {
		w.s.About += " Of the jobs " + strings.Join(renamed, ", ") + "."
	}
}

// plain returns what is compared of a tag's value.
func plain(value string) string { return strings.ToLower(strings.TrimSpace(value)) }
