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
		route := parameter.ReplaceAllString(regexp.QuoteMeta(o.path), `[^/]+`)
		served = append(served, regexp.MustCompile("^("+o.method+" |:8080)"+route+"$"))
	}
	const request = `(?:\b(?:GET|PUT|POST|PATCH|DELETE) /|:8080/v1/)[\w/:.{}$-]*[\w}]` // the second form is that of curl
	for page, match := range documented.Matches(t, request, 50) {
		if !slices.ContainsFunc(served, func(route *regexp.Regexp) bool { return route.MatchString(match[0]) }) {
			t.Errorf("%s: there is no route %s", page, match[0])
		}
	}
}
