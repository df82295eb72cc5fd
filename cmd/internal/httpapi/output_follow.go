package httpapi

import (
	"bufio"
	"cmp"
	"net/http"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/output"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// followOutput responds with the output of an attempt as server-sent events, until the attempt ends.
func followOutput(c *call, q outputParams, part output.Part) error {
	last := cmp.Or(q.LastEventID, q.After) // browsers send the header when they reconnect
	if last == endID {
		c.w.WriteHeader(http.StatusNoContent)
		return nil
	}
	from, ok := output.ParsePosition(cmp.Or(last, "0"))
	if !ok {
		return check.Invalidf("Last-Event-ID, or after, %q: expected the id of an earlier event or the value of %s",
			last, headerFollow)
	}
	events := c.events()
	defer events.startHeartbeats()()
	err := c.api.outputs.Follow(c.client(), part, q.query(), from, outputEvents{events})
	return events.close(err)
}

// outputEvents implements [output.Events].
type outputEvents struct{ events *eventStream }

func (o outputEvents) Begin() { _ = o.events.begin() } // the next event reports the error again

func (o outputEvents) Output(next string, e api.OutputEvent) error {
	return o.events.send("output", next, e)
}

func (o outputEvents) End(e api.EndEvent) error { return o.events.send("end", endID, e) }

func (o outputEvents) RelayMember(member string) error {
	c := o.events.c
	h := http.Header{"Accept": c.r.Header.Values("Accept"), "Last-Event-Id": c.r.Header.Values("Last-Event-ID")}
	response, err := peers{c.api.backend}.getFor(c.client(), member, c.r.URL.RequestURI(), h)
	if err != nil {
		return check.Errorf(check.Unavailable, "the output is on %s, which cannot be reached: %v", member, err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return check.Errorf(check.Unavailable, "the output is on %s, which answered %s", member, response.Status)
	}
	var event strings.Builder // buffers a whole event, since heartbeats may come in between
	for lines := bufio.NewReader(response.Body); ; {
		line, err := lines.ReadString('\n')
		if err != nil {
			return nil // unless it has seen the end, the client reconnects and continues
		}
		event.WriteString(line)
		if line == "\n" {
			if o.events.write(event.String()) != nil {
				return nil
			}
			event.Reset()
		}
	}
}
