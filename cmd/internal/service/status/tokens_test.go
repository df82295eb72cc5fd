package status

import (
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

func TestAnExpiredTokenOfAFleetIsReportedUntilItHasASuccessor(t *testing.T) {
	now := time.Now()
	fleet := api.Token{
		Name: "fleet", Scope: "shop", Role: api.RoleWorker, Tags: map[string]string{"pool": "batch"},
		ForgetAfter: api.Duration(time.Minute), CreatedAt: now.Add(-2 * time.Hour), ExpiresAt: now.Add(-time.Hour),
	}
	branch := fleet
	branch.ForgetAfter = 0
	got := endingTokens([]api.Token{fleet, branch}, now)
	if len(got) != 1 || !strings.Contains(got[0], "create fleet --scope shop --expires 1h --forget-after 1m") {
		t.Errorf("without a successor: %q", got)
	}
	next := fleet
	next.ExpiresAt = now.Add(2 * tokenNotice)
	if got := endingTokens([]api.Token{fleet, next}, now); got != nil {
		t.Errorf("with a successor: %q", got)
	}
}
