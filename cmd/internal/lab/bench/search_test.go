//go:build linux

package bench

import (
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

func TestASearchReadsEachOutputAndEachFileOnce_soak(t *testing.T) {
	longtest.Only(t)
	programs, err := live.Build{}.Make(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	const (
		outputs  = 100
		overhead = 25  // requests for indexes, listings and the identity
		eachKiB  = 5.0 // an output of 2 KiB and its row, compressed
	)
	b := New(Options{Program: programs.Agent, Servers: 1, Dir: t.TempDir(), Clients: 4, Say: t.Logf})
	var r Result
	if err := b.searchIn(t.Context(), &r, haystack{runs: outputs}, haystack{runs: 1, items: outputs}); err != nil {
		t.Fatal(err)
	}
	most := map[string]float64{"requests": outputs + overhead, "for rows": 2, "read": outputs * eachKiB / 1024}
	for _, row := range r.Rows {
		t.Log(row)
		for _, f := range row.Figures {
			if limit, limited := most[f.Name]; limited && f.Value > limit {
				t.Errorf("%s: %v, want at most %v", row.At, f, limit)
			}
		}
	}
}
