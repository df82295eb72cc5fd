//go:build unix

package democmd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/signal"
	"regexp"
	"strconv"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/demo"
)

// builtByGoRun matches the path of a program that `go run` has built, in the go command's temporary folder or cache.
var builtByGoRun = regexp.MustCompile(`/(b\d+/exe|[0-9a-f]{64}-d)/[^/]+$`)

// runDemo runs the demo until a signal ends it.
func runDemo(cmd *cobra.Command, port int) (err error) {
	o := demo.Options{Command: os.Args[0], Out: cmd.OutOrStdout()}
	o.Program, err = os.Executable()
	if err != nil {
		return err
	}
	o.Listener, err = listenForDemo(cmd, port)
	if err != nil {
		return err
	}
	// The demo must stop its members and remove its files. Until then, neither a second Ctrl-C nor a closed terminal or
	// pipe may end the process.
	ending := []os.Signal{os.Interrupt, syscall.SIGTERM, syscall.SIGQUIT}
	if !signal.Ignored(syscall.SIGHUP) { // under nohup, the demo should outlive the terminal
		ending = append(ending, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(cmd.Context(), ending...)
	defer stop()
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	if builtByGoRun.MatchString(o.Program) { // go run does not forward signals, so watch for its exit instead
		o.Command, ctx = "go run ./cmd/orrery", whileParentLives(ctx)
	}
	return demo.Run(ctx, o)
}

// listenForDemo listens on the port on loopback. If the port is in use and is only the default of --port, it takes any
// free port instead.
func listenForDemo(cmd *cobra.Command, port int) (net.Listener, error) {
	if port < 0 || port > 65535 {
		return nil, exit.Usagef("--port %d: expected 0 to 65535", port)
	}
	l, err := net.Listen("tcp", "127.0.0.1:"+strconv.Itoa(port))
	if errors.Is(err, syscall.EADDRINUSE) && !cmd.Flags().Changed("port") {
		fmt.Fprintf(cmd.OutOrStdout(), "Port %d is in use, so the demo takes another one.\n", port)
		return net.Listen("tcp", "127.0.0.1:0")
	} else if err != nil {
		return nil, fmt.Errorf("--port %d: %w: choose another, or 0 for any free one", port, err)
	}
	return l, nil
}

// whileParentLives returns a context that also ends once the parent process has exited.
func whileParentLives(ctx context.Context) context.Context {
	ctx, cancel := context.WithCancel(ctx)
	parent := os.Getppid()
	go func() {
		defer cancel()
		for ctx.Err() == nil && os.Getppid() == parent {
			time.Sleep(200 * time.Millisecond)
		}
	}()
	return ctx
}
