package output

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"path"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/offload"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// theAttempt is the only attempt of a world.
var theAttempt = execution.AttemptID{Execution: 7, N: 1}

// theStamp marks all output of a world.
const theStamp = 1000

// world is a cluster with one execution, as the member "self" sees it. It implements [Member] and [Peers].
//
// Of the other members, "near" answers, "far" does not, and "gone" has left. Of the remote workers, all with admission
// 7, "edge" answers, "dark" does not, and "swept" has deleted its output.
type world struct {
	execution *orrerypb.ExecutionRecord
	spool     Spool
}

func (w *world) Self() gateway.Self         { return gateway.Self{Name: "self"} }
func (w *world) Leader() string             { return "self" }
func (w *world) Standing() gateway.Standing { return gateway.Standing{Leader: "self", CaughtUp: true} }
func (w *world) Spool() Spool               { return w.spool }

func (w *world) Ask(context.Context, *orrerypb.Request) (*orrerypb.Response, error) {
	return &orrerypb.Response{Executions: []*orrerypb.ExecutionRecord{w.execution}}, nil
}

func (w *world) Members() []api.Member {
	remote := &api.RemoteWorker{Admission: 7}
	return []api.Member{
		{Name: "self", Status: api.MemberAlive},
		{Name: "near", Status: api.MemberAlive},
		{Name: "far", Status: api.MemberFailed},
		{Name: "gone", Status: api.MemberLeft},
		{Name: "edge", Status: api.MemberAlive, Remote: remote},
		{Name: "dark", Status: api.MemberFailed, Remote: remote},
		{Name: "swept", Status: api.MemberAlive, Remote: remote},
	}
}

func outputOnMember(name string) ([]byte, error) {
	if name != "near" {
		return nil, check.Errorf(check.Unavailable, "no answer")
	}
	return []byte("member's end"), nil
}

func outputOnWorker(a Attempt) ([]byte, error) {
	switch a.Record.GetMember() {
	case "edge":
		return []byte("worker's end"), nil
	case "swept":
		return nil, ErrRemoved
	}
	return nil, a.Unavailable(errors.New("no link"))
}

func (w *world) TailOnMember(_ *gateway.Client, x *api.Execution, _ int) ([]byte, error) {
	return outputOnMember(x.NodeName)
}

func (w *world) TailOnWorker(_ context.Context, a Attempt, _ int) ([]byte, error) {
	return outputOnWorker(a)
}

func (w *world) FollowOnWorker(
	_ context.Context, a Attempt, _ spool.Stream, _ int64, each func(spool.Record) error,
) (spool.End, error) {
	text, err := outputOnWorker(a)
	if err != nil {
		return spool.End{}, err
	}
	return spool.End{Ended: true}, each(spool.Record{Stream: spool.Stdout, Data: text})
}

// caller records what it receives. It implements [Response], [Events] and [gateway.Listener].
type caller struct {
	gateway.Listener // nil: nothing is written

	text    string
	missing string // the warning, or what the last event says
}

func (c *caller) Reflects(uint64)     {}
func (c *caller) Warn(_, text string) { c.missing += text }
func (c *caller) Begin()              {}

func (c *caller) receive(text []byte, err error) error {
	c.text += string(text)
	return err
}

func (c *caller) SendText(text Text) error                 { return c.receive(io.ReadAll(text)) }
func (c *caller) SendTail(end []byte) error                { return c.receive(end, nil) }
func (c *caller) RelayMember(name string) error            { return c.receive(outputOnMember(name)) }
func (c *caller) Output(_ string, e api.OutputEvent) error { return c.receive(e.Bytes(), nil) }

func (c *caller) RelayWorker(a Attempt) (answered bool, err error) {
	err = c.receive(outputOnWorker(a))
	return err == nil, err
}

func (c *caller) End(e api.EndEvent) error {
	c.missing = e.Missing
	return nil
}

// spoolWith returns a spool with the output of theAttempt, or an empty one for "".
func spoolWith(t *testing.T, text string) *spool.Spool {
	dir, err := spool.Create(filepath.Join(t.TempDir(), "spool"))
	if err != nil {
		t.Fatal(err)
	}
	if text != "" {
		w := dir.Writer(theAttempt).OfExecution(theStamp)
		w.Write(spool.Stdout, []byte(text))
		if _, err := w.Close(); err != nil {
			t.Fatal(err)
		}
	}
	return dir.Reader()
}

// bucket is an archive with one folder, whatever it is called.
type bucket struct {
	archive.Bucket // nil: only these methods are used

	objects map[string][]byte
	err     error // of List
}

func (b *bucket) Put(_ context.Context, name string, body io.ReadSeeker) (err error) {
	b.objects[path.Base(name)], err = io.ReadAll(body)
	return err
}

func (b *bucket) Get(_ context.Context, name string) (io.ReadCloser, error) {
	return io.NopCloser(bytes.NewReader(b.objects[path.Base(name)])), nil
}

func (b *bucket) List(context.Context, string) (all []archive.Object, err error) {
	for name := range b.objects {
		all = append(all, archive.Object{Name: name})
	}
	return all, b.err
}

func (b *bucket) Walk(context.Context, string, string) ([]archive.Object, error) { return nil, b.err }

// bucketWith returns an archive to which a member has sent the output of theAttempt.
func bucketWith(t *testing.T, text string) *bucket {
	b := &bucket{objects: map[string][]byte{}}
	synctest.Test(t, func(t *testing.T) {
		sender, err := offload.NewSender(offload.SenderConfig{
			Member: "any", Dir: t.TempDir(), Spool: spoolWith(t, text), Archive: b, Every: time.Minute,
			Log: slog.New(slog.DiscardHandler),
		})
		if err != nil {
			t.Fatal(err)
		}
		sender.Ended(theAttempt, execution.Result{Truncated: true})
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { sender.Run(ctx) })
		synctest.Wait()
		stop()
		running.Wait()
	})
	return b
}
