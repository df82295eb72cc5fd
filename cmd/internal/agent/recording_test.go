package agent

import (
	"bytes"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/host"
	"github.com/orrery-scheduler/orrery/cmd/internal/recording"
	"github.com/orrery-scheduler/orrery/store"
)

// A member is recorded unless that is disabled, and the error of a bug names the recording.
func TestRecording(t *testing.T) {
	dir := t.TempDir()
	opens := func(dir string, limit int64) (*clusterMember, host.Config) {
		m := newClusterMember(Options{
			Version: "test",
			Log:     slog.New(slog.DiscardHandler),
			Config:  config.Config{DataDir: dir, Recording: limit},
		})
		m.name = "n1"
		m.incarnation = 7
		cfg := host.Config{Self: m.name, Incarnation: m.incarnation, Emit: func(string, any) {}, Failed: m.fail}
		m.openRecording(&cfg)
		t.Cleanup(func() {
			if err := m.close(); err != nil {
				t.Error(err)
			}
		})
		return m, cfg
	}
	m, cfg := opens(dir, 1<<20)
	h := host.New(cfg)
	if err := h.Start(actors.Ports{Supervisor: idlePorts{}, Membership: idlePorts{}}); err != nil {
		t.Fatal(err)
	}
	defer h.Stop()
	var saved bytes.Buffer
	if err := (backend{m}).SaveRecording(t.Context(), &saved, false); err != nil {
		t.Fatal(err)
	}
	parts, err := recording.Parse(saved.Bytes())
	if err != nil || len(parts) == 0 || parts[0].Header.Member != "n1" ||
		parts[0].Header.Incarnation != 7 || parts[0].Header.Release != "test" {
		t.Errorf("it is recorded as %+v, %v", parts, err)
	}
	if about, err := (backend{m}).Recording(); err != nil || about.Member != "n1" ||
		about.Since.IsZero() || about.Bytes == 0 || about.Limit != 1<<20 {
		t.Errorf("the recording is %+v, %v", about, err)
	}
	for _, c := range []struct {
		err   error
		names bool
	}{{errors.New("a bug"), true}, {store.TooOld("too old"), false}} {
		cfg.Failed(c.err)
		err := <-m.failures
		if !errors.Is(err, c.err) ||
			strings.Contains(err.Error(), "sim replay "+filepath.Join(dir, "recording")) != c.names {
			t.Errorf("the agent ends with %v", err)
		}
	}

	if err := os.WriteFile(filepath.Join(dir, "full"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if m, cfg := opens(filepath.Join(dir, "full"), 1<<20); m.recording != nil || cfg.Actors != nil {
		t.Error("recording is on although its directory is unwritable")
	}
	m, cfg = opens(dir, 0)
	if _, err := os.Stat(filepath.Join(dir, "recording")); !os.IsNotExist(err) || cfg.Actors != nil {
		t.Errorf("recording is still on: %v", err)
	}
	if about, err := (backend{m}).Recording(); err != nil || about.Member != "n1" || about.Limit != 0 {
		t.Errorf("no recording is %+v, %v", about, err)
	}
	if err := (backend{m}).SaveRecording(t.Context(), &saved, false); !errors.Is(err, errNoRecording) {
		t.Errorf("it is saved: %v", err)
	}
}

// idlePorts implements the ports of an idle member.
type idlePorts struct {
	actors.Supervisor
	actors.Membership
}

func (idlePorts) Start(actors.StartProcess) {}
func (idlePorts) SetLease(time.Duration)    {}
func (idlePorts) SetTags(map[string]string) {}
