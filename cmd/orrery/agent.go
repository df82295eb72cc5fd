package main

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"runtime"
	"sync"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/grpclog"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/agent"
	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/link"
)

func agentCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "agent",
		Short: "Run a cluster member",
		Long: "Run a cluster member. With --server it is a server, which votes, stores the cluster's state and runs\n" +
			"jobs. Without it, it is a worker, which only runs jobs. With --connect it is a remote worker, which\n" +
			"only dials out, and gets only the jobs that name it. If it was removed, or is a copy, it exits with 78.\n\n" +
			"SIGTERM and Ctrl-C stop the agent gracefully. SIGHUP and `orrery reload` reload its configuration.\n" +
			"Every flag is also a configuration key and an environment variable: --log-level is log-level and\n" +
			"ORRERY_LOG_LEVEL. Flags that only Dkron uses are accepted and ignored.",
		Example: "  orrery agent --dev\n  orrery agent --config /etc/orrery/orrery.yml",
		Args:    noArgs("did you mean --config %s?"),
	}
	config.Flags(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if runtime.GOOS == "windows" {
			return refuseOnWindows(cmd)
		}
		environ := os.Environ()
		// Processes started by the agent must not inherit these.
		for _, name := range config.SecretVariables(environ) {
			os.Unsetenv(name)
		}
		load := func() (config.Config, []string, error) {
			return config.Load(config.Source{Flags: cmd.Flags(), Environ: environ})
		}
		tuneRuntime()
		return runAgent(cmd.Context(), load, cmd.ErrOrStderr())
	}
	return cmd
}

// refuseOnWindows returns the error of a command that starts members, whose supervisor needs Unix.
func refuseOnWindows(cmd *cobra.Command) error {
	return usagef("%s does not run on Windows: start it on Linux, macOS or WSL", cmd.Name())
}

// runAgent runs the agent until ctx ends. It writes its log to out.
func runAgent(ctx context.Context, load func() (config.Config, []string, error), out io.Writer) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	hangups := hangups(ctx) // a SIGHUP during startup causes a reload afterwards
	cfg, notices, err := load()
	if err != nil {
		return exitError{exitUsage, err}
	}
	level := new(slog.LevelVar)
	_ = level.UnmarshalText([]byte(cfg.LogLevel)) // checked with the configuration
	log := newLog(out, cfg.LogFormat, level)
	for _, notice := range notices {
		log.Warn(notice)
	}
	log.Info("time zones", "release", orrery.ZoneRelease())
	// The transport already logs what matters.
	grpclog.SetLoggerV2(grpclog.NewLoggerV2(io.Discard, io.Discard, io.Discard))
	r := reloader{
		load:     load,
		log:      log,
		requests: make(chan func(reloadResult)),
		configs:  make(chan config.Config),
		outcomes: make(chan reloadResult, 1),
	}
	go r.run(ctx, hangups)
	o := agent.Options{Config: cfg, Version: release(), Log: log, Level: level, Reload: r.configs, Reloaded: r.done}
	if note := apiFileWriter(cfg.DataDir); note != nil {
		listen := sync.OnceFunc(func() {
			if err := listenForReloads(ctx, cfg.DataDir, r.requests); err != nil {
				log.Info("orrery reload is not available: use SIGHUP", "error", err)
			}
		})
		o.Ready = func(api string) { note(api); listen() }
	}
	life, err := adaptToPlatform(ctx, &o)
	if err != nil {
		return err
	}
	err = agent.Run(life, o)
	if errors.Is(err, link.ErrRemoved) || errors.Is(err, link.ErrClone) {
		return exitError{exitNoRestart, err}
	}
	return config.ExplainDenied(err)
}

// exitNoRestart asks a service manager not to start the agent again. It is EX_CONFIG of sysexits.h.
const exitNoRestart = 78

// reloadResult is the outcome of a reload.
type reloadResult struct {
	Changed     []string `json:"changed"`
	NeedRestart []string `json:"need_restart"`
	Refused     string   `json:"refused"` // why the configuration was rejected; "" on success
}

// reloader passes new configurations to the agent, one at a time.
type reloader struct {
	load     func() (config.Config, []string, error)
	log      *slog.Logger
	requests chan func(reloadResult) // each is called with the result
	configs  chan config.Config
	outcomes chan reloadResult
}

func (r reloader) run(ctx context.Context, hangups <-chan os.Signal) {
	for {
		answer := func(reloadResult) {}
		select {
		case <-hangups:
		case answer = <-r.requests:
		case <-ctx.Done():
			return
		}
		answer(r.reload(ctx))
	}
}

func (r reloader) reload(ctx context.Context) reloadResult {
	next, _, err := r.load()
	if err != nil {
		r.log.Error("configuration not reloaded: nothing has changed", "error", err)
		return reloadResult{Refused: err.Error()}
	}
	select {
	case r.configs <- next:
		return <-r.outcomes
	case <-ctx.Done():
		return reloadResult{Refused: "the agent is stopping"}
	}
}

// done is [agent.Options.Reloaded].
func (r reloader) done(changed, needRestart []string, err error) {
	outcome := reloadResult{Changed: changed, NeedRestart: needRestart}
	if err != nil {
		outcome.Refused = err.Error()
	}
	r.outcomes <- outcome
}

func newLog(out io.Writer, format string, level *slog.LevelVar) *slog.Logger {
	options := &slog.HandlerOptions{Level: level}
	if format == "json" {
		return slog.New(slog.NewJSONHandler(out, options))
	}
	return slog.New(slog.NewTextHandler(out, options))
}
