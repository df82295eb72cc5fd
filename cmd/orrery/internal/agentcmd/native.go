//go:build !wasip1

package agentcmd

import (
	"context"
	"net"
	"os"
	"os/signal"
	"syscall"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent"
	"github.com/orrery-scheduler/orrery/cmd/internal/web/manual"
	"github.com/orrery-scheduler/orrery/cmd/orrery/internal/localagent"
	"github.com/orrery-scheduler/orrery/docs"
)

// SignalContext returns a context that ends with SIGINT or SIGTERM. A second signal kills the process.
func SignalContext() context.Context {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop)
	return ctx
}

// CatchHangups returns a channel that receives SIGHUP until ctx ends.
func CatchHangups(ctx context.Context) <-chan os.Signal {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGHUP)
	context.AfterFunc(ctx, func() { signal.Stop(signals) })
	return signals
}

// SurviveBrokenPipes keeps the process running when the reader of its log has ended, such as tee in
// `orrery agent 2>&1 | tee log`. Further lines are lost. SIGPIPE is caught and not ignored, because child processes
// would inherit an ignored signal.
func SurviveBrokenPipes() { signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) }

// adaptToPlatform sets the agent's options that exist only outside the simulator's sandbox: the health socket, and the
// manual for the web interface.
func adaptToPlatform(ctx context.Context, o *agent.Options) (context.Context, error) {
	o.Health = healthServer(ctx, o.Config.DataDir, o.Log)
	o.Manual = manual.Site(docs.Files, o.Version)
	return ctx, nil
}

// listenOnSocket listens on a Unix socket that only the agent's user may open, until ctx ends. It replaces an existing
// socket, so the caller must hold the lock of the data directory.
func listenOnSocket(ctx context.Context, path string) (net.Listener, error) {
	// Remove the socket of the previous agent. If that fails, ListenUnix reports the problem.
	_ = os.Remove(path)
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
	if err != nil {
		return nil, err
	}
	l.SetUnlinkOnClose(false) // when this listener closes, the path may already belong to the next agent
	context.AfterFunc(ctx, func() { l.Close() })
	return l, os.Chmod(path, 0o600)
}

// urlWriter returns the function that stores the URL of the API for clients on this machine, or nil without a data
// directory. The sandbox has its own version, so that it links no client code.
func urlWriter(dataDir string) func(url string) { return localagent.URLWriter(dataDir) }
