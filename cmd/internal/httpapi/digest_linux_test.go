package httpapi

import (
	"bufio"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/digest"
)

// BenchmarkDigests measures the CPU time that one second of a busy cluster costs the member and all its readers,
// which share a process here.
func BenchmarkDigests(b *testing.B) {
	for _, load := range []struct{ events, readers int }{
		{1_000, 0}, {1_000, 100}, {1_000, 1_000}, {10_000, 100}, {10_000, 1_000},
	} {
		b.Run(fmt.Sprintf("%d events, %d readers", load.events, load.readers), func(b *testing.B) {
			member := newBusy()
			listener, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				b.Fatal(err)
			}
			a := New(member, Options{})
			server := Server(a)
			go func() { _ = server.Serve(listener) }()
			defer server.Close()
			defer a.digests.Open(digest.Filter{}).Close() // events are consumed even without readers
			var delivered sync.WaitGroup
			for range load.readers {
				conn, err := net.Dial("tcp", listener.Addr().String())
				if err != nil {
					b.Fatal(err)
				}
				defer conn.Close()
				fmt.Fprint(conn, "GET /v1/events?digest HTTP/1.1\r\nHost: localhost\r\n\r\n")
				begun := make(chan struct{})
				go func() {
					for lines := bufio.NewReaderSize(conn, 64<<10); ; {
						line, err := lines.ReadString('\n')
						switch {
						case err != nil:
							return
						case strings.HasPrefix(line, "event: begin"):
							close(begun)
						case strings.HasPrefix(line, "event: digest"):
							delivered.Done()
						}
					}
				}()
				<-begun
			}
			before := processorTime(b)
			id := 1
			for b.Loop() {
				delivered.Add(load.readers)
				second := time.After(digest.Every)
				member.steps(id, id+load.events/5)
				id += load.events / 5
				delivered.Wait()
				<-second
			}
			b.ReportMetric(float64((processorTime(b)-before).Microseconds())/1000/float64(b.N), "cpu-ms/s")
		})
	}
}

// processorTime returns the CPU time of this process.
func processorTime(b *testing.B) time.Duration {
	var u unix.Rusage
	if err := unix.Getrusage(unix.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
