package actors

import (
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors/internal/delivery"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

var ann = &orrerypb.Author{Who: "ann", From: "10.0.0.9", Member: "m1"}

func putSecret(name, sealed string) *orrerypb.Request {
	return &orrerypb.Request{
		Author: ann,
		Body:   &orrerypb.Request_PutSecret{PutSecret: &orrerypb.PutSecret{Name: name, Sealed: []byte(sealed)}},
	}
}

// A command carries its author, whichever way its request went.
func TestACommandCarriesItsAuthor(t *testing.T) {
	env, _ := newLeadingGateway()
	run := cancelRun()
	run.Author = ann
	env.Give(ask(1, run))
	if p := asked[Propose](t, env); !proto.Equal(p.Command.GetAuthor(), ann) {
		t.Errorf("proposed %v", p.Command)
	}
	env.Give(ask(2, &orrerypb.Request{
		Author: ann,
		Body:   &orrerypb.Request_Note{Note: &orrerypb.Note{Action: store.ActionLeave}},
	}))
	p := asked[Propose](t, env)
	if p.Command.GetNote().GetAction() != store.ActionLeave || !proto.Equal(p.Command.GetAuthor(), ann) {
		t.Errorf("proposed %v", p.Command)
	}
}

// TestAWriteNamesTheSecretsOfItsJob, for the state does not read definitions.
func TestAWriteNamesTheSecretsOfItsJob(t *testing.T) {
	job := job.Job{
		Name:     "a",
		Schedule: "@manually",
		Executor: option.ExecutorShell,
		ExecutorConfig: map[string]string{
			"command": "backup", "env": "B=secret://db,A={{secret \"api\"}}",
		},
	}
	put := &orrerypb.Request{Body: &orrerypb.Request_PutJob{PutJob: &orrerypb.PutJobRequest{Job: wire.FromJob(job)}}}
	env, _ := newLeadingGateway()
	env.Give(ask(1, put))
	env.Give(JobRead{Ref: asked[ReadJob](t, env).Ref})
	p := asked[Propose](t, env)
	if strings.Join(p.Command.GetPutJob().GetSecrets(), " ") != strings.Join(job.SecretNames(), " ") ||
		len(job.SecretNames()) == 0 {
		t.Errorf("proposed %v", p.Command)
	}

}

func TestInvalidSecretsAreRefused(t *testing.T) {
	for name, request := range map[string]*orrerypb.Request{
		"a name that no job can refer to": putSecret("a b", "x"),
		"nothing sealed":                  putSecret("a", ""),
		"too much":                        putSecret("a", strings.Repeat("x", maxSealed+1)),
	} {
		env, _ := newLeadingGateway()
		env.Give(ask(1, request))
		r := answered(t, env)
		if codeOf(r) != check.Invalid || !strings.Contains(r.GetAnswer().GetText(), "expected") {
			t.Errorf("%s: answered %v", name, r)
		}
	}
}

// hooks notes what is sent.
type hooks struct{ sent []*orrerypb.Notification }

func (h *hooks) Notify(n *orrerypb.Notification) { h.sent = append(h.sent, n) }

// Each try of a webhook gets the current values of its secrets.
func TestAWebhookGetsCurrentSecrets(t *testing.T) {
	env, port := newFakeEnv("m1"), &hooks{}
	env.Actor = NewNotifier(env, port)
	env.Give(Start{}, gained(env, 1, time.Time{}))
	row := &orrerypb.Notification{Id: 1, AtNs: env.Wall.UnixNano(), Admin: true, Webhook: &orrerypb.Webhook{
		Url: "http://h/hook", Headers: map[string]string{"Authorization": "secret://hook"},
	}}
	env.Give(NotificationsRead{Ref: asked[ReadNotifications](t, env).Ref, Notifications: []*orrerypb.Notification{row}})
	for _, value := range []string{"one", "two"} {
		read := asked[ReadSecrets](t, env)
		if len(read.Names) != 1 || read.Names[0] != "hook" || !read.Admin {
			t.Fatalf("asked for %v", read)
		}
		env.Give(SecretsRead{Ref: read.Ref, Sealed: map[string][]byte{"hook": []byte(value)}})
		if last := port.sent[len(port.sent)-1]; string(last.GetSecrets()["hook"]) != value {
			t.Errorf("sent %v", last)
		}
		env.Give(NotifyDone{ID: 1, Err: "no answer"})
		env.Pass(2 * delivery.FirstPause)
		env.Give(JobRead{Ref: asked[ReadJob](t, env).Ref})
	}
	if row.Secrets != nil {
		t.Error("the row has them now")
	}
}
