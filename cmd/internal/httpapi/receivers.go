package httpapi

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/notify"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/receiver"
)

// actionTestReceiver is recorded in the scope of the receiver, if it has one.
const actionTestReceiver = "test_receiver"

var receiverRoutes = []operation{{
	method:   "GET",
	path:     "/v1/receivers",
	id:       "listReceivers",
	summary:  "the receivers of notifications, without their URLs and keys; for the admin of a scope, those of the scope",
	needs:    adminScope,
	common:   prettyRead,
	response: typeOf[[]api.Receiver](),
	handler:  plain(listReceivers),
}, {
	method:   "PUT",
	path:     "/v1/receivers/{name}",
	id:       "setReceiver",
	summary:  "store a receiver in the cluster, or replace its URL and key",
	needs:    adminCluster,
	common:   plainWrite,
	body:     bodyReceiver,
	response: typeOf[string](),
	handler:  plain(setReceiver),
}, {
	method:   "DELETE",
	path:     "/v1/receivers/{name}",
	id:       "deleteReceiver",
	summary:  "delete a receiver that the cluster stores",
	needs:    adminCluster,
	common:   plainWrite,
	response: typeOf[string](),
	handler:  plain(deleteReceiver),
}, {
	method:      "POST",
	path:        "/v1/receivers/{name}/test",
	id:          "testReceiver",
	summary:     "have the leader send made-up messages to a receiver; the status is 200 even if that refuses them",
	needs:       adminScope,
	auditAction: actionTestReceiver,
	response:    typeOf[api.ReceiverTest](),
	handler:     withParams(testReceiver),
}}

// Notifier knows the receivers of notifications. It is [notify.Sender].
type Notifier interface {
	Receivers(ctx context.Context) ([]api.Receiver, error)
	Test(ctx context.Context, name, to string, events job.News) (api.ReceiverTest, error)
}

// toNotifier forwards a request to the leader, whose configuration and network count. done is false there.
func toNotifier(c *call) (done bool, err error) {
	done, err = toLeader(c)
	if !done && c.api.opts.Notifier == nil {
		return true, check.Errorf(check.Unavailable, "%s sends no notifications", c.api.self)
	}
	return done, err
}

func listReceivers(c *call) error {
	if done, err := toNotifier(c); done {
		return err
	}
	if _, err := c.client().Settings(); err != nil { // the notifier reads the same state, only later
		return err
	}
	c.client().ReportIndex()
	all, err := c.api.opts.Notifier.Receivers(c.r.Context())
	all = slices.DeleteFunc(all, func(r api.Receiver) bool { return !mayManage(c, r.Scope) })
	return c.replyList(all, len(all), err)
}

// mayManage reports whether the caller may see and test the receivers of a scope, or with "", those of the cluster.
func mayManage(c *call, scope string) bool {
	scope = cmp.Or(scope, access.AllScopes)
	return c.client().Sees(scope) && c.client().Caller().Rights.May(access.RoleAdmin, scope)
}

// setReceiver never quotes the body in its errors.
func setReceiver(c *call) error {
	name := c.r.PathValue("name")
	body, err := c.body()
	if err != nil {
		return err
	}
	var sent api.ReceiverAddress
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.DisallowUnknownFields()
	if decoder.Decode(&sent) != nil {
		return check.Invalidf(`expected {"service": "…", "url": "…"}, and "key" if the service needs one`)
	}
	service, value, err := notify.SecretOf(sent)
	if err := cmp.Or(receiver.CheckName(name), err); err != nil {
		return err
	}
	id := receiver.ID{Service: service, Name: name}
	return c.reply("receiver "+name+" is set", c.client().PutReceiver(id, value))
}

func deleteReceiver(c *call) error {
	name := c.r.PathValue("name")
	return c.reply("receiver "+name+" is deleted", c.client().DeleteReceiver(name))
}

type testReceiverParams struct {
	When string `query:"when" doc:"the events to send, separated by commas; default failure,recovery"`
	To   string `query:"to" doc:"the address for a test of mail; default mail-from"`
}

// receiverTestTimeout ends a test before its client gives up.
const receiverTestTimeout = 20 * time.Second

func testReceiver(c *call, q testReceiverParams) error {
	events, err := job.ParseNews(strings.Split(cmp.Or(q.When, "failure,recovery"), ","))
	if err != nil {
		return check.Invalidf("when %v", err)
	}
	name := c.r.PathValue("name")
	if !mayManage(c, notify.ScopeOfReceiver(name)) {
		return check.Errorf(check.Forbidden, "only an admin of the whole cluster, or of the receiver's scope, may test it")
	}
	if done, err := toNotifier(c); done {
		return err
	}
	settings, _ := c.client().Settings() // a test must also work while the state cannot be read
	if err := settings.CheckNoDrill(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(c.r.Context(), receiverTestTimeout)
	defer cancel()
	result, err := c.api.opts.Notifier.Test(ctx, name, q.To, events)
	if !mayManage(c, "") { // a team chooses its URL, and must not read what the leader can reach
		result.Answer, _, _ = strings.Cut(result.Answer, ":")
	}
	return c.reply(result, err)
}
