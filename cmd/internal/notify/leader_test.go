package notify

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// leader is the Notifier of a leader, with this Sender and an outbox.
type leader struct {
	notifier *actors.Notifier
	mail     chan any
	begin    time.Time
	outbox   map[uint64]*orrerypb.Notification
	last     uint64
	empty    chan struct{} // closed when nothing is left in the outbox
}

func (l *leader) Self() string        { return "m3" }
func (l *leader) Incarnation() uint64 { return 1 }
func (l *leader) Now() time.Time      { return time.Now() }
func (l *leader) Boot() time.Duration { return time.Since(l.begin) }
func (l *leader) Emit(any)            {}
func (l *leader) Chance(string) bool  { return false }
func (l *leader) Knob(string) bool    { return false }
func (l *leader) post(msg any)        { l.mail <- msg }
func (l *leader) After(d time.Duration, msg any) (stop func()) {
	t := time.AfterFunc(d, func() { l.post(msg) })
	return func() { t.Stop() }
}

// Send answers as the Store and the Proposer do.
func (l *leader) Send(_ actors.Address, msg any) {
	switch m := msg.(type) {
	case actors.ReadNotifications:
		read := actors.NotificationsRead{Ref: m.Ref}
		for _, id := range slices.Sorted(maps.Keys(l.outbox)) {
			if id > m.After && len(read.Notifications) < m.Limit {
				read.Notifications = append(read.Notifications, l.outbox[id])
			}
		}
		l.post(read)
	case actors.ReadJob:
		l.post(actors.JobRead{Ref: m.Ref})
	case actors.Propose:
		for _, id := range m.Command.GetDrained().GetNotification() {
			delete(l.outbox, id)
		}
		if len(l.outbox) == 0 {
			close(l.empty)
		}
		l.post(actors.Proposed{Ref: m.Ref, Fate: actors.FateApplied})
	}
}

func (l *leader) enqueue(kind string, execution uint64, url string) {
	l.last++
	l.outbox[l.last] = &orrerypb.Notification{
		Id:        l.last,
		Kind:      kind,
		Job:       "beat",
		Uid:       execution % 10,
		Execution: execution,
		AtNs:      time.Now().UnixNano(),
		Webhook:   &orrerypb.Webhook{Url: url},
	}
}

// Each receiver gets the start before the end, although it refuses some requests and delays others. A
// receiver that never answers, and has many more notifications, blocks no other.
func TestStartsArriveBeforeEnds(t *testing.T) {
	const executions = 25
	var mu sync.Mutex
	received := map[string]int{}
	var wrong []string
	all := make(chan struct{})
	works, _ := listen(t, func(w http.ResponseWriter, r *http.Request) {
		key := r.Header.Get("Idempotency-Key")
		mu.Lock()
		received[key]++
		first, n := received[key] == 1, 0
		_, _ = fmt.Sscanf(key, "%d-", &n)
		start := key == fmt.Sprintf("%d-before", n)
		if !start && received[fmt.Sprintf("%d-before", n)] < 1+(n%5)/4 {
			wrong = append(wrong, key)
		}
		if first && len(received) == 2*executions {
			close(all)
		}
		mu.Unlock()
		switch {
		case start && n%5 == 4 && first:
			w.WriteHeader(http.StatusServiceUnavailable)
		case start:
			time.Sleep(time.Duration(n%3) * 10 * time.Millisecond)
		}
	})
	release := make(chan struct{})
	silent, _ := listen(t, func(_ http.ResponseWriter, r *http.Request) {
		select {
		case <-release:
		case <-r.Context().Done():
		}
	})

	l := &leader{
		mail:   make(chan any, 10_000),
		begin:  time.Now(),
		outbox: map[uint64]*orrerypb.Notification{},
		empty:  make(chan struct{}),
	}
	h := open(t, Hooks{}, nil)
	h.cfg.Deliver = l.post
	for i := range uint64(200) {
		l.enqueue(store.NotificationAfter, 1000+i, silent)
	}
	for i := range uint64(executions) {
		l.enqueue(store.NotificationBefore, i, works)
		l.enqueue(store.NotificationAfter, i, works)
	}
	l.notifier = actors.NewNotifier(l, h.Sender)
	done, over := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(over)
		for {
			select {
			case msg := <-l.mail:
				l.notifier.Receive(msg)
			case <-done:
				return
			}
		}
	}()
	defer func() { close(done); <-over }()
	l.post(actors.LeadershipGained{Term: 1, Wall: time.Now(), Boot: l.Boot()})
	wait(t, "all are notified, except the silent receiver", all)
	close(release)
	wait(t, "all are notified", l.empty)
	mu.Lock()
	defer mu.Unlock()
	if len(wrong) > 0 || len(received) != 2*executions {
		t.Errorf("%d were sent; ends before their start: %v", len(received), wrong)
	}
}

func wait(t *testing.T, what string, c <-chan struct{}) {
	t.Helper()
	select {
	case <-c:
	case <-time.After(timeout):
		t.Fatal("timed out waiting: " + what)
	}
}
