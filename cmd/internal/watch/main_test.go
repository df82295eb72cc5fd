package watch

import (
	"testing"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

func TestMain(m *testing.M) {
	longtest.SideBySide()
	m.Run()
}
