package store

import (
	"fmt"
	"testing"
)

func TestWaitingNotificationsKeepTheLastWebhooksOfADeletedJob(t *testing.T) {
	const (
		corrected = "put a before=http://new/b after=http://new/a"
		former    = "[a http://old/b a http://old/a other http://old/a]"
		last      = "[a http://new/b a http://new/a other http://old/a]"
	)
	for name, c := range map[string]struct {
		edit   string
		inList bool
		want   string
	}{
		"a deletion":          {corrected, false, last},
		"a list":              {corrected, true, last},
		"in another scope":    {corrected + " scope=shop", false, former},
		"without a webhook":   {"put a", false, former},
		"with one for an end": {"put a after=http://new/a", false, "[a http://old/b a http://new/a other http://old/a]"},
	} {
		s := newScript()
		defer s.state.Close()
		for _, step := range []string{
			"put a before=http://old/b after=http://old/a", "run a", "assign 1 on=m1", "done 1 ok",
			"put other after=http://old/a", "run other", "assign 2 on=m1", "done 2 ok",
			c.edit,
		} {
			s.run(step)
		}
		if c.inList {
			s.list("delete a")
		} else {
			s.run("delete a")
		}
		var rows []string
		for _, n := range s.state.Notifications(0, 10) {
			rows = append(rows, n.Job, n.Webhook.GetUrl())
		}
		if got := fmt.Sprint(rows); got != c.want {
			t.Errorf("%s: the outbox has %s, want %s", name, got, c.want)
		}
	}
}

func TestARunThatOutlivesItsJobDoesNotBringBackAFormerWebhook(t *testing.T) {
	s := scripted(t,
		"put a after=http://old/", "run a", "assign 1 on=m1", "done 1 ok", "run a", "assign 2 on=m1",
		"put a after=http://new/", "delete a", "done 2 ok",
	)
	rows := s.state.Notifications(0, 10)
	if len(rows) != 2 || rows[0].Webhook.GetUrl() != "http://new/" || rows[1].Webhook.GetUrl() != "http://new/" {
		t.Errorf("the outbox has %v", rows)
	}
}
