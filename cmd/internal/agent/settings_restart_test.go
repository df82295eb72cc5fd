package agent_test

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

func TestARestartKeepsAnAdminsZoneUnlessTheFileHasChanged_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	const path = "/v1/cluster/config"
	cfg := persistentConfig(t, "--timezone", "Europe/Berlin")
	r := start(t, cfg)
	r.gets(path, "Europe/Berlin")
	r.until("the audit row", func() bool {
		r.must("PUT", path, map[string]string{"zone": "Europe/Berlin"})
		r.must("PUT", path, map[string]string{"zone": "Asia/Tokyo"})
		return strings.Contains(r.must("GET", "/v1/audit", nil), "timezone from Europe/Berlin to Asia/Tokyo")
	})
	r.stopCleanly()

	cfg.DkronPlacement = true // shows when the configuration has been applied
	r = start(t, cfg)
	r.gets(path, `"dkron_placement":true`)
	if got := r.must("GET", path, nil); !strings.Contains(got, "Asia/Tokyo") {
		t.Errorf("after a restart, the settings are %s", got)
	}
	r.stopCleanly()

	cfg.Timezone = "Europe/Paris"
	r = start(t, cfg)
	r.gets(path, "Europe/Paris")
	r.stopCleanly()
}
