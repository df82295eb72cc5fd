package call

import (
	"maps"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/option"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Every cluster counts from 1, and a receiver may serve several clusters.
func TestKeysAreUniqueAmongClusters(t *testing.T) {
	run := func(cluster string, n int) *orrerypb.RunAttempt {
		return &orrerypb.RunAttempt{
			Cluster: cluster,
			Job:     "a",
			Attempt: wire.FromAttempt(execution.AttemptID{Execution: 1, N: n}, 7),
		}
	}
	for _, c := range []struct {
		run                  *orrerypb.RunAttempt
		attempt, all, header string
	}{
		{run("c1", 1), "c1-1.0.1", "a//c1-1.0", "c1-1.0"},
		{run("c1", 2), "c1-1.0.2", "a//c1-1.0", "c1-1.0"},
		{run("c2", 1), "c2-1.0.1", "a//c2-1.0", "c2-1.0"},
		{run("", 1), "1.0.1", "a//1.0", "1.0"}, // of an older leader
	} {
		i := task.IdentityOf(c.run)
		got := i.Key(option.KeyOfAttempt)
		if got != c.attempt || task.MessageID(c.run) != c.all ||
			maps.Collect(i.Headers())["Idempotency-Key"] != c.header {
			t.Errorf("%v: %s, %s, %s", c.run, got, task.MessageID(c.run), maps.Collect(i.Headers())["Idempotency-Key"])
		}
		call, err := newRequest(c.run, httpOptions.Read(map[string]string{
			"url": "http://127.0.0.1/",
		}))
		if err != nil || call.Header.Get("Idempotency-Key") != i.Key(option.KeyOfExecution) ||
			"a//"+i.Key(option.KeyOfExecution) != c.all {
			t.Errorf("%v: for all attempts %s, %v", c.run, call.Header.Get("Idempotency-Key"), err)
		}
	}
}

func TestABodyIsPosted(t *testing.T) {
	for _, c := range []struct{ method, body, want string }{
		{"", "", "GET "},
		{"", "a=1", "POST "},
		{"", ` {"amount": 100}`, "POST application/json"},
		{"", "[a] is no JSON", "POST "},
		{"get", "[1]", "GET application/json"},
	} {
		options := httpOptions.Read(map[string]string{"url": "http://127.0.0.1/", "method": c.method, "body": c.body})
		r, err := newRequest(&orrerypb.RunAttempt{}, options)
		if err != nil || r.Method+" "+r.Header.Get("Content-Type") != c.want {
			t.Errorf("%+v: %+v, %v", c, r, err)
		}
	}
}

func TestRedact(t *testing.T) {
	for _, c := range []struct{ option, value, want string }{
		{"command", "backup --all", "backup --all"},
		{"env", "A=1,PGPASSWORD=x,y,B=2", "A=1, PGPASSWORD=[redacted], B=2"},
		{"env", "A=1\nPGPASSWORD=x", "A=1, PGPASSWORD=[redacted]"},
		{"headers", `["Accept: x","Authorization: Bearer z"]`, "Accept: x, Authorization: [redacted]"},
		{"headers", "Accept: x\nAuthorization: Bearer z", "Accept: x, Authorization: [redacted]"},
		{"headers", `{"Accept": "x", "Authorization": "Bearer z"}`, "Accept: x, Authorization: [redacted]"},
		{"url", "https://me:pw@host/p?a=1&token=2", "https://[redacted]@host/p?a=[redacted]&token=[redacted]"},
		{"api_key", "x", "[redacted]"},
		{"tlsCertificateKeyFile", "/etc/key.pem", "/etc/key.pem"},
		{"payload", "eA==", "[redacted]"},
	} {
		if got := redactOptions(map[string]string{c.option: c.value})[c.option]; got != c.want {
			t.Errorf("%s: %q, want %q", c.option, got, c.want)
		}
	}
}
