//go:build !wasip1

package agentcmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
)

// reloadSocket is the name of a Unix socket in the agent's data directory. Each connection triggers a reload, and
// receives the result as JSON. SIGHUP also triggers a reload, but a signal has no reply, so a service manager could not
// tell whether the reload worked.
const reloadSocket = "reload.sock"

// ReloadCommand returns `orrery reload`, which makes the local agent reload its configuration and reports the result.
func ReloadCommand() *cobra.Command {
	var dir string
	var pid int
	var patience time.Duration
	cmd := &cobra.Command{
		Use:   "reload",
		Short: "Reload the local agent's configuration",
		Long: "Reload the configuration of the agent on this machine, as SIGHUP does, and wait for the result. If the\n" +
			"agent rejects the configuration, print why and exit with 2. Run this as the agent's user or as root.",
		Args: command.CheckArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if dir == "" {
				// Only the data directory is needed here. If the configuration has errors, the agent reports them.
				cfg, _, _ := config.Load(config.Source{Environ: os.Environ()})
				dir = cfg.DataDir
			}
			conn, err := dialAgent(cmd.Context(), filepath.Join(dir, reloadSocket), patience)
			switch {
			case err != nil && pid > 0:
				// The agent may use another data directory.
				fmt.Fprintf(
					cmd.ErrOrStderr(), "warning: %v; sending SIGHUP instead: see the agent's log for the result\n",
					err,
				)
				return sendHangup(pid)
			case err != nil:
				return exit.With(
					exit.Unavailable,
					fmt.Errorf(
						"cannot reach the agent: %w: check --data-dir, and run this as the agent's user or as root",
						err,
					),
				)
			}
			defer conn.Close()
			defer context.AfterFunc(cmd.Context(), func() { conn.Close() })()
			_ = conn.SetDeadline(time.Now().Add(reloadTimeout))
			var outcome reloadResult
			if err := json.NewDecoder(conn).Decode(&outcome); err != nil {
				return exit.With(exit.Unknown, fmt.Errorf("the agent did not respond: %w: see its log", err))
			}
			if outcome.Refused != "" {
				return exit.With(
					exit.Usage, errors.New("configuration not reloaded, nothing has changed: "+outcome.Refused),
				)
			}
			fmt.Fprintln(cmd.OutOrStdout(), "reloaded; changed:", output.OrDash(strings.Join(outcome.Changed, ", ")))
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

// reloadTimeout is how long `orrery reload` waits for the agent's answer. It is far above the time to read a few files,
// and below systemd's timeout of 90 s.
const reloadTimeout = time.Minute

// dialAgent connects to the Unix socket at path. While nobody listens there, as during the agent's startup, it retries
// for up to patience.
func dialAgent(ctx context.Context, path string, patience time.Duration) (net.Conn, error) {
	for end := time.Now().Add(patience); ; time.Sleep(50 * time.Millisecond) {
		conn, err := new(net.Dialer).DialContext(ctx, "unix", path)
		if (!errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ECONNREFUSED)) || time.Now().After(end) {
			return conn, err
		}
	}
}

// listenForReloads accepts connections on the reload socket in the background, until ctx ends. For each connection, it
// sends to requests a callback that answers the client. The caller must hold the lock of the data directory.
func listenForReloads(ctx context.Context, dir string, requests chan<- func(reloadResult)) error {
	l, err := listenOnSocket(ctx, filepath.Join(dir, reloadSocket))
	if err != nil {
		return err
	}
	go func() {
		for ctx.Err() == nil {
			conn, err := l.Accept()
			if err != nil { // the listener is closed, or the process is out of file descriptors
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
