package repotest

import (
	"flag"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/instrument"
)

// The files in testdata/released list what programs may rely on: the exported names, commands, flags,
// configuration keys, routes, scenarios and alerts of the releases. Every later release must keep them. The lists that
// are not read here are read by the tests of their packages.
const (
	releasedNames     = "internal/repotest/testdata/released/api.txt"
	releasedScenarios = "internal/repotest/testdata/released/scenarios.txt"

	// unreleasedNames lists what is exported but in no release yet. It may still change.
	unreleasedNames = "internal/repotest/testdata/unreleased.txt"
)

// notKept lists the released facts that no longer hold, each for its reason.
var notKept = []string{
	"store const Version untyped int = 7", // it counts the versions of Apply
	"store const Version untyped int = 8",
}

var release = flag.String("release", "", "add the exported names of the release in this `folder` to the released ones")

// Every released name keeps its type, signature or value, a comparable type stays so, and no interface gains a
// method. Nothing else is exported unless it is listed.
func TestExportedNamesAreListed_golden(t *testing.T) {
	released := readLines(t, releasedNames)
	if *release != "" {
		released = withRelease(released, loadAPI(t, *release).facts)
		writeLines(t, releasedNames, released)
	}
	now := loadAPI(t, ".")
	broken, added := now.compare(released)
	for _, fact := range broken {
		if !slices.Contains(notKept, fact) {
			t.Errorf("gone or changed: %s", fact)
		}
	}
	for _, fact := range now.leaks() {
		t.Errorf("uses an internal type that has no public name: %s", fact)
	}
	if (*update || *release != "") && !t.Failed() {
		writeLines(t, unreleasedNames, added)
	}
	listed := readLines(t, unreleasedNames)
	for _, fact := range missingFrom(listed, added) {
		t.Errorf("newly public; if that is intended, make golden lists it: %s", fact)
	}
	for _, fact := range missingFrom(added, listed) {
		t.Errorf("no longer public; make golden removes it from %s: %s", unreleasedNames, fact)
	}
}

func TestReleasedScenariosAreThere(t *testing.T) {
	for _, name := range readLines(t, releasedScenarios) {
		if _, err := os.Stat(name); err != nil {
			t.Error(err)
		}
	}
}

