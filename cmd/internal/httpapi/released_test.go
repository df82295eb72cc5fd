package httpapi

import (
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/released"
)

func TestReleasedRoutesAreServed_golden(t *testing.T) {
	served := map[string]bool{}
	for _, o := range operations {
		served[o.method+" "+o.path] = true
	}
	for _, route := range released.Lines(t, "routes.txt") {
		if !served[route] {
			t.Errorf("gone: %s", route)
		}
	}
}
