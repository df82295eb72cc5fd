package orrerytest

import (
	"fmt"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/resend/resendtest"
)

// A handler dies after reading the request, while the member has many idle connections to its server.
func TestACallDoesNotTryEachIdleConnection_long(t *testing.T) {
	s := newSession(t)
	server := resendtest.New(t)
	const job = "- {name: %s, schedule: '@manually', retries: 0, executor: http, " +
		"executor_config: {url: '%s', method: %s}}\n"
	s.apply(fmt.Sprintf(job, "crowd", server.URL+"/crowd", "GET") +
		fmt.Sprintf(job, "read", server.URL+"/die", "GET") + fmt.Sprintf(job, "charge", server.URL+"/die", "POST"))
	afterCrowd := func(job string) (arrivals int32, noted bool) {
		var crowd errgroup.Group
		for range resendtest.Crowd {
			crowd.Go(func() error { _, err := s.try("", "job run crowd --wait", exit.OK); return err })
		}
		if err := crowd.Wait(); err != nil {
			t.Fatal(err)
		}
		server.Dropped.Store(0)
		s.pipe("", "job run --wait "+job, exit.Failed)
		output := s.do("logs " + job)
		return server.Dropped.Load(), strings.Contains(output, "may have arrived twice")
	}
	s.poll(func() error {
		arrivals, noted := afterCrowd("read")
		if arrivals > 2 || noted != (arrivals == 2) {
			t.Fatalf("the GET arrived %d times; its output says so: %t", arrivals, noted)
		}
		if arrivals < 2 {
			return fmt.Errorf("the GET arrived %d times: the connections were closed before it started", arrivals)
		}
		return nil
	})
	if arrivals, noted := afterCrowd("charge"); arrivals != 1 || noted {
		t.Errorf("the POST arrived %d times; its output notes a repeat: %t", arrivals, noted)
	}
}
