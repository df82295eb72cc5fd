package raftlog

import (
	"bytes"
	"errors"
	"log/slog"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// Neither an orderly stop nor an absent server causes warnings, although raft logs errors for both.
func TestRoutineRaftErrorsAreNotWarnings(t *testing.T) {
	for _, test := range []struct {
		level hclog.Level
		text  string
		arg   any
		want  string
	}{
		{
			hclog.Error,
			"failed to decode incoming command",
			&net.OpError{Op: "read", Net: "tcp", Err: net.ErrClosed},
			"level=DEBUG",
		},
		{
			hclog.Error,
			"failed to decode incoming command",
			&net.OpError{Op: "read", Net: "tcp", Err: syscall.ECONNRESET},
			"level=DEBUG",
		},
		{
			hclog.Error,
			"failed to decode incoming command",
			errors.New("odd"),
			`level=WARN msg="failed to decode incoming command" arg=odd`,
		},
		{hclog.Error, "failed to heartbeat to", "s2", "level=DEBUG"},
		{hclog.Warn, "odd", "s2", "level=DEBUG"},
		{hclog.Error, "odd", raft.Voter, "arg=Voter"},
		{hclog.Error, "odd", hclog.Fmt("%d of %d", 2, 3), `arg="2 of 3"`},
	} {
		var out bytes.Buffer
		logTo(slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelDebug}))).
			Log(test.level, test.text, "arg", test.arg)
		if !strings.Contains(out.String(), test.want) {
			t.Errorf("%s, %v: %s, want %s", test.text, test.arg, out.String(), test.want)
		}
	}
	var out bytes.Buffer
	logTo(slog.New(slog.NewJSONHandler(&out, nil))).Error("odd", "arg", raft.Nonvoter)
	if !strings.Contains(out.String(), `"arg":"Nonvoter"`) {
		t.Errorf("in JSON: %s", &out)
	}
}

// Repeated warnings of raft are rate-limited.
func TestWarningsAreRateLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		log := logTo(slog.New(slog.NewTextHandler(&out, nil)))
		for range 10 {
			log.Error("odd")
		}
		if n := strings.Count(out.String(), "odd"); n != 1 {
			t.Errorf("said %d times at once", n)
		}
		time.Sleep(repeatEvery)
		log.Error("odd")
		if strings.Count(out.String(), "odd") != 2 {
			t.Errorf("not said again after %v: %s", repeatEvery, &out)
		}
	})
}

// The servers may be those that the first entry of a log names.
func TestServersOfAShortLog(t *testing.T) {
	disk := newMemory()
	servers := raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{{ID: "a"}}})
	err := disk.StoreLogs([]*raft.Log{
		{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: servers},
		{Index: 2, Term: 1},
	})
	if err != nil {
		t.Fatal(err)
	}
	if got, err := lastConfiguration(disk); err != nil || len(got.Servers) != 1 || got.Servers[0].ID != "a" {
		t.Errorf("servers %v, %v", got.Servers, err)
	}
}

// ServersIn does not create a log.
func TestServersOfAnEmptyFolder(t *testing.T) {
	dir := t.TempDir()
	servers, err := ServersIn(dir)
	made, _ := os.ReadDir(dir)
	if len(servers) > 0 || err != nil || len(made) > 0 {
		t.Errorf("servers %v, %v; in the folder is %v now", servers, err, made)
	}
}
