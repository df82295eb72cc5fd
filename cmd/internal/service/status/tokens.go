package status

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// tokenNotice is how long before its end a status names a token.
const tokenNotice = 14 * 24 * time.Hour

// endingTokens returns warnings about the tokens that expire soon. Workers that are forgotten need theirs for as long
// as they come and go, so the warning about such a token outlasts it.
func endingTokens(tokens []api.Token, now time.Time) (warnings []string) {
	for _, t := range tokens {
		left := t.ExpiresAt.Sub(now)
		if t.Scope == "" || left >= min(tokenNotice, t.ExpiresAt.Sub(t.CreatedAt)/2) {
			continue
		}
		verb, cure := "expires", "create its successor with"
		switch {
		case left <= 0 && (t.ForgetAfter == 0 || hasSuccessor(t, tokens)):
			continue
		case left <= 0:
			verb = "expired"
			cure = "its forgotten workers cannot rejoin, and no new ones can join; delete it, or " + cure
		case t.ForgetAfter != 0:
			cure = "after that, its forgotten workers cannot rejoin, and no new ones can join; " + cure
		case t.Role == api.RoleWorker:
			cure = "admitted workers are not affected; to admit new ones, create its successor with"
		}
		warnings = append(warnings, fmt.Sprintf("token %s of scope %s %s on %s: %s %s",
			t.Name, t.Scope, verb, t.ExpiresAt.Format(time.DateOnly), cure, t.SuccessorCommand(now)))
	}
	return warnings
}

// hasSuccessor reports whether a later token admits workers for the same jobs.
func hasSuccessor(t api.Token, all []api.Token) bool {
	return slices.ContainsFunc(all, func(next api.Token) bool {
		return next.Scope == t.Scope && maps.Equal(next.Tags, t.Tags) && next.ExpiresAt.After(t.ExpiresAt)
	})
}
