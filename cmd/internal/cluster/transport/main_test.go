package transport_test

import (
	"testing"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/witness"
	_ "github.com/orrery-scheduler/orrery/internal/fixedseed"
)

func TestMain(m *testing.M) {
	longtest.SideBySide()
	witness.NoLeaks(m)
}
