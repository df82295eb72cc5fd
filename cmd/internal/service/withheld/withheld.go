// Package withheld finds the variables that a job uses but does not inherit from its member's agent.
//
// Members report to each other the names of such variables. Values never leave a member, and clients only learn a name
// that one of their jobs uses.
package withheld

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

const (
	// cacheFor is how long the names of other members are cached. They only change when an agent restarts.
	cacheFor = 10 * time.Second

	// askTimeout is how long a request waits for the other members.
	askTimeout = time.Second
)

// Ask returns the sorted names that another member withholds; none if it does not answer.
type Ask func(ctx context.Context, member string) []string

// Names knows which variables each member withholds. It is safe for concurrent use.
type Names struct {
	ordinary, remote *cache // apart, so that a slow remote worker delays only the jobs that go to remote workers
}

// cache has the recent answers of some members.
type cache struct {
	self string
	own  []string
	ask  Ask

	lock    *semaphore.Weighted // held while members are asked
	answers map[string]answer
}

type answer struct {
	names []string
	at    time.Time
}

// New returns the names for the member self, which withholds the sorted names own.
func New(self string, own []string, ask Ask) *Names {
	empty := func() *cache {
		return &cache{self: self, own: own, ask: ask, lock: semaphore.NewWeighted(1), answers: map[string]answer{}}
	}
	return &Names{empty(), empty()}
}

// of returns the names that each of the members withholds.
func (n *cache) of(ctx context.Context, members []placement.Candidate) map[string][]string {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), askTimeout) // other callers share the answers
	defer cancel()
	all := map[string][]string{}
	if n.lock.Acquire(ctx, 1) == nil {
		defer n.lock.Release(1)
		maps.DeleteFunc(n.answers, func(_ string, a answer) bool { return time.Since(a.at) > cacheFor })
		unknown := slices.DeleteFunc(slices.Clone(members), func(m placement.Candidate) bool {
			_, known := n.answers[m.Member]
			return known || m.Member == n.self
		})
		answers := make([][]string, len(unknown))
		gateway.InParallel(unknown, func(i int, m placement.Candidate) error {
			answers[i] = n.ask(ctx, m.Member)
			return nil
		})
		for i, m := range unknown {
			n.answers[m.Member] = answer{answers[i], time.Now()}
		}
		for _, m := range members {
			all[m.Member] = n.answers[m.Member].names
		}
	}
	all[n.self] = n.own
	return all
}

// Check compares jobs with the variables that some members withhold. It asks the members once, and only if a
// job uses any.
type Check struct {
	catalog gateway.Catalog
	members []placement.Candidate

	ordinary, remote func() map[string][]string // sorted, by member
}

// Check returns a check against the members.
func (n *Names) Check(ctx context.Context, k gateway.Catalog, members []placement.Candidate) Check {
	once := func(from *cache, remote bool) func() map[string][]string {
		return sync.OnceValue(func() map[string][]string {
			return from.of(ctx, slices.DeleteFunc(slices.Clone(members), func(m placement.Candidate) bool {
				return gateway.IsRemote(m) != remote
			}))
		})
	}
	return Check{k, members, once(n.ordinary, false), once(n.remote, true)}
}

// Lack names the variables that a job uses but does not inherit, and the members whose agents have them.
type Lack struct{ Variables, Members []string }

// Lack returns which of a job's outer variables it lacks. Only members that may run the job count, so a team learns
// nothing about the others.
func (c Check) Lack(j job.Job, variables []string) (l Lack) {
	if len(variables) == 0 {
		return l
	}
	wanted := j.Placement(c.catalog.Config)
	p := placement.Placement{
		Tags:        wanted.Tags,
		Scope:       wanted.Scope,
		Executor:    wanted.Executor,
		Confinement: c.catalog.Confine(&j),
	}
	for _, m := range c.members {
		m.Drains = false
		if !p.Suits(m) {
			continue
		}
		names := c.ordinary
		if gateway.IsRemote(m) {
			names = c.remote
		}
		lacked := slices.DeleteFunc(slices.Clone(variables), func(name string) bool {
			_, withheld := slices.BinarySearch(names()[m.Member], name)
			return !withheld
		})
		if len(lacked) > 0 {
			l.Variables = append(l.Variables, lacked...)
			l.Members = append(l.Members, m.Member)
		}
	}
	slices.Sort(l.Variables)
	slices.Sort(l.Members)
	l.Variables = slices.Compact(l.Variables)
	return l
}

// Warnings returns the warning about a job that a caller has submitted. Callers that may not write it get none: they
// could try out names.
func (c Check) Warnings(caller *gateway.Client, j job.Job) []string {
	if !caller.SeesSecrets(j.Scope()) {
		return nil
	}
	if l := c.Lack(j, j.OuterVariables()); l.Variables != nil {
		return []string{l.String()}
	}
	return nil
}

// String returns a sentence without its subject, the job.
func (l Lack) String() string {
	return fmt.Sprintf("uses $%s, which the agent has on %s but jobs do not inherit: set it in the job's env, or list it in the agent's job-env",
		joinFirst(l.Variables, ", $", "… (%d more)"), joinFirst(l.Members, ", ", "%d more members"))
}

// maxNamed is how many variables and members a sentence names.
const maxNamed = 5

// joinFirst joins the first names, and the number of the others in the format more.
func joinFirst(names []string, separator, more string) string {
	if len(names) > maxNamed {
		names = append(names[:maxNamed:maxNamed], fmt.Sprintf(more, len(names)-maxNamed))
	}
	return strings.Join(names, separator)
}