// TestPlantedChangesAreFound shows that the comparison has teeth, and that it accepts what breaks no program.
func TestPlantedChangesAreFound(t *testing.T) {
	const inner = "type T struct{ A int }; func (T) M(t T) {}; const C = 1"
	for name, c := range map[string]struct{ before, after, inner, broken, added, leaks string }{
		"a type becomes an alias": {before: inner, after: "type T = in.T; const C = in.C", inner: inner},
		"an alias of another name": {
			before: "type T int; func F(T) {}",
			after:  "type T = in.U; func F(in.U) {}",
			inner:  "type U int",
		},
		"a parameter is renamed": {before: "func F(a func(b int)) {}", after: "func F(c func(int)) {}"},
		"a private field":        {before: "type T struct{}", after: "type T struct{ a int }"},
		"a type is renamed": {before: "type A []int; func F(A) {}", after: "type B []int; type A = B; func F(B) {}",
			added: ". type B []int"},

		"a name is gone": {before: "func F() {}", broken: ". func F()"},
		"a signature": {
			before: "func F(...int) {}",
			after:  "func F([]int) {}",
			broken: ". func F(...int)",
			added:  ". func F([]int)",
		},
		"a constant's value": {
			before: "const C = 1",
			after:  "const C = in.C",
			inner:  "const C = 2",
			broken: ". const C untyped int = 1",
			added:  ". const C untyped int = 2",
		},
		"a constant's type": {
			before: "const C = 1",
			after:  "const C int = 1",
			broken: ". const C untyped int = 1",
			added:  ". const C int = 1",
		},
		"a variable's type": {
			before: "var V = 1",
			after:  "var V = 1.0",
			broken: ". var V int",
			added:  ". var V float64",
		},
		"a field's type": {
			before: "type T struct{ A int }",
			after:  "type T struct{ A uint }",
			broken: ". field T.A int",
			added:  ". field T.A uint",
		},
		"no longer comparable": {
			before: "type T struct{}",
			after:  "type T struct{ a []int }",
			broken: ". comparable T",
		},
		"a pointer receiver": {
			before: "type T int; func (T) M() {}",
			after:  "type T int; func (*T) M() {}",
			broken: ". method T.M()",
			added:  ". method (*T).M()",
		},
		"an interface grows": {
			before: "type I interface{}",
			after:  "type I interface{ m() }",
			broken: ". type I interface{}",
			added:  ". type I interface{m}",
		},
		"a promoted field goes": {
			before: "type e struct{ A int }; type T struct{ e }",
			after:  "type T struct{}",
			broken: ". field T.A int",
		},

		"an alias publishes a method": {
			before: "type T int",
			after:  "type T = in.T",
			inner:  "type T int; func (T) M() {}",
			added:  ". method T.M()",
		},
		"an alias publishes a field": {
			before: "type T struct{}",
			after:  "type T = in.T",
			inner:  "type T struct{ A int }",
			added:  ". field T.A int",
		},
		"an embedded type's method": {
			before: "type T struct{}",
			after:  "type e struct{}; func (e) M() {}; type T struct{ e }",
			added:  ". method T.M()",
		},
		"an internal type leaks": {
			after: "var V in.T",
			inner: "type T int",
			added: ". var V internal/in.T",
			leaks: ". var V internal/in.T",
		},
	} {
		t.Run(name, func(t *testing.T) {
			after := plantedAPI(t, c.after, c.inner)
			broken, added := after.compare(plantedAPI(t, c.before, "").facts)
			got := [3]string{strings.Join(broken, "; "), strings.Join(added, "; "), strings.Join(after.leaks(), "; ")}
			if want := [3]string{c.broken, c.added, c.leaks}; got != want {
				t.Errorf("broken, added and leaked are %q, want %q", got, want)
			}
		})
	}
}

// withRelease adds the facts of a release to those of the earlier ones. The new release has the last word on the
// names that it has.
func withRelease(earlier, facts []string) []string {
	has := map[string]bool{}
	for _, fact := range facts {
		has[subjectOf(fact)] = true
	}
	earlier = slices.DeleteFunc(earlier, func(fact string) bool { return has[subjectOf(fact)] })
	return slices.Sorted(slices.Values(append(earlier, facts...)))
}

var factSubject = regexp.MustCompile(`^(\S+ )\w+ (?:\(\*)?(\w+)\)?(\.\w+)?.*`)

// subjectOf returns the folder and name that a fact is about, such as "store State.Job".
func subjectOf(fact string) string { return factSubject.ReplaceAllString(fact, "$1$2$3") }

// missingFrom returns the lines that list lacks, sorted.
func missingFrom(list, lines []string) []string {
	missing := map[string]bool{}
	for _, line := range lines {
		missing[line] = true
	}
	for _, line := range list {
		delete(missing, line)
	}
	return slices.Sorted(maps.Keys(missing))
}

func readText(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func readLines(t *testing.T, file string) []string {
	t.Helper()
	return strings.FieldsFunc(readText(t, file), func(r rune) bool { return r == '\n' })
}

func writeLines(t *testing.T, file string, lines []string) {
	t.Helper()
	if err := os.WriteFile(file, []byte(strings.Join(append(lines, ""), "\n")), 0o644); err != nil {
		t.Fatal(err)
	}
}

// Recordings and traces write each type of the domain under its public name.
func TestTypesAreWrittenUnderTheirPublicNames(t *testing.T) {
	aliases := loadAPI(t, ".").names
	for declared, public := range aliases {
		if got := instrument.PublicName(declared.Pkg().Name() + "." + declared.Name()); got != public {
			t.Errorf("%s is written as %s", public, got)
		}
	}
	if len(aliases) < 80 {
		t.Errorf("only %d aliases were read: this test no longer sees the root", len(aliases))
	}
}
