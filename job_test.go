package orrery

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

func TestScheduleSpec(t *testing.T) {
	created := noon.Add(123456789).In(time.FixedZone("elsewhere", 3600))
	cfg := ClusterConfig{Zone: "Europe/Berlin"}
	plain := ScheduleSpec{Text: "0 30 2 * * *", Zone: "Europe/Berlin", Name: "backup", Anchor: noon.UnixNano(), Stored: true}
	tests := map[string]struct {
		edit func(j *Job, want *ScheduleSpec)
	}{
		"the anchor is the second of creation": {func(j *Job, want *ScheduleSpec) {}},
		"the anchor is the start, exactly": {func(j *Job, want *ScheduleSpec) {
			j.StartsAt, want.StartsAt = noon.Add(time.Hour+1), noon.UnixNano()+3600e9+1
			want.Anchor = want.StartsAt
		}},
		"the end": {func(j *Job, want *ScheduleSpec) { j.ExpiresAt, want.ExpiresAt = noon.Add(1), noon.UnixNano()+1 }},
		"an end after the horizon's": {func(j *Job, want *ScheduleSpec) {
			j.ExpiresAt, want.ExpiresAt = time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC), horizonUntil*1e9
		}},
		"the job's zone": {func(j *Job, want *ScheduleSpec) { j.Timezone, want.Zone = "UTC", "UTC" }},
		"a zone in the text": {func(j *Job, want *ScheduleSpec) {
			j.Schedule, want.Text, want.Zone = "CRON_TZ=Asia/Tokyo @daily", "CRON_TZ=Asia/Tokyo @daily", ""
		}},
		"DST rules": {func(j *Job, want *ScheduleSpec) { j.DST, want.DST = DST{GapSkip, RepeatBoth}, DST{GapSkip, RepeatBoth} }},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			j, want := validJob(), plain
			test.edit(&j, &want)
			if got := j.ScheduleSpec(cfg, created); got != want {
				t.Errorf("got  %+v\nwant %+v", got, want)
			}
			if got := j.WithDefaults(cfg).ScheduleSpec(ClusterConfig{}, created); got != want {
				t.Errorf("with defaults, whatever the cluster's are now:\ngot  %+v\nwant %+v", got, want)
			}
		})
	}
}

// TestEveryBeginsAfterCreation: the anchor of a new job is not due.
func TestEveryBeginsAfterCreation(t *testing.T) {
	j := validJob()
	j.Schedule = "@every 1m"
	created := noon.Add(999_999_999)
	s, err := ParseSchedule(j.ScheduleSpec(ClusterConfig{}, created))
	if err != nil {
		t.Fatal(err)
	}
	if got, want := s.Next(created), noon.Add(time.Minute); !got.Equal(want) {
		t.Errorf("first due %s, want %s", got, want)
	}
}

func TestSameSchedule(t *testing.T) {
	tests := map[string]struct {
		edit func(*Job)
		same bool
	}{
		"what to run":                   {func(j *Job) { j.ExecutorConfig = map[string]string{"command": "true"} }, true},
		"disabling":                     {func(j *Job) { j.Disabled = true }, true},
		"the same start in other words": {func(j *Job) { j.StartsAt = j.StartsAt.In(time.FixedZone("elsewhere", 3600)) }, true},
		"the schedule":                  {func(j *Job) { j.Schedule = "0 31 2 * * *" }, false},
		"the zone":                      {func(j *Job) { j.Timezone = "UTC" }, false},
		"a gap":                         {func(j *Job) { j.DST.Gap = GapSkip }, false},
		"the start":                     {func(j *Job) { j.StartsAt = j.StartsAt.Add(1) }, false},
		"no start":                      {func(j *Job) { j.StartsAt = time.Time{} }, false},
		"the end":                       {func(j *Job) { j.ExpiresAt = noon }, false},
		"the name, from which ~ draws":  {func(j *Job) { j.Name = "other" }, false},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			before := validJob()
			before.StartsAt = noon
			after := before
			test.edit(&after)
			if before.SameSchedule(after) != test.same || after.SameSchedule(before) != test.same {
				t.Errorf("same schedule: %t and %t; want %t both ways", before.SameSchedule(after), after.SameSchedule(before), test.same)
			}
		})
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

func needsOf(edges string) func(string) []string {
	needs := map[string][]string{}
	for _, edge := range strings.Fields(edges) {
		job, need, _ := strings.Cut(edge, ">")
		needs[job] = append(needs[job], need)
	}
	return func(job string) []string { return needs[job] }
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
	if !HaveCommonRoot([]string{"0", "1", "2"}, func(job string) []string { return needs[job] }) || Depths(needs)["0"] != length {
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
