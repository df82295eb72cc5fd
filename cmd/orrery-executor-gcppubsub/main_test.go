//go:build unix

package main

import (
	"bytes"
	"encoding/json"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"cloud.google.com/go/pubsub/v2/apiv1/pubsubpb"
	"cloud.google.com/go/pubsub/v2/pstest"
	"github.com/google/go-cmp/cmp"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/plugin"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
)

// TestMain lets the test's program be the plugin.
func TestMain(m *testing.M) {
	if os.Getenv("DKRON_PLUGIN_MAGIC_COOKIE") != "" {
		main()
		return
	}
	os.Exit(m.Run())
}

// failsOnce counts requests, and answers the first with a code.
type failsOnce struct {
	code     codes.Code
	arrivals atomic.Int32
}

func (f *failsOnce) React(any) (handled bool, response any, err error) {
	if f.arrivals.Add(1) > 1 {
		return false, nil, nil
	}
	return true, &pubsubpb.PublishResponse{}, status.Error(f.code, "perhaps stored")
}

func TestAMessageIsSentOnce(t *testing.T) {
	for _, code := range []codes.Code{codes.Unavailable, codes.Internal, codes.DeadlineExceeded} {
		reactor := &failsOnce{code: code}
		server := pstest.NewServer(pstest.ServerReactorOption{FuncName: "Publish", Reactor: reactor})
		defer server.Close()
		t.Setenv("PUBSUB_EMULATOR_HOST", server.Addr)
		_, err := send(t.Context(), map[string]string{"project": "shop", "topic": "orders", "data": "aGVsbG8="})
		if err == nil || reactor.arrivals.Load() != 1 {
			t.Errorf("%v: it arrived %d times: %v", code, reactor.arrivals.Load(), err)
		}
	}
}

// TestMessages calls this plugin through the agent's side of plugins. It sends to Google's fake of the
// service.
func TestMessages(t *testing.T) {
	const topic, trace = "projects/shop/topics/orders", "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
	server := pstest.NewServer()
	defer server.Close()
	t.Setenv("PUBSUB_EMULATOR_HOST", server.Addr)
	if _, err := server.GServer.CreateTopic(t.Context(), &pubsubpb.Topic{Name: topic}); err != nil {
		t.Fatal(err)
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		config     map[string]string
		trace      string
		data       string
		attributes map[string]string
		err        string // "": it is sent
	}{
		"data and attributes": {
			config: map[string]string{
				"project":    "shop",
				"topic":      "orders",
				"data":       "aGVsbG8=",
				"attributes": `{"to": "world", "times": 2, "loud": true}`,
			},
			data: "hello", attributes: map[string]string{"to": "world", "times": "2", "loud": "true"},
		},
		"data alone, in a trace": {
			config: map[string]string{"project": "shop", "topic": "orders", "data": "aGVsbG8="}, trace: trace,
			data: "hello", attributes: map[string]string{traceAttribute: trace},
		},
		"attributes alone": {
			config:     map[string]string{"project": "shop", "topic": "orders", "attributes": `{"a": "b"}`},
			attributes: map[string]string{"a": "b"},
		},
		"a topic that is not there": {
			config: map[string]string{"project": "shop", "topic": "order", "data": "aGVsbG8="},
			err:    "send to projects/shop/topics/order: ",
		},
		"no message": {
			config: map[string]string{"project": "shop", "topic": "orders"},
			err:    "data: missing: expected data or attributes",
		},
		"no base64": {
			config: map[string]string{"project": "shop", "topic": "orders", "data": "hello!"},
			err:    "data: expected base64",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("TRACEPARENT", c.trace)
			server.ClearMessages()
			call, err := json.Marshal(plugin.Call{Job: "report", Config: c.config})
			if err != nil {
				t.Fatal(err)
			}
			var stdout, stderr bytes.Buffer
			err = plugin.Run(plugin.Executor, self, bytes.NewReader(call), &stdout, &stderr)
			if c.err != "" {
				if err == nil || !strings.HasPrefix(err.Error(), c.err) || len(server.Messages()) > 0 {
					t.Errorf("%v, want %s…; %d messages", err, c.err, len(server.Messages()))
				}
				return
			}
			all := server.Messages()
			if err != nil || len(all) != 1 {
				t.Fatalf("%v, %d messages, stderr: %s", err, len(all), &stderr)
			}
			if diff := cmp.Diff(c.attributes, all[0].Attributes); diff != "" || string(all[0].Data) != c.data {
				t.Errorf("%q with attributes (-want +got):\n%s", all[0].Data, diff)
			}
			if want := "sent to " + topic + ": message " + all[0].ID + "\n"; stdout.String() != want {
				t.Errorf("it says %q, want %q", &stdout, want)
			}
		})
	}
}
