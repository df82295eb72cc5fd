package client_test

import (
	"slices"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/client"
)

func TestAFlushWaitsWhileOutputIsBeingSent(t *testing.T) {
	for sending, succeeds := range map[string]bool{"true": true, "false": false} {
		waits := ok(`{"url":"file:///a","output_waiting":1,"output_waited":"1h","output_sending":` + sending + `}`)
		all := append(slices.Repeat(replies{waits}, 200), ok(`{"url":"file:///a"}`))
		test(t, client.Options{}, all, func(t *testing.T, m *member) {
			if err := m.FlushArchive(t.Context(), nil); (err == nil) != succeeds {
				t.Errorf("sending is %s: %v", sending, err)
			}
		})
	}
}
