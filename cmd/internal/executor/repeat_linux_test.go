package executor_test

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"golang.org/x/net/http2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/resend/resendtest"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// saysRepeated reports whether the output of an attempt notes a repeat.
func saysRepeated(r execution.Result) bool { return strings.Contains(string(r.Output), spool.Repeated) }

func TestAReadIsRepeatedOnceAndSaysSo(t *testing.T) {
	t.Parallel()
	m, s := newMember(t), resendtest.New(t)
	eventually(t, "a call finds the connections before they are closed as idle", func() bool {
		var crowd []uint64
		for range resendtest.Crowd {
			fence := nextFence()
			crowd = append(crowd, fence)
			m.Start(order(fence, "http", map[string]string{"url": s.URL + "/crowd"}))
		}
		for _, fence := range crowd {
			m.wait(execution.Fence(fence))
		}
		s.Dropped.Store(0)
		r := m.run(order(nextFence(), "http", map[string]string{"url": s.URL + "/die"}))
		arrivals := s.Dropped.Load()
		if r.Succeeded || arrivals > 2 || saysRepeated(r) != (arrivals == 2) {
			t.Fatalf("it arrived %d times: %q", arrivals, r.Output)
		}
		return arrivals == 2
	})
}

func TestOnlyAReadIsRepeatedIfItsStreamIsReset(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	for method, want := range map[string]int32{"GET": 2, "POST": 1, "PUT": 1, "DELETE": 1} {
		s := resendtest.NewResetting(t, http2.ErrCodeProtocol)
		r := m.run(order(nextFence(), "http", map[string]string{
			"url": s.URL, "method": method, "tlsNoVerifyPeer": "true", "timeout": "10s",
		}))
		if s.Dropped.Load() != want || r.Reason != "exit" || saysRepeated(r) != (want == 2) {
			t.Errorf("%s arrived %d times, want %d: %q", method, s.Dropped.Load(), want, r.Output)
		}
	}
}

// The target of a redirect may fail without the first request being sent again.
func TestARedirectedPostIsNotRepeated(t *testing.T) {
	t.Parallel()
	target := resendtest.New(t)
	var first atomic.Int32
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		first.Add(1)
		http.Redirect(w, r, target.URL+"/die", http.StatusTemporaryRedirect)
	}))
	defer s.Close()
	r := newMember(t).run(order(1, "http", map[string]string{"url": s.URL, "method": "POST", "body": "b"}))
	if first.Load() != 1 || target.Dropped.Load() != 1 || r.Succeeded {
		t.Errorf("it arrived %d and %d times: %q", first.Load(), target.Dropped.Load(), r.Output)
	}
}

func TestAGRPCCallIsRepeatedOnlyIfItWasRefused(t *testing.T) {
	t.Parallel()
	m, protoset := newMember(t), filepath.Join(t.TempDir(), "health.pb")
	described, _ := proto.Marshal(&descriptorpb.FileDescriptorSet{File: []*descriptorpb.FileDescriptorProto{
		protodesc.ToFileDescriptorProto(grpc_health_v1.File_grpc_health_v1_health_proto),
	}})
	if err := os.WriteFile(protoset, described, 0o600); err != nil {
		t.Fatal(err)
	}
	call := func(address string) execution.Result {
		return m.run(order(nextFence(), "grpc", map[string]string{
			"url": address + "/grpc.health.v1.Health/Check", "protoset": protoset,
		}))
	}
	for code, want := range map[http2.ErrCode]int32{http2.ErrCodeProtocol: 1, http2.ErrCodeRefusedStream: 2} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		s := &resendtest.Server{}
		go func() {
			for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
				go func() { s.Reset(conn, code); conn.Close() }()
			}
		}()
		if r := call(l.Addr().String()); s.Dropped.Load() != want || r.Succeeded || saysRepeated(r) != (want == 2) {
			t.Errorf("%v: it arrived %d times, want %d: %q", code, s.Dropped.Load(), want, r.Output)
		}
	}
	var handled atomic.Int32
	r := call(serving(t, nil, grpc.UnaryInterceptor(
		func(context.Context, any, *grpc.UnaryServerInfo, grpc.UnaryHandler) (any, error) {
			handled.Add(1)
			return nil, status.Error(codes.Unavailable, "try again")
		},
	)))
	if handled.Load() != 1 || r.Succeeded || saysRepeated(r) {
		t.Errorf("UNAVAILABLE: it arrived %d times: %q", handled.Load(), r.Output)
	}
}

func TestKafkaGetsNoCopyThatItWouldStore(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	hangUp := &kerr.Error{}
	old := kversion.Stable()
	old.SetMaxKeyVersion(kmsg.InitProducerID.Int16(), -1)
	const unconfirmed, twice = "did not confirm the message, but may have stored it", "the message was sent 2 times"
	for name, c := range map[string]struct {
		forbidden bool // idempotent writes
		options   []kfake.Opt
		answers   []*kerr.Error // to the first writes; later ones succeed
		arrivals  int32
		ok        bool
		output    string
	}{
		"idempotent, no answer": {answers: []*kerr.Error{hangUp}, arrivals: 2, ok: true, output: twice},
		"idempotent, then forgotten": {
			answers: []*kerr.Error{hangUp, kerr.UnknownProducerID}, arrivals: 2, output: "UNKNOWN_PRODUCER_ID",
		},
		"plain, no answer": {forbidden: true, answers: []*kerr.Error{hangUp}, arrivals: 1, output: unconfirmed},
		"plain, timed out": {
			forbidden: true, answers: []*kerr.Error{kerr.RequestTimedOut}, arrivals: 1, output: unconfirmed,
		},
		"plain, refused": {
			forbidden: true, answers: []*kerr.Error{kerr.NotEnoughReplicas}, arrivals: 2, ok: true, output: twice,
		},
		"an old broker, no answer": {
			options: []kfake.Opt{kfake.MaxVersions(old)}, answers: []*kerr.Error{hangUp},
			arrivals: 1, output: unconfirmed,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel() // the library waits for seconds before a repeat
			cluster := kafkaCluster(t, c.options...)
			if c.forbidden {
				cluster.ControlKey(kmsg.InitProducerID.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
					cluster.KeepControl()
					return refusal(r, kerr.ClusterAuthorizationFailed.Code), nil, true
				})
			}
			var arrivals atomic.Int32
			cluster.ControlKey(kmsg.Produce.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
				cluster.KeepControl()
				switch n := int(arrivals.Add(1)); {
				case n > len(c.answers):
					return nil, nil, false
				case c.answers[n-1] == hangUp:
					return nil, errors.New("close the connection"), true
				default:
					return refusal(r, c.answers[n-1].Code), nil, true
				}
			})
			r := m.run(order(nextFence(), "kafka", map[string]string{
				"brokerAddress": cluster.ListenAddrs()[0], "topic": "there", "key": "a",
			}))
			if arrivals.Load() != c.arrivals || r.Succeeded != c.ok || !strings.Contains(string(r.Output), c.output) {
				t.Errorf("it arrived %d times, want %d: %q, want %q", arrivals.Load(), c.arrivals, r.Output, c.output)
			}
		})
	}
}
