package job

import (
	"testing"

	"github.com/orrery-scheduler/orrery/internal/option"
)

func TestTheHostThatAJobIsChargedTo(t *testing.T) {
	params := Params{
		"base":   {Default: new("https://user:password@API:8443/v1")},
		"tenant": {Default: new("acme")},
		"hidden": {Default: new("vault"), Secret: true},
	}
	for url, want := range map[string]string{
		`{{param "base"}}/users`:                  "api:8443",
		`https://{{param "tenant"}}.example.com/`: "acme.example.com",
		`https://api/{{param "tenant"}}`:          "api",
		`https://{{param "hidden"}}/`:             `{{param "hidden"}} of sync`,
		`https://{{param "item"}}/`:               `{{param "item"}} of sync`,
		`https://{{secret "API"}}/`:               `{{secret "API"}}`,
	} {
		j := Job{Name: "sync", Executor: option.ExecutorHTTP, ExecutorConfig: map[string]string{"url": url}, Params: params}
		if got := j.Placement(ClusterConfig{}).Host; got != want {
			t.Errorf("%s: got %q, want %q", url, got, want)
		}
	}
}
