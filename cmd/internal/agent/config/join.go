package config

import (
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/discover"
)

// checkJoin checks the syntax of queries, and runs none. It quotes no entry, since one may contain credentials.
func (c Config) checkJoin(p *checks) {
	if slices.ContainsFunc(c.Join, discover.IsQuery) {
		p.add("join", "", "expected addresses: provider= and exec= belong in retry-join")
	}
	if !slices.ContainsFunc(c.RetryJoin, discover.IsQuery) {
		return
	}
	for i, entry := range c.RetryJoin {
		if !discover.IsQuery(entry) && strings.ContainsAny(entry, `="'`) {
			p.add("retry-join", "", "entry %d looks like a fragment of a provider= or exec= query: "+
				"expected the whole query on one line; inside a [ ] list, put it in single quotes", i+1)
			return // the other part may be invalid only because of this
		}
	}
	for _, entry := range c.RetryJoin {
		if !discover.IsQuery(entry) {
			continue
		}
		if _, err := discover.Parse(entry); err != nil {
			p.add("retry-join", "", "%v", err)
		}
	}
}
