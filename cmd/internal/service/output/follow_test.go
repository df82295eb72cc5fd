package output

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
)

// endlessWorker has more output each time it is asked, until it has sent far too much.
type endlessWorker struct {
	Peers
	sent int
}

func (w *endlessWorker) FollowOnWorker(
	_ context.Context, _ Attempt, _ spool.Stream, _ int64, each func(spool.Record) error,
) (spool.End, error) {
	text := bytes.Repeat([]byte("\n"), 64<<10)
	w.sent += len(text)
	if w.sent > 2*spool.MaxFile {
		return spool.End{}, errors.New("it is still asked")
	}
	return spool.End{}, each(spool.Record{Stream: spool.Stdout, Data: text})
}

type forgetfulCaller struct{ *caller }

func (forgetfulCaller) Output(string, api.OutputEvent) error { return nil }

func TestAWorkerIsNotFollowedWithoutEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reader, client, part, to := situation{member: "edge", admission: 7, runs: true}.open(t)
		reader.peers = &endlessWorker{}
		if err := reader.Follow(client, part, Query{}, Position{}, forgetfulCaller{to}); !errors.Is(err, ErrEndless) {
			t.Error(err)
		}
	})
}
