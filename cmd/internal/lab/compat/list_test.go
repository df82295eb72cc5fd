package compat

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// anyStep stands for all steps, in a line about a field that many of them show.
const anyStep = "*"

// excuse is a line of the list: one difference from one release.
type excuse struct {
	line                      int
	release, step, difference string
}

// finding is a difference that a step showed.
type finding struct{ side, step, difference string }

func parseList(text string) (list []excuse, err error) {
	var reason, release, step string
	for i, line := range strings.Split(text, "\n") {
		switch {
		case line == "":
			reason, step = "", ""
		case line[0] == '#':
		case strings.HasPrefix(line, "\t\t") && step != "":
			list = append(list, excuse{i + 1, release, step, line[2:]})
		case line[0] == '\t' && reason != "":
			release, step, _ = strings.Cut(line[1:], ": ")
			if rank(release) < 0 || step == "" {
				return nil, fmt.Errorf("differences.txt:%d: want a release and a step, as in 1.0.0: GET /v1/jobs", i+1)
			}
		case strings.HasPrefix(line, "wrong: "), strings.HasPrefix(line, "conflict: "):
			reason, step = line, ""
		default:
			return nil, fmt.Errorf("differences.txt:%d: want a reason after wrong: or conflict:, below it steps, and below each its differences", i+1)
		}
	}
	return list, nil
}

func readList(t *testing.T) []excuse {
	list, err := parseList(read(t, "testdata/differences.txt"))
	if err != nil {
		t.Fatal(err)
	}
	return list
}

func (e excuse) matches(f finding) bool {
	if e.step != anyStep {
		return e.step == f.step && e.difference == f.difference
	}
	path, values, _ := strings.Cut(f.difference, ": ")
	end, allowed, _ := strings.Cut(e.difference, ": ")
	return strings.HasPrefix(end, ".") && strings.HasSuffix(path, end) && values == allowed
}

// review returns a complaint for the findings that the list does not excuse, and for each line that excuses nothing.
// A line excuses its difference once on each side, unless it is about any step.
func review(list []excuse, release string, findings []finding) (complaints []string) {
	list = slices.DeleteFunc(slices.Clone(list), func(e excuse) bool { return e.release != release })
	used := map[int][]string{} // the sides, by line
	unexcused := map[string]string{}
	for _, f := range findings {
		i := slices.IndexFunc(list, func(e excuse) bool {
			return e.matches(f) && (e.step == anyStep || !slices.Contains(used[e.line], f.side))
		})
		if i >= 0 {
			used[list[i].line] = append(used[list[i].line], f.side)
		} else {
			unexcused[fmt.Sprintf("%s differs:\n\t%s: %s", f.side, release, f.step)] += "\n\t\t" + f.difference
		}
	}
	for _, heading := range slices.Sorted(maps.Keys(unexcused)) {
		complaints = append(complaints, heading+unexcused[heading])
	}
	for _, e := range list {
		if used[e.line] == nil {
			complaints = append(complaints, fmt.Sprintf("differences.txt:%d no longer matches: %s",
				e.line, e.difference))
		}
	}
	return complaints
}

// These begin the steps of the list that are about a stored definition, or a story.
const (
	storedStep = "stored "
	storyStep  = "story "
)

func (e excuse) isAboutScript() bool {
	return !strings.HasPrefix(e.step, storedStep) && !strings.HasPrefix(e.step, storyStep)
}

func TestListNamesStepsOfTheScript(t *testing.T) {
	steps := readScript(t)
	for _, e := range readList(t) {
		compared := slices.ContainsFunc(steps, func(s *step) bool {
			return s.name == e.step && s.since <= rank(e.release)
		})
		if !compared && e.step != anyStep && e.isAboutScript() {
			t.Errorf("differences.txt:%d: the script has no step %q for %s", e.line, e.step, e.release)
		}
	}
}
