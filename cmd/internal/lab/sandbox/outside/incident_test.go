package outside

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/netsim/socket"
)

func TestReceiveIncidents(t *testing.T) {
	const opened = `{"kind": "incident", "event": "opened", "id": "job:backup", "title": "backup failed"}`
	for name, c := range map[string]struct {
		key, body string
		want      []Incident // nil: the request is refused
	}{
		"an incident":      {"k1", opened, []Incident{{From: "client", Key: "k1", ID: "job:backup", Event: "opened"}}},
		"an approval":      {"k1", `{"kind": "approval", "event": "x"}`, []Incident{{From: "client"}}},
		"an event":         {"k1", `{"kind": "after", "event": "failure", "id": "7"}`, nil},
		"without a key":    {"", opened, nil},
		"without an event": {"k1", `{"kind": "incident", "id": "job:backup"}`, nil},
		"no JSON":          {"k1", "backup failed", nil},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			var got []Incident
			refused := false
			_, err := ReceiveIncidents(w.stacks["server"], 80, func(one Incident, answer func(status int)) {
				got = append(got, one)
				answer(http.StatusOK)
			}, func(socket.Address, error) { refused = true })
			if err != nil {
				t.Fatal(err)
			}
			w.dial().send(post("/", c.key, 0, c.body))
			w.Pass(time.Second)
			if !slices.Equal(got, c.want) || refused != (c.want == nil) {
				t.Errorf("got %+v, refused: %v; want %+v", got, refused, c.want)
			}
		})
	}
}
