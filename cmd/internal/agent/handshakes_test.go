package agent

import (
	"crypto/tls"
	"errors"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
)

func TestHandshakesTakeTurnsAndSilentClientsHoldNone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const address = "127.0.0.1:1"
		memory := networktest.NewMemory()
		plain, err := memory.Listen(t.Context(), address)
		if err != nil {
			t.Fatal(err)
		}
		var begun atomic.Int64
		signed := make(chan struct{})
		l := listenTLS(plain, &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			begun.Add(1)
			<-signed
			return nil, errors.New("no certificate")
		}})
		defer l.Close()
		go func() {
			for c, err := l.Accept(); err == nil; c, err = l.Accept() {
				go c.(*tls.Conn).Handshake()
			}
		}()
		turns := int64(max(1, runtime.GOMAXPROCS(0)/2))
		for i := range 4 * turns {
			c, err := memory.Dial(t.Context(), address)
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			if i >= turns {
				go tls.Client(c, &tls.Config{ServerName: "lb"}).Handshake()
			}
			synctest.Wait()
		}
		atOnce := begun.Load()
		close(signed)
		synctest.Wait()
		if atOnce != turns || begun.Load() != 3*turns {
			t.Errorf("%d handshakes at once and %d in all, want %d and %d", atOnce, begun.Load(), turns, 3*turns)
		}
	})
}
