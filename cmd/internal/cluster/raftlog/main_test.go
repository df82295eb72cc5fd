package raftlog

import (
	"os"
	"testing"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

func TestMain(m *testing.M) {
	longtest.PerProcessor(12) // elections are waited for, not computed
	os.Exit(m.Run())
}
