package httpapi_test

import (
	"strings"
	"testing"
)

func TestSearchesFindWhatTheCallerMayRead(t *testing.T) {
	w := newTeams(t)
	w.apply(`[{name: shop-feed, scope: shop, schedule: "@daily", command: say, description: Fetches the Prices},
	 {name: zebra-feed, scope: billing, schedule: "@daily", command: say, description: prices}]`)
	shopper := bearer(w.token("finder", "shop", "read").Token)
	for path, c := range map[string]struct{ part, ofShop, ofAll string }{
		"/v1/jobs?description=pRICES&fields=name": {`[{"name":"shop-feed"}]`, "1", "2"},
		"/v1/bookings?search=-BOOK":               {`[{"job":"shop-job","key":"shop-booking"`, "1", "3"},
		// It also selects for bulk actions, so it must not widen.
		"/v1/jobs?search=prices": {`[]`, "0", "0"},
	} {
		r := w.b.ask("GET", path, "", shopper).want(200, c.part)
		ofShop, ofAll := r.header.Get("X-Total-Count"), w.a.ask("GET", path, "", boss).header.Get("X-Total-Count")
		if ofShop != c.ofShop || ofAll != c.ofAll || strings.Contains(r.body, planted) {
			t.Errorf("%s: the shop finds %s, and an admin %s: %s", path, ofShop, ofAll, r.body)
		}
	}
	w.a.ask("GET", "/v1/bookings", "", boss).want(400, "search: missing")
}
