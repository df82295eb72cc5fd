//go:build unix

package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"
)

// Options describe a demo.
type Options struct {
	Program  string       // path of the orrery executable
	Command  string       // how the user calls it, for the printed commands
	Listener net.Listener // on loopback; becomes the demo's address, and Run closes it
	Out      io.Writer    // gets the progress, the things to try, and what happens to members
}

// startTimeout is far above the few seconds that a start takes, so that a busy machine succeeds too.
const startTimeout = 2 * time.Minute

// Run runs the demo until ctx ends, which is no error. When it returns, its processes and files are gone, unless the
// error says otherwise.
func Run(ctx context.Context, o Options) (err error) {
	defer o.Listener.Close()
	var printing sync.Mutex
	say := func(format string, args ...any) {
		printing.Lock()
		defer printing.Unlock()
		fmt.Fprintf(o.Out, format+"\n", args...)
	}
	now, err := companyTime(time.Now())
	if err != nil {
		return fmt.Errorf("start the demo: %w", err)
	}
	say("Starting three servers and a worker…")
	c, err := newCluster(o.Program, say)
	if err != nil {
		return fmt.Errorf("start the demo: %w", err)
	}
	defer func() {
		stopped := c.stop()
		if err = errors.Join(err, stopped); err == nil {
			say("\nThe demo has stopped, and its files are removed.")
		}
	}()

	starting, cancel := context.WithTimeoutCause(ctx, startTimeout, fmt.Errorf("not ready after %v", startTimeout))
	defer cancel()
	key, err := c.open(starting, now)
	if err != nil {
		awaitSignal(ctx)
	}
	if ctx.Err() != nil {
		return nil
	} else if err != nil {
		return fmt.Errorf("start the demo: %w", err)
	}

	server := newFront(ctx, c)
	defer server.Close()
	failed := make(chan error, 1)
	go func() { failed <- server.Serve(o.Listener) }()
	say(tour, "http://"+o.Listener.Addr().String(), key, o.Command, now.Location())
	select {
	case <-ctx.Done():
		return nil
	case err := <-failed:
		return err
	}
}

// open starts the cluster while it simulates the past, and opens the company. It returns the key of the webhook.
func (c *cluster) open(ctx context.Context, now time.Time) (key string, err error) {
	started := make(chan error, 1)
	go func() { started <- c.start(ctx) }()
	c.say("Running the last %d nights…", nights)
	snapshot, err := past{now: now, dir: c.dir}.snapshot(ctx)
	if err := errors.Join(err, <-started); err != nil {
		return "", err
	}
	return c.openCompany(ctx, snapshot)
}

// tour takes the address, the webhook's key, the command and the company's zone.
const tour = `
The demo is ready: %[1]s

Things to try:

  1. The morning report was promised for 07:00 in %[4]s. See why it is late:
     %[1]s/ui/#/jobs/morning-report
  2. Last night, the bank did not answer. Press Retry, and the chain continues:
     %[1]s/ui/#/jobs/match-payments
  3. Watch a job that runs every two seconds, and press "Kill the leader":
     %[1]s/ui/#/jobs/take-orders
     or: curl -X POST %[1]s/demo/kill-leader
  4. Call a webhook:
     curl -u :%[2]s %[1]s/v1/jobs/deploy-shop/run -d '{"commit": "4f2a9c1"}'
  5. See who holds a lock, and on which days the payroll runs:
     %[3]s resource queue stock-db --addr %[1]s
     %[3]s job next payroll --addr %[1]s
  6. One of six stores was offline. Retry only that item:
     %[1]s/ui/#/jobs/restock-stores
  7. Report a failure of office-backup, a job that runs on another machine:
     curl %[1]s/ping/5d0c7a52-9b1e-4c36-8f47-2a6e0b3d91c8/fail -d 'disk full'

Ctrl-C stops the demo and removes its files.
`

// signalDelay is how long a busy machine may take to turn a signal into the end of a context.
const signalDelay = time.Second

// awaitSignal waits briefly for ctx to end. A signal from the terminal also reaches an agent that was just forked and
// has not left the process group yet. Its exit may be noticed before the signal, and is then no failure.
func awaitSignal(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-time.After(signalDelay):
	}
}
