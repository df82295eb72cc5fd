package httpapi_test

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

func TestRemovingAZeroIsAChange(t *testing.T) {
	w := newWorld(t)
	with, without := jobJSON("a", "true", `"history":0`), jobJSON("a", "true")
	w.a.ask("POST", "/v1/jobs", with).want(201, `"history":0`)
	w.a.ask("POST", "/v1/jobs:apply", "["+without+"]").want(200, `{"field":"history","before":0,"after":null}`)
	w.a.ask("GET", "/v1/jobs/a?fields=history,kill_grace", "").want(200, `{"history":null,"kill_grace":null}`)
	w.a.ask("GET", "/v1/jobs/a/versions", "").want(200, `"changed":["history"]`)
	w.a.ask("POST", "/v1/jobs:apply", "["+with+"]").want(200, `{"field":"history","before":null,"after":0}`)
	w.a.ask("GET", "/v1/jobs/a?fields=history", "").want(200, `{"history":0}`)

	w.a.ask("PATCH", "/v1/jobs", without).want(201, "") // it replaces the job, as in Dkron
	w.a.ask("GET", "/v1/jobs/a?fields=history", "").want(200, `{"history":null}`)
}

func TestAZeroSettingIsAnsweredWithItsDefault(t *testing.T) {
	w := newWorld(t)
	defaults := w.a.ask("PUT", "/v1/cluster/config", "{}").want(200, "").body
	for field := range reflect.TypeFor[api.ClusterConfig]().Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		zero, _ := json.Marshal(reflect.Zero(field.Type).Interface())
		w.a.ask("PUT", "/v1/cluster/config", fmt.Sprintf("{%q:%s}", name, zero)).want(200, defaults)
		w.a.ask("GET", "/v1/cluster/config", "").want(200, defaults)
	}
}
