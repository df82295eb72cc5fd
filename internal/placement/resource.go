package placement

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// Resource is something of which the cluster has only so much: a lock, a pool, licences. A name in
// a job's Uses that is not a Resource is asked of the member.
type Resource struct {
	Name        string // as for jobs
	Description string
	Capacity    int64  // 0 stops all jobs that use it
	Scope       string // only its jobs may use it; "": all
}

// Resources that every member has.
const (
	ResourceSlots  = "slots"  // a process takes one unless its job says otherwise
	ResourceCPU    = "cpu"    // whole cores
	ResourceMemory = "memory" // bytes
)

// BuiltinResource reports whether name is one of the resources that every member has.
func BuiltinResource(name string) bool {
	return name == ResourceSlots || name == ResourceCPU || name == ResourceMemory
}

const (
	// MaxResources is the maximum number of resources in a cluster. Every server holds them all.
	MaxResources = 1000

	maxUses   = 16      // of one job
	maxAmount = 1 << 50 // a petabyte; the sum of thousands still fits an int64
)

// Validate returns nil, or the first of Problems.
func (r Resource) Validate() error { return cmp.Or(r.Problems()...) }

// Problems returns an Error with code Invalid for each mistake. Each begins with its field.
func (r Resource) Problems() []error {
	name := check.Name("resource", r.Name)
	if BuiltinResource(r.Name) {
		name = check.Valuef("resource", "%q: each member has its own; choose another name", r.Name)
	}
	return check.Failed([]error{
		name,
		check.Definition("description", r.Description, []string{r.Scope}),
		checkAmount("capacity", r.Capacity, 0),
	})
}

func checkAmount(field string, n, least int64) error {
	if n < least || n > maxAmount {
		return check.Valuef(field, "%d: expected %d to %d", n, least, int64(maxAmount))
	}
	return nil
}

// CheckUses checks the amounts that a job uses. The error has code Invalid.
func CheckUses(uses map[string]int64) error {
	if len(uses) > maxUses {
		return check.Fieldf("uses", "%d entries: must be at most %d", len(uses), maxUses)
	}
	for _, name := range check.SortedKeys(uses) {
		if err := cmp.Or(check.Name("uses", name), checkAmount("uses."+name, uses[name], 1)); err != nil {
			return err
		}
	}
	return nil
}

// ParseAmount parses a whole number, or a size such as 2GB. The error has code Invalid.
func ParseAmount(text string) (int64, error) {
	n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	if _, notNumber := strconv.ParseFloat(strings.TrimSpace(text), 64); notNumber != nil {
		n, err = option.ParseSize(text)
	}
	if err != nil || n < 0 || n > maxAmount {
		return 0, check.Invalidf("%s: expected a whole number, or a size such as 2GB", check.Quote(text))
	}
	return n, nil
}

// FormatAmount formats an amount of a resource for ParseAmount. Memory gets the largest unit that is exact.
func FormatAmount(resource string, n int64) string {
	unit := ""
	for _, larger := range []string{"KB", "MB", "GB", "TB"} {
		if resource != ResourceMemory || n == 0 || n%1024 != 0 {
			break
		}
		n, unit = n/1024, larger
	}
	return strconv.FormatInt(n, 10) + unit
}

// amounts returns how much of a resource a member has, and how much of it is in use.
func (c *Candidate) amounts(resource string) (has, used int64) {
	switch {
	case resource != ResourceSlots:
		return c.Has[resource], c.Used[resource]
	case c.Slots == 0:
		return maxAmount, 0
	}
	return int64(c.Slots), int64(c.Running)
}

// exceeds returns the first resource of which the work needs more than a member has at all, or "".
func (p Placement) exceeds(c *Candidate) (first string) {
	for resource, n := range p.Uses {
		if has, _ := c.amounts(resource); n > has && (first == "" || resource < first) {
			first = resource
		}
	}
	return first
}

// Lacks returns the resources of which a member has too little free for the work, sorted. Unless
// Uses says otherwise, the work needs one slot.
func (p Placement) Lacks(c Candidate) (resources []string) {
	for resource, n := range p.Uses {
		has, used := c.amounts(resource)
		if resource == ResourceSlots {
			has += int64(c.shares.spare(HolderOf(&p)))
		}
		if n > has-used {
			resources = append(resources, resource)
		}
	}
	if p.Uses[ResourceSlots] == 0 && c.slotsFull(HolderOf(&p)) {
		resources = append(resources, ResourceSlots)
	}
	slices.Sort(resources)
	return resources
}

// full reports whether the work lacks anything on a member.
func (p Placement) full(c *Candidate) bool {
	return c.slotsFull(HolderOf(&p)) || (len(p.Uses) > 0 && p.Lacks(*c) != nil)
}
