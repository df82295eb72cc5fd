package httpapi_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// after returns the definition of a job that needs others.
func after(name string, parents ...string) string {
	var needs []string
	for _, parent := range parents {
		needs = append(needs, fmt.Sprintf(`{"job":%q}`, parent))
	}
	return fmt.Sprintf(`{"name":%q,"needs":[%s],"executor":"shell","executor_config":{"command":"true"}}`,
		name, strings.Join(needs, ","))
}

func (m *member) versions() string {
	var all []string
	for _, j := range as[[]api.Job](m.ask("GET", "/v1/jobs", "").want(200, "")) {
		all = append(all, fmt.Sprintf("%s%d", j.Name, j.Version))
	}
	return strings.Join(all, " ")
}

// A list is applied atomically: a rejected one changes nothing.
func TestApplyIsAtomic(t *testing.T) {
	for name, test := range map[string]struct {
		there  []string
		list   string
		status int
		want   string // the jobs afterwards, with their versions
	}{
		"a child and its other parent each lose a parent": {
			[]string{jobJSON("e", "true"), after("c", "e"), after("d", "c", "e")},
			`[` + jobJSON("c", "true") + `,` + after("d", "c") + `]`, 200, "c2 d2 e1",
		},
		"two jobs change parents together": {
			[]string{jobJSON("e", "true"), jobJSON("f", "true"), after("c", "e"), after("d", "c", "e")},
			`[` + after("c", "f") + `,` + after("d", "c", "f") + `]`, 200, "c2 d2 e1 f1",
		},
		"a job in the way is pruned": {
			[]string{jobJSON("e", "true"), after("c", "e"), after("d", "c", "e")},
			`{"prune":true,"jobs":[` + jobJSON("e", "true") + `,` + jobJSON("c", "true") + `]}`, 200, "c2 e1",
		},
		"a job of no list is in the way": {
			[]string{jobJSON("e", "true"), after("c", "e"), after("d", "c", "e")},
			`[` + jobJSON("a", "true") + `,` + jobJSON("c", "true") + `]`, 400, "c1 d1 e1",
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := newWorld(t).a
			for _, j := range test.there {
				m.ask("POST", "/v1/jobs", j).want(201, "")
			}
			for _, path := range []string{"/v1/jobs:plan", "/v1/jobs:apply"} {
				m.ask("POST", path, test.list).want(test.status, "")
			}
			if got := m.versions(); got != test.want {
				t.Errorf("there are %s, want %s", got, test.want)
			}
		})
	}
}

// A concurrent edit of a job is not overwritten, and the rest of the list is not applied either.
func TestApplyDetectsConcurrentEdits(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "true")).want(201, "")
	for name, there := range map[string]string{"changed": "a", "created": "b"} {
		before := w.a.versions()
		w.a.before = func() { w.b.ask("POST", "/v1/jobs", jobJSON(there, "say "+name)).want(201, "") }
		w.a.ask("POST", "/v1/jobs:apply", `[`+jobJSON("a", "false")+`,`+jobJSON("b", "false")+`,`+jobJSON("c", "false")+`]`).
			want(409, "nothing was changed: job \""+there+"\"")
		if after := w.a.versions(); after == before || strings.Contains(after, "c") {
			t.Errorf("%s: %s, and before %s", name, after, before)
		}
		w.a.ask("GET", "/v1/jobs/"+there, "").want(200, "say "+name)
	}
}

// A list is applied once per key. A retry keeps later changes by others, even if the first try changed nothing or
// the list is no longer valid.
func TestApplyRetryUndoesNothing(t *testing.T) {
	long := make([]string, 700)
	for i := range long {
		long[i] = jobJSON(fmt.Sprintf("a%03d", i), "true", fmt.Sprintf(`"description":%q`, strings.Repeat("x", 500)))
	}
	for name, list := range map[string]string{
		"a list": `{"prune":true,"jobs":[` + jobJSON("a", "true") + `,` + after("b", "a") + `]}`,
		"a long one": `{"prune":true,"jobs":[` + jobJSON("a", "true") + `,` +
			after("b", "a") + `,` + strings.Join(long, ",") + `]}`,
	} {
		for _, there := range []bool{false, true} {
			t.Run(fmt.Sprint(name, there), func(t *testing.T) {
				m := newWorld(t).a
				m.ask("POST", "/v1/jobs", jobJSON("old", "true")).want(201, "")
				if there {
					m.ask("POST", "/v1/jobs:apply", list).want(200, "")
				}
				first := changesOf(m.ask("POST", "/v1/jobs:apply", list, "Idempotency-Key: k").want(200, ""))
				m.ask("POST", "/v1/jobs", jobJSON("b", "false")).want(201, "")
				m.ask("POST", "/v1/jobs", jobJSON("new", "true")).want(201, "")
				m.ask("POST", "/v1/jobs", jobJSON("old", "true")).want(201, "")
				m.ask("DELETE", "/v1/jobs/a", "").want(200, "")
				is := m.versions()
				for _, also := range []string{"", "pause"} {
					if also != "" {
						m.ask("POST", "/v1/pause", "").want(200, "")
					}
					again := changesOf(
						m.ask("POST", "/v1/jobs:apply", list, "Idempotency-Key: k").want(200, `"applied":true`),
					)
					if !slices.Equal(again, first) {
						t.Errorf("%s: the second answer is %q, the first %q", also, again, first)
					}
				}
				if now := m.versions(); now != is {
					t.Errorf("the second time changed %s to %s", is, now)
				}
			})
		}
	}
}

// changesOf returns the creations, updates and deletions of a plan.
func changesOf(r reply) (changes []string) {
	for _, c := range as[api.Plan](r).Changes {
		if c.Action != api.ActionNone {
			changes = append(changes, c.Action+" "+c.Name)
		}
	}
	return changes
}
