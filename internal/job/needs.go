package job

import (
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
)

// Join says when a job with several Needs runs.
type Join uint8

const (
	JoinAll Join = iota // after all have ended as required
	JoinAny             // after the first one, once per root execution
)

// Need makes a job run after Job has ended with an outcome that matches On.
type Need struct {
	Job string
	On  NeedOn
}

// NeedOn selects the outcomes that start a dependent job. Skipped and cancelled match only
// NeedAlways.
type NeedOn uint8

const (
	NeedSuccess NeedOn = iota
	NeedFailure        // or a loss
	NeedLost
	NeedAlways
)

// Matches reports whether a parent's outcome meets the need. Skipped and cancelled only meet NeedAlways.
func (w NeedOn) Matches(outcome execution.Outcome) bool {
	switch w {
	case NeedSuccess:
		return outcome == execution.OutcomeSucceeded
	case NeedFailure:
		return outcome == execution.OutcomeFailed || outcome == execution.OutcomeLost
	case NeedLost:
		return outcome == execution.OutcomeLost
	}
	return w == NeedAlways
}

// FindCycle returns the shortest cycle of needs through name, as a path of job names that
// begins and ends with name, or nil if there is none. needs returns the jobs that a job runs
// after, nil for unknown jobs. Among equally short cycles, the order of needs decides.
func FindCycle(name string, needs func(job string) []string) []string {
	reachedFrom := map[string]string{}
	for queue := []string{name}; len(queue) > 0; queue = queue[1:] {
		job := queue[0]
		for _, need := range needs(job) {
			if need == name {
				return pathBack(name, job, reachedFrom)
			}
			if _, seen := reachedFrom[need]; !seen {
				reachedFrom[need] = job
				queue = append(queue, need)
			}
		}
	}
	return nil
}

// pathBack walks from last, which needs name, back to the start of the search.
func pathBack(name, last string, reachedFrom map[string]string) []string {
	path := []string{name}
	for job := last; job != name; job = reachedFrom[job] {
		path = append(path, job)
	}
	path = append(path, name)
	slices.Reverse(path)
	return path
}

// HaveCommonRoot reports whether jobs have a common root: a job that each of them is or runs
// after, directly or indirectly. A job that needs them all is decided once per execution of
// that root. jobs must not be empty; needs is as for [FindCycle].
func HaveCommonRoot(jobs []string, needs func(job string) []string) bool {
	common, _ := ancestors(jobs[0], needs)
	for _, job := range jobs[1:] {
		_, those := ancestors(job, needs)
		common = slices.DeleteFunc(common, func(name string) bool { return !those[name] })
	}
	return len(common) > 0
}

// ancestors returns a job and all that it runs after, at any distance, as a list and as a set.
func ancestors(name string, needs func(string) []string) (all []string, set map[string]bool) {
	all, set = []string{name}, map[string]bool{name: true}
	for i := 0; i < len(all); i++ {
		for _, need := range needs(all[i]) {
			if !set[need] {
				all = append(all, need)
				set[need] = true
			}
		}
	}
	return all, set
}

// Depths returns the length of the longest dependency chain below each job. Jobs of depth 0 need
// no others, so writing jobs by ascending depth writes parents first. needs maps each job to the
// jobs it runs after. A chain ends where it closes a cycle.
func Depths(needs map[string][]string) map[string]int {
	depths := make(map[string]int, len(needs))
	type visit struct {
		job         string
		next, depth int32 // the next need to visit, and the depth from the earlier ones
	}
	var path []visit // recursion would take ten times the memory for a long chain
	for _, job := range slices.Sorted(maps.Keys(needs)) {
		if _, known := depths[job]; !known {
			depths[job] = 0
			path = append(path, visit{job: job})
		}
		for len(path) > 0 {
			v := &path[len(path)-1]
			if int(v.next) == len(needs[v.job]) {
				depths[v.job] = int(v.depth)
				path = path[:len(path)-1]
				continue
			}
			need := needs[v.job][v.next]
			if depth, known := depths[need]; known {
				v.next = v.next + 1
				v.depth = max(v.depth, int32(depth)+1)
			} else {
				depths[need] = 0
				path = append(path, visit{job: need})
			}
		}
	}
	return depths
}
