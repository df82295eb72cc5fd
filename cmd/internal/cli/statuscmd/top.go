package statuscmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
)

// maxRunning is the maximum number of running executions to load, more than fit on a screen.
const maxRunning = 200

// topPatience is how long an update may take before the screen marks its data as outdated. A healthy member answers
// within a second.
const topPatience = 5 * time.Second

// TopCommand returns `orrery top`, a view of the cluster that refreshes itself.
func TopCommand() *cobra.Command {
	var once bool
	var every time.Duration
	to := connect.Flags{}
	cmd := to.WithClient(&cobra.Command{
		Use:   "top",
		Short: "Watch the cluster live",
		Long: "Watch the cluster live: what needs attention, running and waiting executions, and the next due times.\n\n" +
			"Press p to freeze the screen, q to quit. If the output is not a terminal, one screen is printed.",
		Args: command.CheckArgs(cobra.NoArgs),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		if every < 500*time.Millisecond {
			return exit.Usagef("--every %s: expected at least 500ms", every)
		}
		if terminal := printer.Terminal(cmd.OutOrStdout()); terminal != nil && !once {
			printer.Zone() // fetch the cluster's zone now: it is needed to say when the cluster stopped answering
			return watchTop(cmd, c, terminal, every)
		}
		v, err := loadTopView(cmd.Context(), c)
		if err != nil {
			return err
		}
		for _, line := range v.lines(time.Now(), printer.Width(cmd.OutOrStdout()), 0) {
			fmt.Fprintln(cmd.OutOrStdout(), line.text)
		}
		return nil
	})
	cmd.Flags().BoolVar(&once, "once", false, "print one screen and exit")
	cmd.Flags().DurationVar(&every, "every", 2*time.Second, "refresh interval")
	connect.AddScopeFlag(cmd, "hide the jobs outside this scope")
	to.SetDefaultPatience(cmd, 0)
	return cmd
}

// loadTopView loads everything that top shows.
func loadTopView(ctx context.Context, c *client.Client) (v topView, err error) {
	v.Overview, err = c.Overview(ctx)
	v.loaded = time.Now()
	if err != nil || v.JobsUnknown {
		return v, err
	}
	v.running, err = c.Running(ctx, maxRunning)
	return v, err
}

// Control sequences to switch to an alternate screen without a cursor, and back.
const (
	enterScreen = "\x1b[?1049h\x1b[?25l"
	leaveScreen = "\x1b[?25h\x1b[?1049l"
)

// watchTop shows the view on the whole terminal until q, Ctrl-C or a signal, and then restores the terminal.
func watchTop(cmd *cobra.Command, c *client.Client, terminal *os.File, every time.Duration) error {
	ctx, cancel := context.WithCancel(cmd.Context())
	defer cancel()
	keys, restore := readKeys(ctx, cmd.InOrStdin())
	defer restore()
	fmt.Fprint(terminal, enterScreen)
	defer fmt.Fprint(terminal, leaveScreen)
	cmd.SetErr(io.Discard) // the screen itself shows errors

	type answer struct {
		view topView
		err  error
	}
	answers := make(chan answer, 1)
	ask := func() {
		v, err := loadTopView(ctx, c)
		answers <- answer{v, err}
	}
	go ask()
	var shown topView
	var again <-chan time.Time
	asked := time.Now()                 // when the pending update began; zero if none is pending
	tick := time.NewTicker(time.Second) // redraws, to advance the durations and to fit a resized terminal
	defer tick.Stop()
	for paused := false; ; {
		select {
		case a := <-answers:
			if !paused {
				shown.err = a.err
				if a.err == nil {
					shown = a.view
				}
				shown.draw(terminal)
			}
			asked = time.Time{}
			again = time.After(every)
		case <-again:
			again = nil
			asked = time.Now()
			go ask()
		case <-tick.C:
			if !asked.IsZero() && time.Since(asked) > topPatience {
				shown.err = errors.New("the member does not answer")
			}
			if !paused {
				shown.draw(terminal)
			}
		case key := <-keys:
			switch key {
			case 'q', 'Q', 3, 4: // Ctrl-C and Ctrl-D
				return nil
			case 'p', 'P', ' ':
				paused = !paused
				shown.paused = paused
				shown.draw(terminal)
			}
		case <-ctx.Done():
			return nil
		}
	}
}

// readKeys puts the terminal into raw mode, and returns a channel of single key presses. restore returns the terminal
// to its former mode. The channel is nil if from is not a terminal.
func readKeys(ctx context.Context, from io.Reader) (keys <-chan byte, restore func()) {
	f := printer.Terminal(from)
	if f == nil {
		return nil, func() {}
	}
	before, err := term.MakeRaw(int(f.Fd()))
	if err != nil {
		return nil, func() {}
	}
	typed := make(chan byte)
	go func() { // a read cannot be interrupted, so this goroutine outlives ctx until the next key
		var key [1]byte
		for {
			if n, err := f.Read(key[:]); n == 0 || err != nil {
				return
			}
			select {
			case typed <- key[0]:
			case <-ctx.Done():
				return
			}
		}
	}()
	return typed, func() { _ = term.Restore(int(f.Fd()), before) }
}
