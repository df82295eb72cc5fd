package store

import (
	"fmt"
	"testing"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/auth"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/reads"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

func TestBookingsAreFoundByPartOfTheirKey(t *testing.T) {
	s := scripted(t, "put a", "put gone", "put idle", "put b",
		"book a Ticket-55 at=1h", "book a other at=1h", "book gone 55 at=1h",
		"book b 55 at=1h", "book b ticket-5512", "cancel 1", "delete gone")
	for name, c := range map[string]struct {
		search        string
		limit, budget int
		want          string
	}{
		"the whole key comes first":          {"55", 0, 4, "b/55 a/Ticket-55 b/ticket-5512 of 3, cut false"},
		"case is ignored":                    {"TICKET", 0, 4, "a/Ticket-55 b/ticket-5512 of 2, cut false"},
		"all are counted":                    {"55", 1, 4, "b/55 of 3, cut false"},
		"a whole key is found beyond budget": {"55", 0, 1, "b/55 a/Ticket-55 of 2, cut true"},
		"nothing":                            {"zebra", 0, 4, "of 0, cut false"},
	} {
		r, got := &orrerypb.Response{}, ""
		s.state.data.KV.View(func(t *kv.Tx) {
			reads.SearchBookings(
				txn.Query{State: &s.state.data, KV: t, Rights: auth.AllRights},
				&orrerypb.ListBookingsRequest{Search: c.search, Limit: uint64(c.limit)}, c.budget, r,
			)
		})
		for _, b := range r.Bookings {
			got += b.Job + "/" + b.Key + " "
		}
		if got += fmt.Sprintf("of %d, cut %v", r.Total, r.Cut); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
