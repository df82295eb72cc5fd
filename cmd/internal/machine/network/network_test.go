package network

import (
	"strings"
	"syscall"
	"testing"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
)

// Only some users are refused a port, and not those who run all tests.
func TestALowPortIsExplained(t *testing.T) {
	if err := explain("TCP", "127.0.0.1:80", syscall.EACCES); !strings.HasSuffix(err.Error(), "configure a higher port") {
		t.Error(err)
	}
}
