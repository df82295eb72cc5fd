package archive

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/pace"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestACacheKeepsWhatWasUsedLastWithinItsBounds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, fetched := newCache[bool](2*(1000+slotBytes), time.Minute), ""
		use := func(names string) {
			for _, name := range names {
				c.use(t.Context(), Object{Name: string(name)}, func(held *bool) (int, error) {
					if *held {
						return 0, nil
					}
					*held = true
					fetched += string(name)
					return 1000, nil
				})
			}
		}
		use("abacab")
		time.Sleep(time.Minute)
		use("aa")
		if fetched != "abcba" {
			t.Errorf("fetched %s", fetched)
		}
	})
}

func TestALookupUnpacksOneBlock(t *testing.T) {
	b := newFolder(t.TempDir())
	var rows []*orrerypb.ArchiveRow
	for id := uint64(1); id <= 3000; id++ {
		x := &orrerypb.ExecutionRecord{Id: id, JobName: fmt.Sprint("job", id%50)}
		rows = append(rows, &orrerypb.ArchiveRow{Number: id, Body: &orrerypb.ArchiveRow_Execution{Execution: x}})
	}
	entry, err := putFile(t.Context(), b, "file", rows, pace.Pace{})
	if err != nil {
		t.Fatal(err)
	}
	blocks, err := newCatalog(b).blocksFor(t.Context(), &Query{MinID: 77, Before: 78}, Object{Name: "file"}, &entry)
	if len(blocks) != 1 || len(entry.Blocks) < 3 {
		t.Errorf("%d of %d blocks: %v", len(blocks), len(entry.Blocks), err)
	}
}
