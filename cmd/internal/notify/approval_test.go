package notify

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/notify/mailtest"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestAQuestionReachesPeopleAndRaisesNoAlert(t *testing.T) {
	url, got := listen(t, nil)
	server := mailtest.New(t, mailtest.Options{})
	hooks := Hooks{
		After:       job.Webhook{URL: url + "/webhook"},
		OnlyFailure: true,
		Mail:        Mail{Host: server.Host, Port: server.Port, From: "jobs@example.org", OnlyFailure: true},
		Link:        "https://orrery.example.org",
	}
	for _, kind := range serviceKinds {
		if kind.name != mailService {
			hooks.Services = append(hooks.Services, services(t, kind.name+" "+url+"/"+kind.name+" key")...)
		}
	}
	hooks.Services = append(hooks.Services, services(t, "mail all@example.org", "slack-incidents "+url+"/incidents")...)
	waiting := &orrerypb.ExecutionRecord{
		Id: 42, Approval: &orrerypb.Approval{Digest: "new", Items: []string{"eu", "us"}, ItemCount: 2},
	}
	h := open(t, hooks, func(ctx context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
		response, err := state(owned("ops@example.org"))(ctx, r)
		response.Executions = []*orrerypb.ExecutionRecord{waiting}
		response.Values = []*orrerypb.Value{{Name: "version", Value: "1.4.2"}}
		response.AskedItems = []*orrerypb.ItemValues{{Text: "eu", Values: []*orrerypb.Value{{Name: "n", Value: "7"}}}}
		return response, err
	})
	for i, digest := range []string{"old", "new"} {
		done := h.notify(&orrerypb.Notification{
			Id: uint64(i + 1), Kind: gate.NotificationAsked, Job: "backup", Uid: 1, Execution: 42,
			Record: &orrerypb.ExecutionRecord{Approval: &orrerypb.Approval{Digest: digest}},
		})
		if done.Err != "" {
			t.Fatal(done.Err)
		}
	}

	var receivers, texts []string
	for _, r := range got() {
		receivers = append(receivers, r.path)
		texts = append(texts, r.body)
		if key := r.header.Get("Idempotency-Key"); key != "42-approval-new" {
			t.Errorf("%s got the key %s", r.path, key)
		}
	}
	for _, letter := range server.Letters() {
		receivers = append(receivers, letter.Subject)
		texts = append(texts, letter.Text)
	}
	slices.Sort(receivers)
	want := []string{
		"/discord", "/incidents", "/ntfy", "/slack", "/teams", "/webhook", "/webhook",
		"backup needs an approval", "backup needs an approval",
	}
	if !slices.Equal(receivers, want) {
		t.Errorf("sent to %q, want %q", receivers, want)
	}
	for _, text := range texts {
		for _, part := range []string{"1.4.2", "Items (2): eu (n=7), us", "approve 42", hooks.Link + "/ui/#/executions/42"} {
			if strings.Count(text, part) != 1 {
				t.Errorf("want %q once in %s", part, text)
			}
		}
	}
}
