package recording

import (
	"reflect"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestMaskKeepsLengthAndForm(t *testing.T) {
	for text, want := range map[string]string{
		`backup --all /srv/db1`:                 `xxxxxx --xxx /xxx/xx1`,
		`https://example.com:8443/a?b=%2f`:      `https://xxxxxxx.xxx:1111/x?x=%2f`,
		`["Authorization: Bearer abc", "a\nb"]`: `["xxxxxxxxxxxxx: xxxxxx xxx", "x\nx"]`,
		`PASS={{secret "db"}} run`:              `xxxx={{secret "db"}} xxx`,
		`secret://db`:                           `secret://db`,
		`{"PASS":"secret://db","HOST":"db1"}`:   `{"PASS":"secret://db","xxxx":"xx1"}`,
		`{"id": 7, "ok": true}`:                 `{"xx": 1, "xx": true}`,
		`{{if eq .JobName "db1"}}a{{end}}`:      `{{if eq .JobName "xx1"}}x{{end}}`,
		`export A=tcp://logs:514`:               `export x=tcp://xxxx:514`,
		"naïve":                                 "xxxxxx",
	} {
		b := []byte(text)
		blank(b)
		if string(b) != want {
			t.Errorf("%s is masked as %s, want %s", text, b, want)
		}
	}
}

func TestMaskCoversJobs(t *testing.T) {
	command := func(config map[string]string, url, output, sealed string) *orrerypb.Entry {
		definition := &orrerypb.Job{
			Name:           "backup",
			ExecutorConfig: config,
			Metadata:       map[string]string{job.ScopeKey: "a", "password": output},
			Labels:         map[string]string{"token": output},
			Processors:     map[string]*orrerypb.Processor{"syslog": {Config: map[string]string{"to": url}}},
			Triggers: []*orrerypb.JobTrigger{
				{Options: map[string]string{"file": "/in/*.csv"}},
				{Options: map[string]string{"url": url}},
			},
			Notify: &orrerypb.Notify{After: &orrerypb.Webhook{Url: url, Headers: map[string]string{"X": url}}},
		}
		done := &orrerypb.FinishItem{Result: &orrerypb.Result{Output: []byte(output), Reason: "exit"}}
		return &orrerypb.Entry{Commands: []*orrerypb.Command{
			{Body: &orrerypb.Command_PutJob{PutJob: &orrerypb.PutJob{Job: definition}}},
			{Body: &orrerypb.Command_Finish{Finish: &orrerypb.Finish{Items: []*orrerypb.FinishItem{done}}}},
			{Body: &orrerypb.Command_PutSecret{PutSecret: &orrerypb.PutSecret{Name: "db", Sealed: []byte(sealed)}}},
		}}
	}
	b, err := proto.MarshalOptions{Deterministic: true}.Marshal(command(
		map[string]string{"command": "rm 7", "timeout": "30s"}, "http://a/b", "gone", "k3y",
	))
	if err != nil {
		t.Fatal(err)
	}
	NewMask(nil).message(b, (*orrerypb.Entry)(nil).ProtoReflect().Descriptor())
	got := new(orrerypb.Entry)
	want := command(map[string]string{"command": "xx 1", "timeout": "30s"}, "http://x/x", "xxxx", "x1x")
	if err := proto.Unmarshal(b, got); err != nil {
		t.Fatal(err)
	}
	if !proto.Equal(got, want) {
		t.Errorf("masked: %v\nwant: %v", got, want)
	}
}

// TestMaskCoversActorState checks that actor state is masked in place.
func TestMaskCoversActorState(t *testing.T) {
	backup := func(command, to string) job.Job {
		return job.Job{
			Name:           "backup",
			ExecutorConfig: map[string]string{"command": command, "timeout": "30s"},
			Metadata:       map[string]string{job.ScopeKey: "b", "password": command},
			Labels:         map[string]string{"timeout": command},
			Processors:     map[string]map[string]string{"syslog": {"address": to}},
			Notify:         job.Notify{After: job.Webhook{URL: to}},
		}
	}
	for _, c := range []struct{ plain, masked any }{
		{backup("rm 7", "tcp://a:2"), backup("xx 1", "tcp://x:1")},
		{execution.Result{Reason: "exit", Output: []byte("gone")}, execution.Result{Reason: "exit", Output: []byte("xxxx")}},
		{
			actors.SecretsRead{Ref: 7, Sealed: map[string][]byte{"db": []byte("k3y")}},
			actors.SecretsRead{Ref: 7, Sealed: map[string][]byte{"db": []byte("x1x")}},
		},
	} {
		w := writer{}
		w.value(reflect.ValueOf(c.plain))
		got := reflect.New(reflect.TypeOf(c.plain)).Elem()
		(&reader{in: w.out, mask: NewMask(nil)}).value(positionOf(got), reflect.Value{})
		(&reader{in: w.out}).value(positionOf(got), got)
		if diff := cmp.Diff(c.masked, got.Interface()); diff != "" || w.err != nil {
			t.Errorf("%T, %v (-want +got):\n%s", c.plain, w.err, diff)
		}
	}
}

// TestMaskedJobStaysValid matters because a replay would otherwise reject a job that the member accepted.
func TestMaskedJobStaysValid(t *testing.T) {
	for executor, config := range map[string]map[string]string{
		option.ExecutorShell: {
			"command":   "echo 'it is'",
			"env":       "A=1,B=2",
			"payload":   "aGVsbG8=",
			"mem_limit": "64MB",
		},
		option.ExecutorHTTP: {
			"url":        "http://127.0.0.1:65000/a",
			"headers":    `["A: b"]`,
			"expectCode": "2xx",
			"expectBody": `^(?i)ok\d+$`,
		},
		option.ExecutorGRPC: {
			"url":        "127.0.0.1:9000/a.B/C",
			"body":       `{"ok": true, "n": null}`,
			"expectCode": "OK,5",
		},
		option.ExecutorNATS: {"url": "nats://n1:4222,tls://n2", "subject": "a.b", "jetStream": "true"},
		option.ExecutorRabbitMQ: {
			"url":                   `amqps://u:{{secret "mq"}}@mq:5671/`,
			"queue.name":            "q",
			"message.delivery_mode": "2",
		},
		option.ExecutorKafka: {
			"brokerAddress": "k1:9092,k2:9092",
			"topic":         "t",
			"saslUsername":  "u",
			"saslPassword":  "p",
			"saslMechanism": "sha512",
		},
	} {
		j := job.Job{
			Name: "a", Schedule: "@daily", Executor: executor, ExecutorConfig: config,
			Processors: map[string]map[string]string{
				"syslog": {"address": "tls://logs:6514", "facility": "local0", "forward": "true"},
			},
			Notify: job.Notify{
				After: job.Webhook{
					URL:     "http://127.0.0.1:19000/{{.JobName}}",
					Payload: `{"at": {{json (.StartTime.Format "15:04")}}}`,
				},
			},
		}
		if err := j.Validate(job.ClusterConfig{}); err != nil {
			t.Fatalf("%s: %v", executor, err)
		}
		b, err := proto.Marshal(wire.FromJob(j))
		if err != nil {
			t.Fatal(err)
		}
		NewMask(nil).message(b, (*orrerypb.Job)(nil).ProtoReflect().Descriptor())
		masked := new(orrerypb.Job)
		if err := proto.Unmarshal(b, masked); err != nil {
			t.Fatal(err)
		}
		if err := wire.ToJob(masked).Validate(job.ClusterConfig{}); err != nil {
			t.Errorf("%s, masked: %v", executor, err)
		}
	}
}

// The replay derives a job's secrets from its masked options, whose keys may have become equal.
func TestMaskKeepsTheSecretsOfAJob(t *testing.T) {
	for _, env := range []string{
		`{"A":"secret://db","B":"x"}`, `{"A":"x","B":"secret://db"}`, `{"A":"a {{secret \"db\"}}","B":"x"}`,
		`A=secret://db,B=x`, `A=a {{secret "db"}},B=x`,
	} {
		masked := []byte(env)
		blank(masked)
		job := job.Job{Executor: "shell", ExecutorConfig: map[string]string{"command": "x", "env": string(masked)}}
		if got := job.SecretNames(); !slices.Equal(got, []string{"db"}) {
			t.Errorf("%s is masked as %s, which names the secrets %q", env, masked, got)
		}
	}
}

func TestMaskCoversTheHostsOfABurst(t *testing.T) {
	calls := &orrerypb.ExpectedCalls{Options: map[string]string{"url": "https://shop"}}
	b, _ := proto.Marshal(calls)
	NewMask(nil).message(b, calls.ProtoReflect().Descriptor())
	if err := proto.Unmarshal(b, calls); err != nil || calls.Options["url"] != "https://xxxx" {
		t.Errorf("masked: %v, %v", calls, err)
	}
}
