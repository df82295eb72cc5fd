package runs

import (
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// An export is collected in memory, as its columns depend on all rows, and so that an error leaves no partial file.
const (
	maxExportRows  = 50_000           // a month of a job that runs each minute, in about 100 MB
	maxExportBytes = 64 << 20         // of their values
	maxExportTime  = 45 * time.Second // proxies often give up after a minute
	exportPage     = 1000             // executions in one search
)

// Export is [Search] for all pages, without output and results. The error is Invalid if they exceed a limit.
func Export(c *gateway.Client, q Query) (all []api.Execution, completeSince time.Time, err error) {
	q.Limit = exportPage
	return collectPages(func(before uint64) (api.ExecutionList, error) {
		q.Before = before
		return Search(c, q)
	})
}

func collectPages(
	read func(before uint64) (api.ExecutionList, error),
) (all []api.Execution, completeSince time.Time, err error) {
	began, size := time.Now(), 0
	var page api.ExecutionList
	for {
		page, err = read(page.More)
		if err != nil {
			return nil, completeSince, err
		}
		if page.CompleteSince.After(completeSince) {
			completeSince = page.CompleteSince
		}
		for _, x := range page.Executions {
			x.Output, x.Results = "", nil
			x.Excerpt = ""
			for _, v := range x.Values {
				size += len(v.Name) + len(v.Text)
			}
			all = append(all, x)
		}
		isSlow := page.More != 0 && time.Since(began) > maxExportTime
		if len(all) > maxExportRows || size > maxExportBytes || isSlow {
			return nil, completeSince, check.Invalidf("the list exceeds %d rows, %d MiB or %s of searching: "+
				"choose a job or a shorter period, or use orrery execution list -o csv",
				maxExportRows, maxExportBytes>>20, maxExportTime)
		}
		if page.More == 0 {
			return all, completeSince, nil
		}
	}
}
