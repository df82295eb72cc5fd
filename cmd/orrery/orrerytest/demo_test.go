//go:build unix

package orrerytest

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

func TestTheDemosCompanyIsValid(t *testing.T) {
	stdout, stderr, code := run(t, "", "job", "validate", "-f", "../internal/demo/company.yml")
	if code != exit.OK || strings.Contains(stdout+stderr, "warning") {
		t.Errorf("exit code %d: %s%s", code, stdout, stderr)
	}
}
