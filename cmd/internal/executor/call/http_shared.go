package call

import (
	"regexp"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/call/httppool"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// httpExecutor is the http executor. It has what calls share. The zero value is ready for use.
type httpExecutor struct {
	pools    shared[*httppool.Pool]
	patterns cache[string, *regexp.Regexp]
}

// expectBody returns that option compiled; nil: it is not set, or o has an error.
func (c *httpExecutor) expectBody(o *option.Values) *regexp.Regexp {
	if !o.Has("expectBody") {
		return nil
	}
	always := func(*regexp.Regexp) bool { return true }
	pattern, _ := c.patterns.get(o.Text("expectBody"), always, func() (*regexp.Regexp, error) {
		return o.Regexp("expectBody"), o.Err()
	})
	return pattern
}
