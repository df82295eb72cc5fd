package job

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	_ "github.com/orrery-scheduler/orrery/internal/fixedseed"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

var german = schedule.NewCalendars(schedule.Calendar{Name: "de-holidays", Dates: []string{
	"2027-03-26 Good Friday", "2027-03-29 Easter Monday", "2027-05-06 Ascension",
	"2027-05-17 Whit Monday", "12-25..12-26 Christmas", "01-01 New Year",
}})

var workingDays = []string{"SAT,SUN", "de-holidays"}

func date(text string) schedule.Date { return must(schedule.ParseDate(text)) }

// onDays returns a valid job in Berlin.
func onDays(text string, days schedule.Days) Job {
	j := validJob()
	j.Schedule = text
	j.Timezone = "Europe/Berlin"
	j.Days = days
	return j
}

func needsOf(edges string) func(string) []string {
	needs := map[string][]string{}
	for edge := range strings.FieldsSeq(edges) {
		job, need, _ := strings.Cut(edge, ">")
		needs[job] = append(needs[job], need)
	}
	return func(job string) []string { return needs[job] }
}

func TestWaitWarnings(t *testing.T) {
	others := map[string]Job{
		"daily":    onDays("@daily", schedule.Days{}),
		"workdays": onDays("@daily", schedule.Days{Except: workingDays}),
		"manual":   onDays("@manually", schedule.Days{}),
		"phased":   onDays("@every 2d", schedule.Days{}),
	}
	j := onDays("30 8 * * MON-FRI", schedule.Days{})
	j.WaitFor = []Need{{Job: "daily"}, {Job: "workdays"}, {Job: "manual"}, {Job: "phased"}, {Job: "unknown"}}
	got := j.WaitWarnings(
		ClusterConfig{Calendars: german},
		date("2027-01-02").Start(time.UTC),
		func(name string) (Job, bool) { j, ok := others[name]; return j, ok },
	)
	if len(got) != 1 || !strings.Contains(got[0], `"workdays": is not due on 4 dates`) ||
		!strings.Contains(got[0], "Friday 2027-03-26") {
		t.Errorf("got %q", got)
	}
}

func TestFindCycle(t *testing.T) {
	tests := map[string]struct {
		edges string // "a>b a>c": a needs b and c, in this order
		want  string
	}{
		"alone":                              {"", ""},
		"a chain is not a cycle":             {"a>b b>c", ""},
		"a diamond is not a cycle":           {"a>b a>c b>d c>d", ""},
		"itself":                             {"a>a", "a a"},
		"two":                                {"a>b b>a", "a b a"},
		"the way there and back":             {"a>b b>c c>d d>a", "a b c d a"},
		"the shortest":                       {"a>b b>c c>a a>d d>a", "a d a"},
		"the first named of the shortest":    {"a>c a>b b>d c>d d>a", "a c d a"},
		"one step in, the first named again": {"a>b b>y b>x x>a y>a", "a b y a"},
		"a cycle among other jobs does not count": {"a>b b>c c>b", ""},
		"what it needs may be unknown":            {"a>nowhere", ""},
		"needing one twice is one":                {"a>b a>b b>a", "a b a"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			got := strings.Join(FindCycle("a", needsOf(test.edges)), " ")
			if got != test.want {
				t.Errorf("got %q, want %q", got, test.want)
			}
		})
	}
}

// The result is compared with the transitive closure.
func TestFindCycleAgainstClosure(t *testing.T) {
	const jobs = 7
	rapid.Check(t, func(t *rapid.T) {
		var needs [jobs][]int
		var steps [jobs][jobs]int // of the shortest path; 0: none
		for _, edge := range rapid.SliceOfN(rapid.IntRange(0, jobs*jobs-1), 0, 14).Draw(t, "edges") {
			from, to := edge/jobs, edge%jobs
			needs[from] = append(needs[from], to)
			steps[from][to] = 1
		}
		for via := range jobs {
			for from := range jobs {
				for to := range jobs {
					a, b := steps[from][via], steps[via][to]
					if a > 0 && b > 0 && (steps[from][to] == 0 || a+b < steps[from][to]) {
						steps[from][to] = a + b
					}
				}
			}
		}
		for from := range jobs {
			cycle := FindCycle(fmt.Sprint(from), func(job string) []string {
				var names []string
				for _, need := range needs[job[0]-'0'] {
					names = append(names, fmt.Sprint(need))
				}
				return names
			})
			if max(len(cycle)-1, 0) != steps[from][from] {
				t.Fatalf("from %d: %v; the shortest way back has %d steps", from, cycle, steps[from][from])
			}
			for i := range max(len(cycle)-1, 0) {
				if !slices.Contains(needs[cycle[i][0]-'0'], int(cycle[i+1][0]-'0')) {
					t.Fatalf("from %d: %v: %s does not need %s", from, cycle, cycle[i], cycle[i+1])
				}
			}
			if cycle != nil && (cycle[0] != fmt.Sprint(from) || cycle[0] != cycle[len(cycle)-1]) {
				t.Fatalf("from %d: %v does not begin and end there", from, cycle)
			}
		}
	})
}

// TestACommonRootInALongChain would take minutes in quadratic time.
func TestACommonRootInALongChain(t *testing.T) {
	const length = 100_000
	needs := map[string][]string{}
	for i := range length {
		needs[strconv.Itoa(i)] = []string{strconv.Itoa(i + 1)}
	}
	if !HaveCommonRoot([]string{"0", "1", "2"}, func(job string) []string { return needs[job] }) ||
		Depths(needs)["0"] != length {
		t.Errorf("no common root, or a depth of %d", Depths(needs)["0"])
	}
}

func TestFindCycleInALongChain(t *testing.T) {
	const length = 100_000
	cycle := FindCycle("0", func(job string) []string {
		var n int
		fmt.Sscan(job, &n)
		return []string{fmt.Sprint((n + 1) % length)}
	})
	if len(cycle) != length+1 {
		t.Errorf("a cycle of %d jobs has %d names; want its first again at the end", length, len(cycle))
	}
}
