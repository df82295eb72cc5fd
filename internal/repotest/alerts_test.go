package repotest

import (
	"os"
	"regexp"
	"testing"

	"go.yaml.in/yaml/v4"
)

const (
	alertRules = "deploy/monitoring/alerts.yml"

	// formerAlertRules has all rules, and is loaded instead of alertRules. If it only added the former names, each of
	// those alerts would also fire under its new name, which no existing silence matches.
	formerAlertRules = "deploy/monitoring/alerts-former-names.yml"

	// releasedAlerts has a line "NAME LABEL=VALUE" for each label that a released rule sets.
	releasedAlerts = "internal/repotest/testdata/released/alerts.txt"
)

const formerAlertsHeader = `# Generated from alerts.yml by make golden: the same rules, under the names that they were first released with.
# Load this file instead of alerts.yml if your routes or silences use those names.
#
`

// renamedAlert matches the head of a rule below a comment that begins with its former name.
var renamedAlert = regexp.MustCompile(`# Formerly (\w+).*\n( +- alert: )(\w+)`)

func TestFormerAlertRulesDifferOnlyInNames_golden(t *testing.T) {
	want := formerAlertsHeader + renamedAlert.ReplaceAllString(readText(t, alertRules), "# In alerts.yml: $3.\n$2$1")
	if *update {
		if err := os.WriteFile(formerAlertRules, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if readText(t, formerAlertRules) != want {
		t.Errorf("%s is out of date: edit only %s, and run make golden", formerAlertRules, alertRules)
	}
}

// Alertmanager's routes and silences match an alert by its name and its labels.
func TestReleasedAlertsAreShipped_golden(t *testing.T) {
	shipped := append(alertLabels(t, alertRules), alertLabels(t, formerAlertRules)...)
	for _, line := range missingFrom(shipped, readLines(t, releasedAlerts)) {
		t.Errorf("gone or changed: %s", line)
	}
}

// alertLabels returns the rules of a file in the form of releasedAlerts.
func alertLabels(t *testing.T, file string) (lines []string) {
	t.Helper()
	var parsed struct {
		Groups []struct {
			Rules []struct {
				Alert  string
				Labels map[string]string
			}
		}
	}
	if err := yaml.Unmarshal([]byte(readText(t, file)), &parsed); err != nil {
		t.Fatalf("%s: %v", file, err)
	}
	for _, group := range parsed.Groups {
		for _, rule := range group.Rules {
			for label, value := range rule.Labels {
				lines = append(lines, rule.Alert+" "+label+"="+value)
			}
		}
	}
	return lines
}
