package agentcmd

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

	"github.com/orrery-scheduler/orrery/cmd/internal/agent"
	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/link"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/platform"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// Command returns `orrery agent`, which runs a member until the command's context ends.
func Command() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "agent",
		Short: "Run a cluster member",
		Long: "Run a cluster member. By default the member is a worker, which only runs jobs. With --server it is a\n" +
			"server, which also votes and stores the cluster's state. With --connect it is a remote worker, which\n" +
			"only dials out, and gets only the jobs that name one of its token's tags. A remote worker exits with 78\n" +
			"if it was deleted, or if another agent is connected with the same key.\n\n" +
			"SIGTERM and Ctrl-C stop the agent gracefully. SIGHUP and `orrery reload` reload its configuration.\n" +
			"Every flag is also a configuration key and an environment variable: --log-level is log-level and\n" +
			"ORRERY_LOG_LEVEL. Flags that only Dkron uses are accepted and ignored.",
		Example: "  orrery agent --dev\n  orrery agent --config /etc/orrery/orrery.yml",
		Args:    command.NoArgs("did you mean --config %s?"),
	}
	config.Flags(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if runtime.GOOS == "windows" {
			return command.RefuseOnWindows(cmd)
		}
		environ := os.Environ()
		// The processes that the agent starts must not inherit the variables that hold secrets. The agent itself keeps
		// reading them from the copy in environ.
		for _, name := range config.SecretVariables(environ) {
			os.Unsetenv(name)
		}
		load := func() (config.Config, []string, error) {
			cfg, notices, err := config.Load(config.Source{Flags: cmd.Flags(), Environ: environ})
			if cfg.RunAs == "" && !cfg.Dev && platform.CheckRunAs(config.JobUser) == nil {
				cfg.RunAs = config.JobUser
			}
			return cfg, notices, err
		}
		tuneRuntime()
		return runAgent(cmd.Context(), cmd.Root().Version, load, cmd.ErrOrStderr())
	}
	return cmd
}

// runAgent runs the agent until ctx ends, and writes the agent's log to out. It calls load at the start and for every
// reload, to get the configuration and the warnings about it.
func runAgent(ctx context.Context, release string, load func() (config.Config, []string, error), out io.Writer) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	// Catch SIGHUP before the configuration is loaded, so that a signal during startup causes a reload afterwards.
	hangups := CatchHangups(ctx)
	cfg, notices, err := load()
	if err != nil {
		return exit.With(exit.Usage, err)
	}
	level := new(slog.LevelVar)
	_ = level.UnmarshalText([]byte(cfg.LogLevel)) // load has validated the level
	log := newLog(out, cfg.LogFormat, level)
	for _, notice := range notices {
		log.Warn(notice)
	}
	log.Info("time zones", "release", schedule.ZoneRelease())
	// Silence gRPC's own log: the transport between members already logs the failures that matter.
	grpclog.SetLoggerV2(grpclog.NewLoggerV2(io.Discard, io.Discard, io.Discard))
	r := reloader{
		load:     load,
		log:      log,
		requests: make(chan func(reloadResult)),
		configs:  make(chan config.Config),
		outcomes: make(chan reloadResult, 1),
	}
	go r.run(ctx, hangups)
	o := agent.Options{Config: cfg, Version: release, Log: log, Level: level, Reload: r.configs, Reloaded: r.done}
	if saveURL := urlWriter(cfg.DataDir); saveURL != nil {
		listen := sync.OnceFunc(func() {
			if err := listenForReloads(ctx, cfg.DataDir, r.requests); err != nil {
				log.Info("orrery reload is not available: use SIGHUP", "error", err)
			}
		})
		o.Ready = func(api string) { saveURL(api); listen() }
	}
	life, err := adaptToPlatform(ctx, &o)
	if err != nil {
		return err
	}
	err = agent.Run(life, o)
	if errors.Is(err, link.ErrRemoved) || errors.Is(err, link.ErrClone) {
		return exit.With(exitNoRestart, err)
	}
	return config.ExplainDenied(err)
}

// exitNoRestart asks a service manager not to start the agent again. It is EX_CONFIG of sysexits.h.
const exitNoRestart = 78

func newLog(out io.Writer, format string, level *slog.LevelVar) *slog.Logger {
	options := &slog.HandlerOptions{Level: level}
	if format == "json" {
		return slog.New(slog.NewJSONHandler(out, options))
	}
	return slog.New(slog.NewTextHandler(out, options))
}
