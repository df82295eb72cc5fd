// Package program runs a program that the agent's configuration names, to read what it prints. Jobs do not run here.
package program

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
)

const (
	maxOutput    = 1 << 20     // bytes: far more than a credential or a list of addresses
	maxComplaint = 300         // bytes of stderr that fit a line of the log
	minSecret    = 6           // bytes: hiding shorter arguments, such as -q, would garble that line
	pipeGrace    = time.Second // for a child that keeps the pipes of an ended program open
)

// Command is a program with its arguments. No shell reads it.
type Command struct {
	Name    string // looked up in PATH, unless it contains a path separator
	Args    []string
	Env     []string // NAME=value, added to the variables of this process
	Timeout time.Duration
}

// Output runs the program without input, and returns its stdout. It is an error if the program fails, prints nothing
// or over 1 MiB, or outlasts its timeout or ctx. In the last cases it is killed, on Unix with its process group.
// Errors quote the last line of stderr, but neither arguments nor stdout.
//
// It also works in a process that reaps all of its children. There the exit code may be lost, and is then taken for 0.
func (c Command) Output(ctx context.Context) ([]byte, error) {
	late := fmt.Errorf("did not end within %s", text.FormatDuration(c.Timeout))
	ctx, release := context.WithTimeoutCause(ctx, c.Timeout, late)
	defer release()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)

	stdout, stderr := &capture{stop: stop}, &capture{stop: stop}
	cmd := exec.CommandContext(ctx, c.Name, c.Args...)
	cmd.Env = append(os.Environ(), c.Env...)
	cmd.Stdout, cmd.Stderr = stdout, stderr
	cmd.WaitDelay = pipeGrace
	killAsGroup(cmd)
	err := cmd.Run()

	switch {
	case ctx.Err() != nil:
		err = context.Cause(ctx)
	case cmd.Process == nil:
		return nil, fmt.Errorf("%s cannot start: %w", c.Name, innermost(err))
	case err != nil && !errors.Is(err, syscall.ECHILD) && !errors.Is(err, exec.ErrWaitDelay):
	case len(bytes.TrimSpace(stdout.data)) == 0:
		err = errors.New("printed nothing")
	default:
		return stdout.data, nil
	}
	if line := c.complaint(stderr.data); line != "" {
		return nil, fmt.Errorf("%s: %w: %q", c.Name, err, line)
	}
	return nil, fmt.Errorf("%s: %w", c.Name, err)
}

// complaint returns the last line of stderr without the values of arguments and variables, which programs repeat
// when they refuse them.
func (c Command) complaint(stderr []byte) string {
	all := strings.TrimSpace(string(stderr))
	line := all[strings.LastIndexByte(all, '\n')+1:]
	for _, given := range slices.Concat(c.Args, c.Env) {
		_, value, _ := strings.Cut(given, "=")
		for _, secret := range []string{value, given} {
			if len(secret) >= minSecret {
				line = strings.ReplaceAll(line, secret, "***")
			}
		}
	}
	return text.Shorten(line, maxComplaint)
}

// innermost drops the wrappers of an error, which repeat the program's name.
func innermost(err error) error {
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	return err
}

// capture collects one stream, and stops the program when it is full.
type capture struct {
	data []byte
	stop context.CancelCauseFunc
}

func (c *capture) Write(p []byte) (int, error) {
	if len(c.data)+len(p) > maxOutput {
		c.stop(fmt.Errorf("printed more than %d bytes", maxOutput))
	} else {
		c.data = append(c.data, p...)
	}
	return len(p), nil
}
