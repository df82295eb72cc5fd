package runs

import (
	"cmp"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/check"
)

func TestAnExportIsWholeOrRefused(t *testing.T) {
	cut := time.Unix(1e9, 0)
	pages := func(n uint64) func(uint64) (api.ExecutionList, error) {
		return func(before uint64) (api.ExecutionList, error) {
			page := api.ExecutionList{Executions: make([]api.Execution, exportPage), More: cmp.Or(before, n) - 1}
			if page.More == 1 {
				page.CompleteSince = cut
			}
			return page, nil
		}
	}
	all, since, err := collectPages(pages(3))
	if err != nil || len(all) != 3*exportPage || !since.Equal(cut) {
		t.Errorf("of three pages: %d rows, %+v, %v", len(all), since, err)
	}
	all, _, err = collectPages(pages(maxExportRows/exportPage + 1))
	if check.CodeOf(err) != check.Invalid || all != nil {
		t.Errorf("of too many pages: %d rows, %v", len(all), err)
	}
}
