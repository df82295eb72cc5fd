package connect

import (
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
)

func TestTheLocalTokenOnlyGoesToTheLocalAgent(t *testing.T) {
	ctx := WithLocalAgent(t.Context(), func() client.Config {
		return client.Config{Address: "http://127.0.0.1:8080", Token: "admin"}
	})
	for address, want := range map[string]string{
		"http://127.0.0.1:8080":  "admin",
		"http://127.0.0.1:8080/": "admin",
		"127.0.0.1:8080":         "admin",
		"http://127.0.0.1:8081":  "",
		"https://s1:8080":        "",
	} {
		if got := localToken(ctx, address); got != want {
			t.Errorf("%s gets %q, want %q", address, got, want)
		}
	}
}
