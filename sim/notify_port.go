package sim

import (
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/message"
	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/store"
)

// notifyPort simulates the receivers of notifications: a job's own webhooks, and the members' webhook and monitor, which both
// get every other row. They take a while, sometimes fail, sometimes report a failure although they succeeded, and sometimes
// never answer. The final heal ends that too.
type notifyPort struct{ agent *modelAgent }

var (
	membersWebhook = message.Route{Receiver: "webhook", Host: "webhook"}
	membersMonitor = message.Route{Receiver: "monitor", Host: "monitor", Monitors: true}
)

func (p notifyPort) Notify(n *orrerypb.Notification) {
	w, to := p.agent.member.world, n.GetDelivery()
	if n.GetWebhook() == nil && to.GetReceiver() == "" {
		w.history.Monitored = true
		routes := []message.Route{membersWebhook, membersMonitor}
		w.after(0, func() { p.answer(message.Routed{Try: to.GetTry(), Routes: routes, Version: 1}) })
		return
	}
	took := netsim.Between(w.chance("notify"), time.Millisecond, 50*time.Millisecond)
	now := func(what string) bool { return !w.nemesis.Stopped() && w.buggify(what) }
	w.after(took, func() {
		done := actors.NotifyDone{ID: n.GetId(), Try: to.GetTry()}
		if now("notify-fails") {
			done.Err = "the receiver answers 503"
		}
		had := done.Err == "" || now("notify-fails-late")
		hangs := now("notify-hangs")
		w.history.Effects = append(w.history.Effects, promise.Effect{
			Had: had, Failed: done.Err != "" || hangs,
			At: w.now, ID: n.GetId(), Execution: execution.ID(n.GetExecution()),
			Job: n.GetJob(), Kind: n.GetKind(), Own: n.GetWebhook() != nil, Monitor: to.GetReceiver() == membersMonitor.Receiver,
			Corrects: n.GetKind() == store.NotificationAfter && n.GetRecord().GetFormerOutcome() != 0,
		})
		if !hangs {
			p.answer(done)
		}
	})
}

func (p notifyPort) answer(msg any) {
	p.agent.lane.run(func() { p.agent.host.post(actors.NotifierName, msg) })
}
