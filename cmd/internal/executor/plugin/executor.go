//go:build !wasip1

package plugin

import (
	"bytes"
	"context"
	"errors"
	"io"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/go-plugin"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/plugin/pluginpb"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
)

// maxAnswer is the maximum size of an executor's final result, in bytes. Output sent by Update
// is only limited to 4 MB per message.
const maxAnswer = 64 << 20

// remoteExecutor creates the client of an executor.
type remoteExecutor struct{ plugin.NetRPCUnsupportedPlugin }

func (remoteExecutor) GRPCServer(*plugin.GRPCBroker, *grpc.Server) error {
	return errors.New("an executor is served by its plugin")
}

func (remoteExecutor) GRPCClient(_ context.Context, broker *plugin.GRPCBroker, conn *grpc.ClientConn) (any, error) {
	return &executor{broker, conn}, nil
}

type executor struct {
	broker *plugin.GRPCBroker
	conn   *grpc.ClientConn
}

func execute(path string, call Call, stdout, stderr io.Writer) error {
	c, client, err := start(Executor, path, call, remoteExecutor{}, stdout, stderr)
	if err != nil {
		return err
	}
	out := &updates{stdout: stdout, stderr: stderr, tail: spool.NewTail(maxCompared)}
	answer, err := client.(*executor).execute(call, out)
	if !client.(*executor).shutdown() {
		_ = c.cmd.Process.Signal(syscall.SIGTERM) // it may have ended
	}
	c.end()
	if err == nil {
		err = out.writeFinal(answer.GetOutput())
	}
	if answer.GetError() != "" {
		err = errors.New(answer.GetError())
	}
	if err != nil {
		out.endLine() // the error starts on a new line
	}
	return c.explain(err)
}

// execute runs an attempt in the plugin, which may send output through the broker.
func (e *executor) execute(call Call, out *updates) (*pluginpb.ExecuteResponse, error) {
	request := &pluginpb.ExecuteRequest{JobName: call.Job, Config: call.Config}
	id := e.broker.NextId()
	if listener, err := e.broker.Accept(id); err == nil {
		// A plugin without a broker does not get here, and sends nothing before its answer.
		request.StatusServer = id
		server := grpc.NewServer()
		for _, s := range services {
			server.RegisterService(s.statusHelper(), out)
		}
		go server.Serve(listener)
		defer server.Stop()
	}
	answer := &pluginpb.ExecuteResponse{}
	ctx := context.Background()
	if call.Trace != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, "traceparent", call.Trace) // where instrumented servers expect it
	}
	var err error
	for _, s := range services {
		err = e.conn.Invoke(ctx, "/"+s.executor+"/Execute", request, answer, grpc.MaxCallRecvMsgSize(maxAnswer))
		if status.Code(err) != codes.Unimplemented {
			break
		}
	}
	switch s := status.Convert(err); s.Code() {
	case codes.OK:
		return answer, nil
	case codes.Unavailable:
		return nil, errGone
	default:
		return nil, errors.New(s.Message())
	}
}

// shutdown asks the plugin to exit, and reports whether it supports that. Plugins built with go-plugin
// do; others need a signal.
func (e *executor) shutdown() bool {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	return status.Code(e.conn.Invoke(
		ctx, "/plugin.GRPCController/Shutdown", &emptypb.Empty{}, &emptypb.Empty{},
	)) != codes.Unimplemented
}

// services are the names of the same interface: the current ones, and those of Dkron up to 4.0.8.
var services = []serviceNames{
	{"types.v1.ExecutorService", "types.v1.StatusHelperService"},
	{"types.Executor", "types.StatusHelper"},
}

type serviceNames struct{ executor, helper string }

// updates receives the output that a plugin sends while it works.
type updates struct {
	mu             sync.Mutex
	stdout, stderr io.Writer
	tail           *spool.Tail // of everything that it sent, in order
	total          int         // bytes in total
}

func (u *updates) update(m *pluginpb.UpdateRequest) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	_, _ = u.tail.Write(m.GetOutput())
	u.total += len(m.GetOutput())
	to := u.stdout
	if m.GetError() {
		to = u.stderr
	}
	_, err := to.Write(m.GetOutput())
	return err
}

// maxCompared is how much of the end of an output is kept to recognize repetitions. Dkron's own
// executors return 256 000 bytes at most.
const maxCompared = 1 << 20

// writeFinal writes a plugin's final result. Many return output that they have already sent, or the
// tail of that output; it is not written twice.
func (u *updates) writeFinal(output []byte) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	sent := u.tail.Bytes()
	switch {
	case bytes.HasSuffix(sent, output):
		return nil
	case u.total == len(sent) && bytes.HasPrefix(output, sent):
		output = output[len(sent):]
	}
	_, _ = u.tail.Write(output)
	_, err := u.stdout.Write(output)
	return err
}

func (u *updates) endLine() {
	u.mu.Lock()
	defer u.mu.Unlock()
	if sent := u.tail.Bytes(); len(sent) > 0 && sent[len(sent)-1] != '\n' {
		_, _ = u.stderr.Write([]byte("\n")) // end the current line
	}
}

// statusHelper is the service for a plugin's output.
func (n serviceNames) statusHelper() *grpc.ServiceDesc {
	return &grpc.ServiceDesc{
		ServiceName: n.helper,
		HandlerType: (*any)(nil),
		Methods: []grpc.MethodDesc{{
			MethodName: "Update",
			Handler: func(to any, _ context.Context, read func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
				m := &pluginpb.UpdateRequest{}
				if err := read(m); err != nil {
					return nil, err
				}
				return &pluginpb.UpdateResponse{}, to.(*updates).update(m)
			},
		}},
	}
}
