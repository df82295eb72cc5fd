package accesscmd

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

func TestAWorkersConfigurationLacksTheAdminsToken(t *testing.T) {
	var steps strings.Builder
	printWorkerSteps(&steps, api.Token{}, "https://x:secret@ops.example.com/orrery")
	if !strings.Contains(steps.String(), "connect: https://ops.example.com/orrery\n") {
		t.Error(steps.String())
	}
}
