//go:build linux

package bench

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/link"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/host"
	sockets "github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/system"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

// startIdleWorkers runs n remote workers in this process, until stop. The context ends if one of them fails.
func startIdleWorkers(ctx context.Context, n int, token string, url func(i int) string) (_ context.Context, stop func()) {
	ctx, fail := context.WithCancelCause(ctx)
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() {
			const startWithin = 5 * time.Second // heartbeats that arrive together would cost less
			if sleep(ctx, startWithin*time.Duration(i)/time.Duration(max(n, 100))) == nil {
				fail(runIdleWorker(ctx, fmt.Sprint("idle-", i), url(i), token, fail))
			}
		})
	}
	return ctx, func() { fail(nil); all.Wait() }
}

// runIdleWorker is an agent without a disk and a supervisor. Servers cannot tell the difference.
func runIdleWorker(ctx context.Context, name, address, token string, fail func(error)) error {
	to, err := url.Parse(address)
	if err != nil {
		return err
	}
	const slots = 8
	executors := []string{option.ExecutorShell, option.ExecutorHTTP}
	var links *link.Worker
	h := host.New(host.Config{
		Self: name, Incarnation: 1, Emit: func(string, any) {}, Failed: fail,
		Send: func(to actors.Address, msg proto.Message) { links.Send(to, msg) },
	})
	links = link.NewWorker(link.WorkerConfig{
		URL:         to,
		Network:     sockets.System(),
		Log:         slog.New(slog.DiscardHandler),
		Name:        name,
		Incarnation: 1,
		Key:         link.NewKey(),
		Profile:     link.Profile{Executors: executors, Slots: slots},
		Token:       func() (string, error) { return token, nil },
		Post:        h.Post,
	})
	err = h.Start(actors.Ports{
		Supervisor: idleSupervisor{fail}, Membership: links,
		Executor: actors.ExecutorBoot{
			Slots:     slots,
			Executors: executors,
			Start:     system.BootID(),
			Resources: map[string]int64{placement.ResourceCPU: 2, placement.ResourceMemory: 1 << 30},
		},
		Roster: actors.RosterBoot{Member: actors.Member{Name: name, Incarnation: 1}},
	})
	if err != nil {
		return err
	}
	defer h.Stop()
	return links.Run(ctx)
}

// idleSupervisor is the supervisor of a worker that no job names.
type idleSupervisor struct{ fail func(error) }

func (s idleSupervisor) Start(actors.StartProcess) {
	s.fail(errors.New("an idle worker was given a job"))
}
func (idleSupervisor) End(execution.Fence, execution.Reason) {}
func (idleSupervisor) SetLease(time.Duration)                {}
func (idleSupervisor) SetLeased(execution.Fence, bool)       {}
func (idleSupervisor) Forget(execution.Fence)                {}
