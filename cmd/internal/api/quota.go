package api

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// QuotaExecutions is the manual's key for [access.QuotaRuns]. The state and the API's responses have the latter.
const QuotaExecutions = "executions"

// QuotaUse says how much of one of its quotas a scope uses.
type QuotaUse struct {
	Quota   string `json:"quota" enum:"jobs,runs,bookings,tokens"`
	Limit   int64  `json:"limit"`
	Used    int64  `json:"used" doc:"amount in use; it can exceed limit if the limit was lowered"`
	Waiting int    `json:"waiting,omitempty" doc:"for the quota of executions: number of executions that wait for it"`
}

// String returns a phrase such as "4 of 4 runs (2 waiting)".
func (u QuotaUse) String() string {
	text := fmt.Sprintf("%d of %d %s", u.Used, u.Limit, u.Quota)
	if u.Waiting > 0 {
		text += fmt.Sprintf(" (%d waiting)", u.Waiting)
	}
	return text
}

func (c *conversion) quotas(written map[string]Amount) (all map[access.Quota]int64) {
	for _, name := range slices.Sorted(maps.Keys(written)) {
		n, err := strconv.ParseInt(strings.TrimSpace(string(written[name])), 10, 64)
		if err != nil {
			c.fail(check.Valuef("quotas."+check.Shorten(name), "%s: expected a whole number; leave it out for no limit",
				check.Quote(string(written[name]))))
			continue
		}
		if all == nil {
			all = map[access.Quota]int64{}
		}
		quota := access.Quota(name)
		if name == QuotaExecutions {
			quota = access.QuotaRuns
		}
		if other, both := all[quota]; both && other != n {
			c.fail(check.Fieldf("quotas", "executions and runs disagree: set only one of them"))
		}
		all[quota] = n
	}
	return all
}

func fromQuotas(all map[access.Quota]int64) (written map[string]Amount) {
	for quota, n := range all {
		if written == nil {
			written = map[string]Amount{}
		}
		written[string(quota)] = Amount(strconv.FormatInt(n, 10))
	}
	return written
}
