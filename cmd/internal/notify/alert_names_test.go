package notify

import (
	"os"
	"regexp"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Prometheus's rules and our own alerts arrive in one Alertmanager, whose routes and silences go by name.
func TestEachAlertNameHasOneMeaning(t *testing.T) {
	text, err := os.ReadFile("../../../deploy/monitoring/alerts.yml")
	if err != nil {
		t.Fatal(err)
	}
	meanings := map[string]int{}
	for _, rule := range regexp.MustCompile(`- alert: (\w+)`).FindAllStringSubmatch(string(text), -1) {
		meanings[rule[1]]++
	}
	if len(meanings) == 0 {
		t.Fatal("alerts.yml has no rules")
	}
	own := alertNamesOf(&orrerypb.Told{Incident: "job:a", Kinds: append(attention.Kinds, attention.Slow)})
	for _, name := range append(own, problemAlert) {
		meanings[name]++
	}
	for name, n := range meanings {
		if n > 1 {
			t.Errorf("%d alerts are named %s", n, name)
		}
	}
}
