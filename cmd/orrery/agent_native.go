//go:build !wasip1

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent"
	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
	"github.com/orrery-scheduler/orrery/cmd/internal/web/manual"
	"github.com/orrery-scheduler/orrery/docs"
)

// signalContext returns a context that ends with SIGINT or SIGTERM. A second signal kills the process.
func signalContext() context.Context {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop)
	return ctx
}

// hangups returns a channel that receives SIGHUP until ctx ends.
func hangups(ctx context.Context) <-chan os.Signal {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGHUP)
	context.AfterFunc(ctx, func() { signal.Stop(signals) })
	return signals
}

// adaptToPlatform completes the options for an operating system.
func adaptToPlatform(ctx context.Context, o *agent.Options) (context.Context, error) {
	o.Health = healthServer(ctx, o.Config.DataDir, o.Log)
	o.Manual = manual.Site(docs.Files, o.Version)
	return ctx, nil
}

// A signal has no reply, so a service manager cannot know whether SIGHUP worked. The agent therefore also listens
// on a socket in its data directory. Each connection triggers a reload and receives the result as JSON.

const reloadSocket = "reload.sock"

func reloadCommand() *cobra.Command {
	var dir string
	var pid int
	var patience time.Duration
	cmd := &cobra.Command{
		Use:   "reload",
		Short: "Reload the local agent's configuration",
		Long: "Reload the configuration of the agent on this machine, as SIGHUP does, and wait for the result. If the\n" +
			"agent rejects the configuration, print why and exit with 2. Run it as the agent's user or as root.",
		Args: checkArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if dir == "" {
				cfg, _, _ := config.Load(config.Source{Environ: os.Environ()}) // the agent reports its errors
				dir = cfg.DataDir
			}
			conn, err := dialAgent(cmd.Context(), filepath.Join(dir, reloadSocket), patience)
			switch {
			case err != nil && pid > 0: // an older release, or another data-dir
				fmt.Fprintf(
					cmd.ErrOrStderr(), "warning: %v; sending SIGHUP instead: see the agent's log for the result\n",
					err,
				)
				return sendHangup(pid)
			case err != nil:
				return exitError{
					exitUnavailable,
					fmt.Errorf(
						"cannot reach the agent: %w: check --data-dir, and run this as the agent's user or as root",
						err,
					),
				}
			}
			defer conn.Close()
			defer context.AfterFunc(cmd.Context(), func() { conn.Close() })()
			_ = conn.SetDeadline(time.Now().Add(reloadTimeout))
			var outcome reloadResult
			if err := json.NewDecoder(conn).Decode(&outcome); err != nil {
				return exitError{exitUnknown, fmt.Errorf("the agent did not respond: %w: see its log", err)}
			}
			if outcome.Refused != "" {
				return exitError{
					exitUsage, errors.New("configuration not reloaded, nothing has changed: " + outcome.Refused),
				}
			}
			fmt.Fprintln(cmd.OutOrStdout(), "reloaded; changed:", orDash(strings.Join(outcome.Changed, ", ")))
			if len(outcome.NeedRestart) > 0 {
				fmt.Fprintln(
					cmd.ErrOrStderr(),
					"warning: these keys need a restart:",
					strings.Join(outcome.NeedRestart, ", "),
				)
			}
			return nil
		},
	}
	cmd.Flags().StringVar(
		&dir, "data-dir", "", "the agent's data directory (default: from its configuration or ORRERY_DATA_DIR)",
	)
	cmd.Flags().IntVar(
		&pid, "pid", 0, "process to send SIGHUP to if the agent cannot be reached through its data directory",
	)
	cmd.Flags().DurationVar(&patience, "patience", 15*time.Second, "how long to wait for an agent that is starting")
	return cmd
}

func sendHangup(pid int) error {
	process, err := os.FindProcess(pid)
	if err != nil {
		return err
	}
	return process.Signal(syscall.SIGHUP)
}

// reloadTimeout is far above the time to read some files, and below systemd's timeout of 90 s.
const reloadTimeout = time.Minute

// dialAgent connects to the socket, and retries until the agent listens on it.
func dialAgent(ctx context.Context, path string, patience time.Duration) (net.Conn, error) {
	for end := time.Now().Add(patience); ; time.Sleep(50 * time.Millisecond) {
		conn, err := new(net.Dialer).DialContext(ctx, "unix", path)
		if (!errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ECONNREFUSED)) || time.Now().After(end) {
			return conn, err
		}
	}
}

// listenForReloads passes each request on the socket to requests, until ctx ends. The caller must hold the
// lock of the data directory.
func listenForReloads(ctx context.Context, dir string, requests chan<- func(reloadResult)) error {
	l, err := listenOnSocket(ctx, filepath.Join(dir, reloadSocket))
	if err != nil {
		return err
	}
	go func() {
		for ctx.Err() == nil {
			conn, err := l.Accept()
			if err != nil { // closed, or out of file descriptors
				time.Sleep(100 * time.Millisecond)
				continue
			}
			answer := func(outcome reloadResult) {
				defer conn.Close()
				_ = conn.SetDeadline(time.Now().Add(time.Second))
				_ = json.NewEncoder(conn).Encode(outcome) // the client may be gone
			}
			select {
			case requests <- answer:
			case <-ctx.Done():
				conn.Close()
			}
		}
	}()
	return nil
}

// listenOnSocket listens on a socket in the locked data directory, for the agent's user, until ctx ends.
func listenOnSocket(ctx context.Context, path string) (net.Listener, error) {
	_ = os.Remove(path) // left by the previous agent; if it stays, listening fails
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
	if err != nil {
		return nil, err
	}
	l.SetUnlinkOnClose(false) // the path may belong to the next agent by then
	context.AfterFunc(ctx, func() { l.Close() })
	return l, os.Chmod(path, 0o600)
}
