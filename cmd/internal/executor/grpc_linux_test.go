package executor_test

import (
	"context"
	"crypto/tls"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/grpc"
	channelz "google.golang.org/grpc/channelz/service"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/reflection"
	reflectpb "google.golang.org/grpc/reflection/grpc_reflection_v1"
	oldreflection "google.golang.org/grpc/reflection/grpc_reflection_v1alpha"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// serving starts a gRPC health server that reports itself and "shop" as serving. reflect registers its
// reflection service, if any.
func serving(t testing.TB, reflect func(*grpc.Server), options ...grpc.ServerOption) (address string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s, states := grpc.NewServer(options...), health.NewServer()
	states.SetServingStatus("shop", grpc_health_v1.HealthCheckResponse_SERVING)
	grpc_health_v1.RegisterHealthServer(s, states)
	channelz.RegisterChannelzServiceToServer(s)
	if reflect != nil {
		reflect(s)
	}
	go func() { _ = s.Serve(l) }()
	t.Cleanup(s.Stop)
	return l.Addr().String()
}

func reflects(s *grpc.Server) { reflection.Register(s) }

func reflectsV1Alpha(s *grpc.Server) {
	oldreflection.RegisterServerReflectionServer(s, reflection.NewServer(reflection.ServerOptions{Services: s}))
}

// fileByFile makes a server send one file at a time, as some do.
type fileByFile struct{ grpc.ServerStream }

func (s fileByFile) SendMsg(m any) error {
	if r, ok := m.(*reflectpb.ServerReflectionResponse); ok {
		if files := r.GetFileDescriptorResponse(); files != nil {
			files.FileDescriptorProto = files.GetFileDescriptorProto()[:1]
		}
	}
	return s.ServerStream.SendMsg(m)
}

func TestGRPCResults(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	certified := httptest.NewTLSServer(nil) // for its certificate
	certified.Close()
	ca, protoset := filepath.Join(t.TempDir(), "ca.pem"), filepath.Join(t.TempDir(), "health.pb")
	described, err := proto.Marshal(&descriptorpb.FileDescriptorSet{File: []*descriptorpb.FileDescriptorProto{
		protodesc.ToFileDescriptorProto(grpc_health_v1.File_grpc_health_v1_health_proto),
	}})
	if err != nil {
		t.Fatal(err)
	}
	for path, text := range map[string][]byte{
		protoset: described,
		ca:       pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certified.Certificate().Raw}),
	} {
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	plain := serving(t, reflects)
	silent := serving(t, nil)
	old := serving(t, reflectsV1Alpha)
	secure := serving(t, reflects, grpc.Creds(credentials.NewTLS(&tls.Config{
		Certificates: certified.TLS.Certificates,
	})))
	piecemeal := serving(
		t,
		reflects,
		grpc.StreamInterceptor(func(
			srv any, s grpc.ServerStream, _ *grpc.StreamServerInfo, handle grpc.StreamHandler,
		) error {
			return handle(srv, fileByFile{s})
		}),
	)
	gone := networktest.Address(t)
	const check, well = "/grpc.health.v1.Health/Check", `{"status":"SERVING"}` + "\n"
	for name, c := range map[string]struct {
		config map[string]string
		reason execution.Reason
		output string
	}{
		"a success": {map[string]string{"url": plain + check}, "", well},
		"as grpcurl writes it": {
			map[string]string{"url": plain + "/grpc.health.v1.Health.Check", "body": `{"service": "shop"}`}, "", well,
		},
		"a status": {
			map[string]string{"url": plain + check, "body": `{"service": "bank"}`},
			"exit",
			"ended with NOT_FOUND, expected OK: unknown service\n",
		},
		"an expected status": {
			map[string]string{"url": plain + check, "body": `{"service": "bank"}`, "expectCode": "0,5"},
			"",
			"orrery: ended with NOT_FOUND: unknown service\n",
		},
		"another status": {
			map[string]string{"url": plain + check, "expectCode": "NotFound"},
			"exit",
			"ended with OK, expected NotFound; output:\n" + well,
		},
		"too slow": {
			map[string]string{"url": plain + "/grpc.health.v1.Health/Watch", "timeout": "1"},
			"timeout",
			"aborted after its timeout of 1s",
		},
		"a field, misspelt": {
			map[string]string{"url": plain + check, "body": `{"servce": "shop"}`},
			"exit",
			`body: not a valid grpc.health.v1.HealthCheckRequest: (line 1:2): unknown field "servce"`,
		},
		"a service, misspelt": {
			map[string]string{"url": plain + "/grpc.health.v1.Helth/Check"},
			"exit",
			"unknown service grpc.health.v1.Helth; did you mean grpc.health.v1.Health?",
		},
		"a method, misspelt": {
			map[string]string{"url": plain + "/grpc.health.v1.Health/Chek"},
			"exit",
			"unknown method Chek in grpc.health.v1.Health; did you mean Check?",
		},
		"imports": {
			map[string]string{"url": plain + "/grpc.channelz.v1.Channelz/GetServers"},
			"",
			`"lastCallStartedTimestamp":"`,
		},
		"imports, one by one": {
			map[string]string{"url": piecemeal + "/grpc.channelz.v1.Channelz/GetServers"},
			"",
			`"lastCallStartedTimestamp":"`,
		},
		"reflection of old": {map[string]string{"url": old + check}, "", well},
		"no reflection": {
			map[string]string{"url": silent + check},
			"exit",
			"the server does not support reflection: enable it, or set protoset",
		},
		"a protoset": {
			map[string]string{"url": silent + check, "protoset": protoset}, "", well,
		},
		"no protoset": {
			map[string]string{"url": silent + check, "protoset": "/etc/passwd"},
			"start_failed",
			"protoset: /etc/passwd: expected the output of protoc --include_imports",
		},
		"not in the protoset": {
			map[string]string{"url": silent + "/shop.Orders/Close", "protoset": protoset},
			"exit",
			"unknown service shop.Orders: expected one of grpc.health.v1.Health",
		},
		"unreachable": {
			map[string]string{"url": gone + check},
			"exit",
			"call " + gone + ": dial tcp " + gone + ": connect: connection refused\n",
		},
		"unreachable, expecting UNAVAILABLE": {
			map[string]string{"url": gone + check, "protoset": protoset, "expectCode": "UNAVAILABLE"},
			"exit",
			"call " + gone + ": dial tcp ",
		},
		"no method": {
			map[string]string{"url": plain}, "start_failed", "url: expected host:port/package.Service/Method",
		},
		"TLS": {
			map[string]string{"url": secure + check, "tlsRootCAsFile": ca}, "", well,
		},
		"TLS, unverified": {
			map[string]string{"url": secure + check, "tlsNoVerifyPeer": "true"}, "", well,
		},
		"TLS, not trusted": {
			map[string]string{"url": secure + check, "tlsEnable": "true"},
			"exit",
			": authentication handshake failed: tls: failed to verify certificate: x509: ",
		},
		"TLS, not asked for": {map[string]string{"url": secure + check}, "exit", "tlsEnable: true"},
		"no TLS": {
			map[string]string{"url": plain + check, "tlsEnable": "true"},
			"exit",
			"first record does not look like a TLS handshake",
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := m.run(order(nextFence(), "grpc", c.config))
			if r.Reason != c.reason || r.Succeeded != (c.reason == "") ||
				!strings.Contains(string(r.Output), c.output) {
				t.Errorf("ended %+v with %q, want %q and %q", r, r.Output, c.reason, c.output)
			}
		})
	}
}

