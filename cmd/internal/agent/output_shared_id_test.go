package agent_test

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The output in the worker's spool is of the same time as the attempt, so only its stamp shows whose it is.
func TestARemoteWorkerWithholdsTheOutputOfAnotherExecution(t *testing.T) {
	t.Parallel()
	s, token := fleet(t, "")
	cfg := workerConfig(t, s.api, token)
	startWorker(t, cfg)
	s.putRemote("tills", "echo theirs; seq 5000", manually)
	id := s.runToEnd("tills")
	path := "/v1/jobs/tills/executions/" + id + "/output"
	s.responseHas(path, "theirs")
	links := succeed(filepath.Glob(filepath.Join(cfg.DataDir, "spool", "*.created")))
	if len(links) != 1 {
		t.Fatalf("the spool has the stamps %v", links)
	}
	if err := os.Remove(links[0]); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink("1", links[0]); err != nil {
		t.Fatal(err)
	}
	for _, query := range []string{"", "?follow=true"} {
		if code, text := s.ask("GET", path+query, nil); code != http.StatusOK || strings.Contains(text, "theirs") {
			t.Errorf("%q: %d %.100s", query, code, text)
		}
	}
}
