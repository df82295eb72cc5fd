// Command example is a plugin. Built as orrery-executor-greet, it is an executor that prints a
// greeting.
package main

import (
	"context"
	"fmt"

	"github.com/hashicorp/go-plugin"
	"google.golang.org/grpc"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/plugin/pluginpb" // of plugin.proto, by protoc-gen-go
)

func main() {
	plugin.Serve(&plugin.ServeConfig{
		HandshakeConfig: plugin.HandshakeConfig{
			ProtocolVersion:  1,
			MagicCookieKey:   "DKRON_PLUGIN_MAGIC_COOKIE",
			MagicCookieValue: "b29a76488b6f3ca7955c5f769b50641f0fcd88748d8cedecda313d516320ca19",
		},
		Plugins:    plugin.PluginSet{"executor": &greeter{}},
		GRPCServer: plugin.DefaultGRPCServer,
	})
}

type greeter struct {
	plugin.NetRPCUnsupportedPlugin
	broker *plugin.GRPCBroker
}

// execute runs one attempt. Its options are the job's executor_config.
func (g *greeter) execute(ctx context.Context, r *pluginpb.ExecuteRequest) (*pluginpb.ExecuteResponse, error) {
	name := r.Config["name"]
	if name == "" {
		return &pluginpb.ExecuteResponse{Error: "name: missing: expected a name to greet"}, nil
	}
	agent, err := g.broker.Dial(r.StatusServer)
	if err != nil {
		return nil, err
	}
	defer agent.Close()
	update := &pluginpb.UpdateRequest{Output: fmt.Appendf(nil, "Hello %s, says %s.\n", name, r.JobName)}
	err = agent.Invoke(ctx, "/types.v1.StatusHelperService/Update", update, &pluginpb.UpdateResponse{})
	return &pluginpb.ExecuteResponse{}, err
}

// The rest is the same for every executor. protoc-gen-go-grpc can generate it.

func (g *greeter) GRPCServer(broker *plugin.GRPCBroker, s *grpc.Server) error {
	g.broker = broker
	s.RegisterService(&grpc.ServiceDesc{
		ServiceName: "types.v1.ExecutorService",
		HandlerType: (*any)(nil),
		Methods:     []grpc.MethodDesc{{MethodName: "Execute", Handler: g.handle}},
	}, g)
	return nil
}

func (g *greeter) handle(_ any, ctx context.Context, read func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
	r := &pluginpb.ExecuteRequest{}
	if err := read(r); err != nil {
		return nil, err
	}
	return g.execute(ctx, r)
}

func (g *greeter) GRPCClient(context.Context, *plugin.GRPCBroker, *grpc.ClientConn) (any, error) {
	return nil, nil // only the agent needs a client
}
