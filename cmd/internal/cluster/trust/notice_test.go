package trust_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/trust"
)

func TestPagesAndAlertsGiveTheSameExpiryNotice(t *testing.T) {
	for file, format := range map[string]string{
		"cmd/internal/web/static/cluster/remote.js": "const notice = %g * 24 * hour;",
		"deploy/monitoring/alerts.yml":              "orrery_certificate_end_timestamp_seconds - time() < %g * 86400",
	} {
		text, err := os.ReadFile("../../../../" + file)
		if err != nil {
			t.Fatal(err)
		}
		if want := fmt.Sprintf(format, trust.ExpiryNotice.Hours()/24); !strings.Contains(string(text), want) {
			t.Errorf("%s lacks %q", file, want)
		}
	}
}
