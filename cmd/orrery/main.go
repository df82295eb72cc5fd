// Command orrery runs a cluster member, and is the command-line client for a cluster.
//
// This folder only assembles the program:
//
//	internal/root        the tree of all commands; begin here
//	internal/agentcmd    orrery agent, orrery reload, and the processes that an agent starts
//	internal/localagent  how a client finds the agent on its own machine
//	internal/benchcmd    orrery bench
//	internal/democmd     orrery demo
//	orrerytest           the tests that drive the whole command line
//	testdata             transcripts for those tests, and the example files of the manual
//
// The client commands are below cmd/internal/cli.
package main

import (
	"context"
	"fmt"
	"io"
	"os"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/cronshell"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/usage"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/proxy"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/zones"
	"github.com/orrery-scheduler/orrery/cmd/orrery/internal/agentcmd"
	"github.com/orrery-scheduler/orrery/cmd/orrery/internal/root"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// version is set with -ldflags "-X main.version=…" in the builds for packages and the container image. It is empty in a
// plain build.
var version string

func main() {
	if len(os.Args) > 2 && os.Args[1] == "-c" { // cron runs this program as the SHELL of a crontab
		os.Exit(cronshell.Run(os.Args[1:]))
	}
	stderr, flush := io.Writer(os.Stderr), func() {}
	if len(os.Args) > 1 && os.Args[1] == "agent" {
		// Catch SIGHUP at once: a reload that is requested during startup must not kill the agent.
		agentcmd.CatchHangups(context.Background())
		agentcmd.SurviveBrokenPipes()
		stderr, flush = agentcmd.BufferLog(stderr)
	} else { // an agent writes these warnings to its log instead
		for _, line := range proxy.Warnings(os.Getenv) {
			fmt.Fprintln(os.Stderr, "warning:", line)
		}
	}
	if _, err := zones.UseNewer(zones.Host); err != nil {
		fmt.Fprintf(stderr, "orrery: %v; using the built-in ones, release %s\n", err, schedule.ZoneRelease())
	}
	code := root.Execute(agentcmd.SignalContext(), usage.Release(version), os.Args[1:], os.Stdin, os.Stdout, stderr)
	flush()
	os.Exit(code)
}
