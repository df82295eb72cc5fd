// Command orrery-executor-gcppubsub is a plugin: the executor gcppubsub, which sends a message to a
// topic of Google Cloud Pub/Sub. It is a separate module, which keeps Google's libraries out of the
// agent. Build it from the same checkout as the agent, which declares its options.
package main

import (
	"context"
	"fmt"
	"os"
	"strings"

	"cloud.google.com/go/pubsub/v2"
	"cloud.google.com/go/pubsub/v2/apiv1/pubsubpb"
	"github.com/googleapis/gax-go/v2"
	"github.com/hashicorp/go-plugin"
	google "google.golang.org/api/option"
	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/plugin/pluginpb"
	"github.com/orrery-scheduler/orrery/internal/option"
)

func main() {
	plugin.Serve(&plugin.ServeConfig{
		HandshakeConfig: plugin.HandshakeConfig{
			ProtocolVersion:  1,
			MagicCookieKey:   "DKRON_PLUGIN_MAGIC_COOKIE",
			MagicCookieValue: "b29a76488b6f3ca7955c5f769b50641f0fcd88748d8cedecda313d516320ca19",
		},
		Plugins:    plugin.PluginSet{"executor": executor{}},
		GRPCServer: plugin.DefaultGRPCServer,
	})
}

// executor serves execute as described in docs/integrate/plugins.md.
type executor struct{ plugin.NetRPCUnsupportedPlugin }

func (executor) GRPCServer(_ *plugin.GRPCBroker, s *grpc.Server) error {
	s.RegisterService(&grpc.ServiceDesc{
		ServiceName: "types.v1.ExecutorService",
		HandlerType: (*any)(nil),
		Methods: []grpc.MethodDesc{
			{
				MethodName: "Execute",
				Handler: func(
					_ any, ctx context.Context, read func(any) error, _ grpc.UnaryServerInterceptor,
				) (any, error) {
					r := &pluginpb.ExecuteRequest{}
					if err := read(r); err != nil {
						return nil, err
					}
					return execute(ctx, r), nil
				},
			},
		},
	}, nil)
	return nil
}

func (executor) GRPCClient(context.Context, *plugin.GRPCBroker, *grpc.ClientConn) (any, error) {
	return nil, nil // only the agent needs a client
}

func execute(ctx context.Context, r *pluginpb.ExecuteRequest) *pluginpb.ExecuteResponse {
	summary, err := send(ctx, r.GetConfig())
	if err != nil {
		return &pluginpb.ExecuteResponse{Error: err.Error()}
	}
	return &pluginpb.ExecuteResponse{Output: []byte(summary + "\n")}
}

// traceAttribute is where Google's client libraries expect a message's trace context.
const traceAttribute = "googclient_traceparent"

// send publishes the message that a job's options describe, and returns a summary with its id.
func send(ctx context.Context, options map[string]string) (summary string, err error) {
	set, _ := option.OfExecutor("gcppubsub")
	if err := set.Check(options); err != nil {
		return "", err
	}
	o := set.Read(options)
	project, topic := o.Text("project"), o.Text("topic")
	message := &pubsubpb.PubsubMessage{Data: o.Bytes("data"), Attributes: map[string]string{}}
	for _, a := range o.Object("attributes") {
		message.Attributes[a.Name] = a.Value
	}
	if err := o.Err(); err != nil {
		return "", err
	}
	if trace := os.Getenv("TRACEPARENT"); trace != "" && message.Attributes[traceAttribute] == "" {
		message.Attributes[traceAttribute] = trace
	}

	client, err := pubsub.NewClient(ctx, project, google.WithGRPCDialOption(grpc.WithDisableRetry()))
	if err != nil {
		return "", fmt.Errorf("open project %s: %w", project, err)
	}
	defer client.Close()
	// A pubsub.Publisher would repeat the request for a minute, and the topic keeps each copy. This call only waits
	// that long for a connection.
	name := client.Publisher(topic).String()
	response, err := client.TopicAdminClient.Publish(ctx,
		&pubsubpb.PublishRequest{Topic: name, Messages: []*pubsubpb.PubsubMessage{message}},
		gax.WithRetry(nil), gax.WithGRPCOptions(grpc.WaitForReady(true)))
	if err != nil {
		return "", fmt.Errorf("send to %s: %s", name, status.Convert(err).Message())
	}
	return fmt.Sprintf("sent to %s: message %s", name, strings.Join(response.GetMessageIds(), ", ")), nil
}
