package tlssession

import (
	"crypto/tls"
	"testing"
	"testing/synctest"
	"time"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
)

func TestANewSessionDoesNotExtendTheAge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c Cache
		c.Put("server", &tls.ClientSessionState{})
		time.Sleep(MaxAge)
		if _, has := c.Get("server"); !has {
			t.Fatal("the session was forgotten early")
		}
		c.Put("server", &tls.ClientSessionState{})
		time.Sleep(time.Second)
		if _, has := c.Get("server"); has {
			t.Error("the session outlives its first handshake's age")
		}
	})
}
