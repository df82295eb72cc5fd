package network

import (
	"strings"
	"syscall"
	"testing"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
)

// Only some users are refused a port, and not those who run all tests.
func TestALowPortIsExplained(t *testing.T) {
	err := explain("TCP", "127.0.0.1:80", syscall.EACCES)
	if !strings.HasSuffix(err.Error(), "configure a higher port") {
		t.Error(err)
	}
}