// Each response of a streaming method can be read as soon as it arrives.
func TestGRPCResumesItsTLSSession(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	certified := httptest.NewTLSServer(nil) // for its certificate
	certified.Close()
	resumed := make(chan bool, 2)
	address := serving(t, reflects, grpc.Creds(credentials.NewTLS(&tls.Config{
		Certificates:     certified.TLS.Certificates,
		VerifyConnection: func(state tls.ConnectionState) error { resumed <- state.DidResume; return nil },
	})))
	options := map[string]string{"url": address + "/grpc.health.v1.Health/Check", "tlsNoVerifyPeer": "true"}
	for i, want := range []bool{false, true} {
		if r := m.run(order(uint64(i+1), "grpc", options)); !r.Succeeded || <-resumed != want {
			t.Errorf("call %d, whose resumption should be %t: %+v", i+1, want, r)
		}
	}
}

func TestGRPCStream(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	m.Start(order(1, "grpc", map[string]string{"url": serving(t, reflects) + "/grpc.health.v1.Health/Watch"}))
	eventually(t, "the first answer", func() bool {
		out, _ := m.Spool().Tail(idOf(1), spool.Stdout, 100)
		return string(out) == "{\"status\":\"SERVING\"}\n"
	})
	m.End(1, execution.ReasonUser)
	r := m.wait(1)
	if r.Reason != execution.ReasonUser || !strings.HasPrefix(string(r.Output), "aborted: it was cancelled") {
		t.Errorf("%+v: %q", r, r.Output)
	}
}

// The server gets the attempt's identity and the job's metadata. Secrets that it echoes are masked.
func TestGRPCMetadata(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	m := boot(t, dir, "r1", withVault(io.Discard))
	got := make(chan metadata.MD, 1)
	address := serving(
		t,
		reflects,
		grpc.UnaryInterceptor(func(
			ctx context.Context, _ any, _ *grpc.UnaryServerInfo, _ grpc.UnaryHandler,
		) (any, error) {
			md, _ := metadata.FromIncomingContext(ctx)
			got <- md
			return nil, fmt.Errorf("%s may not", md["authorization"])
		}),
	)
	p := order(7, "grpc", map[string]string{
		"url":     address + "/grpc.health.v1.Health/Check",
		"headers": `{"Authorization": "Bearer {{secret \"db\"}}", "trace-bin": "AAH/", "X-Orrery-Cause": "mine"}`,
	})
	p.Run.Job = "größe"
	r := m.run(withSecret(t, p, password))
	if want := "ended with UNKNOWN, expected OK: [Bearer [redacted]] may not\n"; string(r.Output) != want {
		t.Errorf("%+v: %q, want %q", r, r.Output, want)
	}
	md := <-got
	for name, want := range map[string]string{
		"authorization":   "Bearer " + password,
		"trace-bin":       "\x00\x01\xff",
		"x-orrery-cause":  "mine",
		"x-orrery-job":    "gr%C3%B6%C3%9Fe",
		"idempotency-key": "7.0",
		"x-orrery-fence":  "7",
		"x-orrery-due":    "2026-03-01T02:00:00Z",
	} {
		if values := md[name]; len(values) != 1 || values[0] != want {
			t.Errorf("%s: %q, want %q", name, values, want)
		}
	}
}
