package api

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/kballard/go-shellquote"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
)

// SuccessorCommand returns the command that creates a token with the same rights and lifetime. All advice to replace a
// token uses it, since a flag that is left out widens access. Until t has expired its name is taken, and the command
// has the placeholder NAME. If --tag cannot express a tag, the result is a request to the API. t must not be a login.
func (t Token) SuccessorCommand(now time.Time) string {
	next := TokenRequest{
		Name:        t.Name,
		Role:        t.Role,
		Scope:       t.Scope,
		Expires:     Duration(t.lifetime()),
		Tags:        t.Tags,
		ForgetAfter: t.ForgetAfter,
	}
	if now.Before(t.ExpiresAt) {
		next.Name = "NAME"
	}
	words := []string{"orrery", "token", "create", next.Name, "--scope", t.Scope}
	words = append(words, "--expires", FormatDays(t.lifetime()))
	if t.ForgetAfter != 0 {
		words = append(words, "--forget-after", text.FormatDuration(time.Duration(t.ForgetAfter)))
	}
	for _, key := range slices.Sorted(maps.Keys(t.Tags)) {
		if strings.ContainsAny(key, "=,") || strings.Contains(t.Tags[key], ",") {
			body, _ := json.Marshal(next) // strings and durations never fail
			return "POST /v1/tokens " + string(body)
		}
		words = append(words, "--tag", key+"="+t.Tags[key])
	}
	// The role comes last, so that a command that a log has cut short creates no token in the cluster.
	return shellquote.Join(append(words, "--role", t.Role)...)
}

// lifetime returns how long the token was meant to be valid. One member computes its expiry, and the leader dates its
// creation a little later, so the difference is rounded.
func (t Token) lifetime() time.Duration {
	life := t.ExpiresAt.Sub(t.CreatedAt)
	switch {
	case life > 23*time.Hour:
		return life.Round(time.Hour)
	case life > time.Minute:
		return life.Round(time.Minute)
	}
	return life.Truncate(time.Second) + time.Second
}

// FormatDays formats a duration as flags accept it, in days if those are whole: 7d, 1h, 1h30m.
func FormatDays(d time.Duration) string {
	const day = 24 * time.Hour
	if d >= day && d%day == 0 {
		return fmt.Sprintf("%dd", d/day)
	}
	return text.FormatDuration(d)
}
