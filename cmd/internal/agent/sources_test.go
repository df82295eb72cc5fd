package agent_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	natsserver "github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// linesOf returns the sorted words of a file that may not exist yet.
func linesOf(file string) []string {
	text, _ := os.ReadFile(file)
	return slices.Sorted(slices.Values(strings.Fields(string(text))))
}

func TestAFileStartsItsJobOnceAcrossARestart(t *testing.T) {
	t.Parallel()
	in, ran := t.TempDir(), filepath.Join(t.TempDir(), "ran")
	write := func(name string) string {
		if err := os.WriteFile(filepath.Join(in, name), []byte("123"), 0o600); err != nil {
			t.Fatal(err)
		}
		return filepath.Join(in, name) + ":3"
	}
	write("before.csv")
	cfg := devConfig(t, "--resources", "gpu=1")
	// The log is kept.
	cfg.Dev = false
	cfg.Insecure = true
	r := start(t, cfg)
	job := shell("import", "", `echo "$path:$size" >> `+ran)
	job["params"] = map[string]any{"path": map[string]any{}, "size": map[string]any{"type": "number"}}
	job["triggers"] = []any{map[string]any{"file": in + "/*.csv", "settle": "0s"}}
	job["uses"] = map[string]any{"gpu": 1, "cpu": 1}
	r.must("POST", "/v1/jobs", job)
	first := write("a $(b).csv")
	r.until("run of the first file", func() bool {
		return len(linesOf(ran)) > 0 && r.metric("orrery_executions_open") == 0
	})
	r.stopCleanly()

	second := write("second.csv")
	r = start(t, cfg)
	r.until("run of the second file", func() bool { return slices.Contains(linesOf(ran), second) })
	if text, _ := os.ReadFile(ran); string(text) != first+"\n"+second+"\n" || len(r.executions("import")) != 2 {
		t.Errorf("it ran for %q: %+v", text, r.executions("import"))
	}
}

func TestEachMessageStartsItsJobOnceAcrossARestart_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	server, err := natsserver.NewServer(&natsserver.Options{
		Host:      "127.0.0.1",
		Port:      -1,
		NoSigs:    true,
		NoLog:     true,
		JetStream: true,
		StoreDir:  t.TempDir(),
	})
	check(nil, err)
	server.Start()
	t.Cleanup(func() { server.Shutdown(); server.WaitForShutdown() })
	server.ReadyForConnections(timeout)
	conn, err := nats.Connect(server.ClientURL())
	check(nil, err)
	defer conn.Close()
	js, err := jetstream.New(conn, jetstream.WithDefaultTimeout(timeout))
	check(nil, err)
	check(js.CreateStream(t.Context(), jetstream.StreamConfig{
		Name:      "shop",
		Subjects:  []string{"orders"},
		Retention: jetstream.WorkQueuePolicy,
	}))

	cfg, ran := devConfig(t, "--stop", "wait"), filepath.Join(t.TempDir(), "ran")
	cfg.Dev = false
	cfg.Insecure = true
	r := start(t, cfg)
	job := shell("ship", "", `echo "$order" >> `+ran)
	job["params"] = map[string]any{"order": map[string]any{"from": "order.id"}}
	job["triggers"] = []any{map[string]any{"nats": map[string]any{"url": server.ClientURL(), "subject": "orders"}}}
	job["overlap"] = "skip"
	job["history"] = 100
	r.must("POST", "/v1/jobs", job)
	var want []string
	check(js.Publish(t.Context(), "orders", []byte("not JSON")))
	for n := 10; n < 30; n++ {
		want = append(want, fmt.Sprint(n))
		check(js.Publish(t.Context(), "orders", fmt.Appendf(nil, `{"order": {"id": %d}}`, n)))
	}
	r.until("some runs", func() bool { return len(linesOf(ran)) >= 5 })
	r.stopCleanly()
	r = start(t, cfg)
	r.until("empty stream", func() bool {
		stream, err := js.Stream(t.Context(), "shop")
		return err == nil && stream.CachedInfo().State.Msgs == 0 &&
			len(linesOf(ran)) >= len(want) && r.metric("orrery_executions_open") == 0
	})
	all := r.executions("ship")
	got := linesOf(ran)
	if !slices.Equal(got, want) || len(all) != len(want)+1 ||
		!strings.Contains(fmt.Sprint(all), "the body is not JSON") {
		t.Errorf("it ran for %v: %+v", got, all)
	}
}
