//go:build unix

// Package plugintest is a plugin that follows Dkron's published interface, for tests.
package plugintest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/rpc"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	goplugin "github.com/hashicorp/go-plugin"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/plugin"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/plugin/pluginpb"
)

// Cookie is the variable that is only set for plugins.
const Cookie = "DKRON_PLUGIN_MAGIC_COOKIE"

// Play runs the plugin until it is stopped. The variable TEST_PLUGIN selects its kind: "executor",
// "executor former" (as built for Dkron up to 4.0.8), "executor foreign" (as written in another
// language from the docs alone), or else a processor. The option "do" of a call selects what it does.
func Play() {
	if os.Getenv("TEST_PLUGIN") == "executor foreign" {
		playForeign()
		return
	}
	served := &goplugin.ServeConfig{
		HandshakeConfig: goplugin.HandshakeConfig{
			ProtocolVersion:  1,
			MagicCookieKey:   Cookie,
			MagicCookieValue: "b29a76488b6f3ca7955c5f769b50641f0fcd88748d8cedecda313d516320ca19",
		},
		Plugins: goplugin.PluginSet{"processor": playedProcessor{}},
	}
	if kind, _, _ := strings.Cut(os.Getenv("TEST_PLUGIN"), " "); kind == "executor" {
		served.Plugins = goplugin.PluginSet{"executor": &playedExecutor{}}
		served.GRPCServer = goplugin.DefaultGRPCServer
	}
	goplugin.Serve(served)
}

// playForeign implements only what docs/integrate/plugins.md requires of an executor.
func playForeign() {
	path := filepath.Join(os.Getenv("PLUGIN_UNIX_SOCKET_DIR"), "plugin")
	listener, err := net.Listen("unix", path)
	if err != nil {
		panic(err)
	}
	s := grpc.NewServer()
	s.RegisterService(executorService(
		"types.v1.ExecutorService",
		func(_ context.Context, r *pluginpb.ExecuteRequest) (*pluginpb.ExecuteResponse, error) {
			return &pluginpb.ExecuteResponse{Output: []byte("of " + r.GetJobName() + "\n")}, nil
		},
	), nil)
	fmt.Println("1|1|unix|" + path + "|grpc")
	panic(s.Serve(listener))
}

func executorService(
	name string, execute func(context.Context, *pluginpb.ExecuteRequest) (*pluginpb.ExecuteResponse, error),
) *grpc.ServiceDesc {
	return &grpc.ServiceDesc{ServiceName: name, HandlerType: (*any)(nil), Methods: []grpc.MethodDesc{{
		MethodName: "Execute",
		Handler: func(_ any, ctx context.Context, read func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
			r := &pluginpb.ExecuteRequest{}
			if err := read(r); err != nil {
				return nil, err
			}
			return execute(ctx, r)
		},
	}}}
}

type playedExecutor struct {
	goplugin.NetRPCUnsupportedPlugin
	broker *goplugin.GRPCBroker
	helper string // the service that receives its output
}

func (p *playedExecutor) GRPCClient(context.Context, *goplugin.GRPCBroker, *grpc.ClientConn) (any, error) {
	return nil, nil
}

func (p *playedExecutor) GRPCServer(broker *goplugin.GRPCBroker, s *grpc.Server) error {
	p.broker = broker
	name := "types.v1.ExecutorService"
	p.helper = "types.v1.StatusHelperService"
	if os.Getenv("TEST_PLUGIN") == "executor former" {
		name = "types.Executor"
		p.helper = "types.StatusHelper"
	}
	s.RegisterService(executorService(name, p.execute), p)
	return nil
}

func (p *playedExecutor) execute(ctx context.Context, r *pluginpb.ExecuteRequest) (*pluginpb.ExecuteResponse, error) {
	conn, err := p.broker.Dial(r.GetStatusServer())
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	say := func(text string, isError bool) {
		said := &pluginpb.UpdateRequest{Output: []byte(text), Error: isError}
		if err := conn.Invoke(ctx, "/"+p.helper+"/Update", said, &pluginpb.UpdateResponse{}); err != nil {
			panic(err)
		}
	}
	switch config := r.GetConfig(); config["do"] {
	case "work": // and return all output once more, as Dkron's own do
		say("one\n", false)
		say("two\n", true)
		return &pluginpb.ExecuteResponse{Output: []byte("one\ntwo\n")}, nil
	case "answer":
		return &pluginpb.ExecuteResponse{Output: []byte("of " + r.GetJobName() + "\n")}, nil
	case "fail":
		say("tried", false)
		return &pluginpb.ExecuteResponse{Error: "the queue is full"}, nil
	case "crash":
		say("begun\n", false)
		panic("a bug of the plugin")
	case "hang":
		select {}
	case "flood":
		for range 256 {
			say(strings.Repeat("0123456789abcde\n", 4<<10), false)
		}
		say("the end\n", false)
	case "wait": // until a file is there
		say("begun\n", false)
		for _, err := os.Stat(config["file"]); err != nil; _, err = os.Stat(config["file"]) {
			time.Sleep(time.Millisecond)
		}
		say(os.Getenv("TEST_PLUGIN")+"\n", false)
	case "print": // to stdout and stderr, then wait until the test has seen it
		fmt.Println("printed")
		fmt.Fprintln(os.Stderr, "warned", os.Getenv("TMPDIR"))
		for file := range strings.FieldsSeq(config["files"]) {
			for _, err := os.Stat(file); err != nil; _, err = os.Stat(file) {
				time.Sleep(time.Millisecond)
			}
		}
	case "stay": // ignore TERM
		signal.Ignore(syscall.SIGTERM)
		say("begun\n", false)
		select {}
	case "trace":
		asked, _ := metadata.FromIncomingContext(ctx)
		say(fmt.Sprintln(os.Getenv("TRACEPARENT"), asked.Get("traceparent")), false)
	case "secret":
		say(fmt.Sprintf("%d bytes: %s\n", len(config["password"]), config["password"]), false)
	}
	return &pluginpb.ExecuteResponse{}, nil
}

type playedProcessor struct{}

func (playedProcessor) Client(*goplugin.MuxBroker, *rpc.Client) (any, error) { return nil, nil }
func (playedProcessor) Server(*goplugin.MuxBroker) (any, error)              { return &processorServer{}, nil }

type processorServer struct{}

// ProcessorArgs is what Dkron's clients send.
type ProcessorArgs struct {
	Execution plugin.Execution
	Config    map[string]string
}

func (*processorServer) Process(args *ProcessorArgs, returned *plugin.Execution) error {
	*returned = args.Execution
	switch args.Config["do"] {
	case "shout":
		returned.Output = append(bytes.ToUpper(args.Execution.Output),
			fmt.Sprintf("%s %v %d\n", args.Execution.JobName, args.Execution.Success, args.Execution.Attempt)...)
	case "pid":
		returned.Output = fmt.Append(nil, os.Getpid())
	case "refuse":
		return errors.New("there is no such channel")
	case "crash":
		panic("a bug of the processor")
	case "later": // send the data after answering
		go func() {
			time.Sleep(100 * time.Millisecond)
			_ = os.WriteFile(
				args.Config["file"]+".", []byte(args.Execution.NodeName+" "+args.Config["reporting_node"]), 0o600,
			)
			_ = os.Rename(args.Config["file"]+".", args.Config["file"])
		}()
	case "hang":
		if file := args.Config["file"]; file != "" {
			_ = os.WriteFile(file, nil, 0o600)
		}
		select {}
	}
	return nil
}
