package repotest

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// reasonsForNames has a line "FOLDER NAME: REASON" for each name that the insides have exported since the last release.
const reasonsForNames = "internal/repotest/testdata/reasons.txt"

// insides are public only because cmd and sim need them. Each name that they release narrows every later change.
var insides = []string{"actors", "store"}

func TestNewNamesOfTheInsidesHaveAReason(t *testing.T) {
	for _, problem := range unreasoned(
		readLines(t, releasedNames), loadAPI(t, ".").facts, readLines(t, reasonsForNames),
	) {
		t.Errorf("%s: %s", reasonsForNames, problem)
	}
}

// unreasoned compares the new names of the insides with the lines of the list, and returns what is wrong.
func unreasoned(released, facts, lines []string) (problems []string) {
	isNew := map[string]bool{}
	for _, fact := range facts {
		folder, _, _ := strings.Cut(fact, " ")
		if top, _, _ := strings.Cut(folder, "/"); slices.Contains(insides, top) {
			isNew[subjectOf(fact)] = true
		}
	}
	for _, fact := range released {
		delete(isNew, subjectOf(fact))
	}
	for _, line := range lines {
		if strings.HasPrefix(line, "#") {
			continue
		}
		name, reason, _ := strings.Cut(line, ":")
		switch {
		case !isNew[name]:
			problems = append(problems, fmt.Sprintf("%q is released, not exported, or listed twice: remove its line",
				name))
		case strings.TrimSpace(reason) == "":
			problems = append(problems, fmt.Sprintf("%q has no reason: write it after a colon", name))
		}
		delete(isNew, name)
	}
	for _, name := range slices.Sorted(maps.Keys(isNew)) {
		problems = append(problems, fmt.Sprintf(`%q is newly public: unexport it, move it below an internal (see ARCHITECTURE.md), or add the line "%s: REASON"`, name, name))
	}
	return problems
}

func TestPlantedNamesOfTheInsidesAreFound(t *testing.T) {
	const before = "type T struct{}; const Version = 7"
	for name, c := range map[string]struct{ folder, after, list, want string }{
		"a function":           {"store", before + "; func F() {}", "", `"store F" is newly public`},
		"a field":              {"actors", "type T struct{ A int }", "", `"actors T.A" is newly public`},
		"a method":             {"store", before + "; func (*T) M() {}", "", `"store T.M" is newly public`},
		"an alias":             {"actors", before + "; type U = in.U", "", `"actors U" is newly public`},
		"a folder below":       {"store/logtest", before + "; var V int", "", `"store/logtest V" is newly public`},
		"an empty reason":      {"store", before + "; func F() {}", "store F: ", `"store F" has no reason`},
		"no colon":             {"store", before + "; func F() {}", "store F", `"store F" has no reason`},
		"a name that is gone":  {"store", before, "store F: cmd calls it", `"store F" is released, not exported`},
		"a released name":      {"store", before, "store T: cmd uses it", `"store T" is released`},
		"a reason":             {"store", before + "; func F() {}", "store F: it reads private records", ""},
		"a new value":          {"store", "type T struct{}; const Version = 8", "", ""},
		"outside the insides":  {"sim", before + "; func F() {}", "", ""},
		"a name that is alike": {"storefront", before + "; func F() {}", "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			factsOf := func(text string) (facts []string) {
				for _, fact := range plantedAPI(t, text+"; var _ in.U", "type U int").facts {
					facts = append(facts, c.folder+strings.TrimPrefix(fact, "."))
				}
				return facts
			}
			got := unreasoned(factsOf(before), factsOf(c.after), slices.Collect(strings.Lines(c.list)))
			if len(got) != min(len(c.want), 1) || (c.want != "" && !strings.HasPrefix(got[0], c.want)) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
