package lookup

import (
	"context"
	"path"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// MatchJobs returns the sorted names of the jobs that the patterns match. A pattern that matches no job is an error
// with the code NotFound. A name without wildcards is returned unchecked.
//
// If the client is limited to a scope, only the jobs of that scope match, plain names are checked too, and an empty
// list of patterns selects all jobs of the scope.
func MatchJobs(ctx context.Context, c *client.Client, patterns []string) ([]string, error) {
	return MatchJobsWithStatus(ctx, c, "", patterns)
}

// MatchJobsWithStatus is like [MatchJobs], but a pattern with wildcards matches only jobs with the given status, such
// as "failed". An empty status matches all jobs.
func MatchJobsWithStatus(
	ctx context.Context, c *client.Client, status string, patterns []string,
) (names []string, err error) {
	jobs := "job"
	if c.Scope() != "" {
		jobs += " of the scope " + c.Scope()
		if len(patterns) == 0 {
			patterns = []string{"*"}
		}
	}
	for _, pattern := range patterns {
		if !IsPattern(pattern) && c.Scope() == "" {
			names = append(names, pattern)
			continue
		}
		if _, err := path.Match(pattern, ""); err != nil {
			return nil, exit.Usagef("%q: expected a pattern such as 'web-*'", pattern)
		}
		q := client.JobQuery{Text: longestLiteral(pattern)}
		if IsPattern(pattern) {
			q.Status = status
		}
		found, err := c.Jobs(ctx, q)
		if err != nil {
			return nil, err
		}
		before := len(names)
		for _, job := range found {
			if matches, _ := path.Match(pattern, job.Name); matches {
				names = append(names, job.Name)
			}
		}
		if len(names) == before {
			return nil, check.Errorf(check.NotFound, "no %s matches %s",
				strings.TrimSpace(q.Status+" "+jobs), pattern)
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// IsPattern reports whether name contains a character with a special meaning for [path.Match].
func IsPattern(name string) bool { return strings.ContainsAny(name, `*?[\`) }

// longestLiteral returns the longest part of a pattern without wildcards, such as "backup-" for "backup-*-eu". The
// member can filter by that text, and so send fewer jobs. The result is "" for a pattern with brackets or escapes.
func longestLiteral(pattern string) (longest string) {
	if strings.ContainsAny(pattern, `[\`) {
		return ""
	}
	for part := range strings.FieldsFuncSeq(pattern, func(r rune) bool { return r == '*' || r == '?' }) {
		if len(part) > len(longest) {
			longest = part
		}
	}
	return longest
}
