package client

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

func TestAnExchangedTokenIsRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var outage error
		exchanges := 0
		e := exchanger{exchange: func(context.Context) (api.Exchanged, error) {
			exchanges++
			return api.Exchanged{Token: fmt.Sprint(exchanges), ExpiresIn: 900}, outage
		}}
		after := func(minutes time.Duration, want string) {
			t.Helper()
			<-time.After(minutes * time.Minute)
			if got, err := e.current(t.Context()); got != want || (err != nil) != (want == "") {
				t.Errorf("token %q, %v; want %q", got, err, want)
			}
		}
		after(0, "1")
		after(4, "1")
		after(2, "2")
		outage = errors.New("the issuer is down")
		after(6, "2")
		after(10, "")
	})
}
