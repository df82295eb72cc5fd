package networktest

import (
	"context"
	"net"
	"os/exec"
	"sync"
	"testing"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
)

func TestAnAddressIsFreeWhileOtherTestsStartPrograms(t *testing.T) {
	var starters sync.WaitGroup
	defer starters.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	for range 4 {
		starters.Go(func() {
			for ctx.Err() == nil {
				if err := exec.Command("true").Run(); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	for range share - 1 { // each address once: a child may hold this test's own listener too
		l, err := net.Listen("tcp", Address(t))
		if err != nil {
			t.Fatal(err)
		}
		l.Close()
	}
}
