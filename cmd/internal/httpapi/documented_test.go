package httpapi

import (
	"regexp"
	"slices"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/documented"
)

func TestDocumentedRoutesAreServed(t *testing.T) {
	parameter := regexp.MustCompile(`\\\{\w+\\\}`)
	var served []*regexp.Regexp
	for _, o := range operations {
		route := parameter.ReplaceAllString(regexp.QuoteMeta(o.method+" "+o.path), `[^/]+`)
		served = append(served, regexp.MustCompile("^"+route+"$"))
	}
	for page, match := range documented.Matches(t, "\\b(?:GET|PUT|POST|PATCH|DELETE) /[^\\s`|?]*", 50) {
		if !slices.ContainsFunc(served, func(route *regexp.Regexp) bool { return route.MatchString(match[0]) }) {
			t.Errorf("%s: there is no route %s", page, match[0])
		}
	}
}
