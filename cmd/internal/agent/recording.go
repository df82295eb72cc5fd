package agent

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/host"
	"github.com/orrery-scheduler/orrery/cmd/internal/recording"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/store"
)

// openRecording starts the recording of the actors. If the disk fails, the member works without
// it.
func (m *member) openRecording(cfg *host.Config) {
	dir := filepath.Join(m.cfg.DataDir, "recording")
	if m.cfg.Recording == 0 || m.opts.Simulation != nil {
		_ = os.RemoveAll(dir) // after recording was disabled, remove the old data
		return
	}
	ring, err := recording.OpenRing(dir, m.cfg.Recording)
	if err != nil {
		m.log.Warn("recording is disabled", "error", err)
		return
	}
	recorder := recording.New(recording.Config{
		Member:      m.name,
		Incarnation: m.incarnation,
		Release:     m.opts.Version,
		Sink:        ring,
	})
	m.recording = ring
	m.recorder = recorder
	cfg.Actors = recorder.Actors
	cfg.Failed = func(err error) {
		if !errors.As(err, new(store.TooOld)) {
			err = fmt.Errorf("%w\nto replay what led to it: sim replay %s", err, dir)
		}
		m.fail(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := ring.Keep(ctx, recorder); err != nil {
			m.log.Warn("recording has stopped", "error", err)
		}
	}()
	m.onClose(func() error {
		cancel()
		<-done
		return ring.Close()
	})
}

var errNoRecording = check.Errorf(check.NotFound, "recording is disabled on this member by recording: 0")

func (m *member) Recording() (api.Recording, error) {
	if m.recording == nil {
		return api.Recording{Member: m.name}, nil
	}
	a := m.recording.About()
	return api.Recording{Member: m.name, Since: a.Since, Bytes: a.Bytes, Limit: a.Limit}, nil
}

func (m *member) SaveRecording(ctx context.Context, w io.Writer, masked bool) error {
	if m.recording == nil {
		return errNoRecording
	}
	if err := m.recorder.Flush(); err != nil {
		return check.Errorf(check.Unavailable, "recording has stopped: %v", err)
	}
	var mask *recording.Mask
	if masked {
		mask = recording.NewMask(m.vault.MaskKey())
	}
	return m.recording.Save(ctx, w, mask)
}
