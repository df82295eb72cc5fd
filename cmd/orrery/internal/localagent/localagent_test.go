package localagent

import (
	"testing"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
)

func TestListenersAreDialledAtALocalAddress(t *testing.T) {
	for listens, want := range map[string]string{
		":80":         "127.0.0.1:80",
		"0.0.0.0:80":  "127.0.0.1:80",
		"[::]:80":     "127.0.0.1:80",
		"10.0.0.1:80": "10.0.0.1:80",
		"web:80":      "web:80",
		"":            "127.0.0.1:8080",
	} {
		if got := dialAddress(listens); got != want {
			t.Errorf("a listener at %q is dialled at %s, want %s", listens, got, want)
		}
	}
}
