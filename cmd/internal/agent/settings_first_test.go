package agent_test

import (
	"strings"
	"testing"
)

func TestTheFirstAnswersOfANewClusterHaveItsZone(t *testing.T) {
	t.Parallel()
	r := start(t, persistentConfig(t, "--timezone", "Asia/Tokyo"))
	if got := r.must("GET", "/v1/cluster/config", nil); !strings.Contains(got, "Asia/Tokyo") {
		t.Errorf("the first settings are %s", got)
	}
}
