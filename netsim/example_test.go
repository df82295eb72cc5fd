package netsim_test

import (
	"fmt"
	"time"

	"github.com/orrery-scheduler/orrery/netsim"
)

// The caller owns the clock and the event queue: Send returns when a frame is due, and Arrives
// decides its fate at that time.
func Example() {
	net := netsim.New(netsim.Config{Latency: netsim.Range{Lo: 5 * time.Millisecond, Hi: 5 * time.Millisecond}})
	net.Up("a")
	net.Up("b")
	random := netsim.Stream(1, "network")

	var now time.Duration
	send := func(text string) {
		due, verdict := net.Send(nil, now, random, netsim.Frame{From: "a", To: "b", Bytes: []byte(text)})
		for _, d := range due {
			now = d.At
			_, verdict = net.Arrives(nil, now, d)
		}
		fmt.Printf("%v: %s %v\n", now, text, verdict)
	}

	send("first")
	net.Partition("split", []string{"a"}, []string{"b"})
	send("second")
	net.EndFault(nil, now, "split")
	send("third")
	// Output:
	// 5ms: first delivered
	// 5ms: second cut
	// 10ms: third delivered
}
