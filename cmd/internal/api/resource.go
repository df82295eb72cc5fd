package api

import (
	"encoding/json"
	"strconv"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

// Amount is a whole number, or a size such as 2GB.
type Amount string

func (a *Amount) UnmarshalJSON(data []byte) error { return (*Scalar)(a).UnmarshalJSON(data) }

func (a Amount) MarshalJSON() ([]byte, error) {
	if n, err := strconv.ParseInt(string(a), 10, 64); err == nil {
		return json.Marshal(n)
	}
	return json.Marshal(string(a))
}

func (Amount) Schema(huma.Registry) *huma.Schema {
	return &huma.Schema{AnyOf: []*huma.Schema{{Type: huma.TypeInteger}, {Type: huma.TypeString}}}
}

func (c *conversion) amount(field string, a Amount) int64 {
	n, err := placement.ParseAmount(string(a))
	if err != nil {
		c.fail(check.OfValue(field, err))
		return 1 // valid, so that the error is reported once
	}
	return n
}

func (c *conversion) use(resource string, a Amount) int64 {
	counted := resource == placement.ResourceCPU || resource == placement.ResourceSlots
	if counted && !check.IsNumber(strings.Trim(string(a), " +")) {
		c.fail(check.Valuef("uses."+resource, "%s: expected a whole number such as 1, without a unit",
			check.Quote(string(a))))
		return 1
	}
	return c.amount("uses."+resource, a)
}

func fromAmount(resource string, n int64) Amount { return Amount(placement.FormatAmount(resource, n)) }

// Usage says who holds a resource, and who waits for it.
type Usage struct {
	Capacity   int64   `json:"capacity"`
	Used       int64   `json:"used"`
	Holders    []Claim `json:"holders" nullable:"false" doc:"the first 100"`
	Waiting    []Claim `json:"waiting" nullable:"false" doc:"the first 100, in turn"`
	AllWaiting int     `json:"all_waiting"`
}

// Claim is what an execution or a test run holds of a resource, or needs.
type Claim struct {
	Job       string `json:"job"`
	Execution string `json:"execution"`
	Amount    int64  `json:"amount"`
	Test      bool   `json:"test,omitempty" doc:"it is a test run, which has no execution"`
}

// StartsEverywhere reports whether a job runs on all members, and has no parallel by which they take turns.
func StartsEverywhere(j job.Job, cfg job.ClusterConfig) bool {
	return j.Placement(cfg).Targets == placement.TargetsAll && j.Parallel.N == 0
}

// SharedUseWarning is the warning for such a job that uses a resource of the cluster.
func SharedUseWarning(resource string) string {
	return "uses." + resource + ": an execution acquires the resource once, and then starts on all members at the " +
		"same time; to make the members take turns, set parallel"
}
