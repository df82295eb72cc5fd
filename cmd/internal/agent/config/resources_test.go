package config

import (
	"maps"
	"strings"
	"testing"
)

func TestResourcesOfAMember(t *testing.T) {
	cfg, _, err := load(t, "dev: true\nresources: {gpu: 2, memory: 2GB, lic.a: 1}\n", nil, "--resources", "gpu=0")
	got, _ := cfg.Amounts()
	if err != nil || !maps.Equal(got, map[string]int64{"gpu": 0, "memory": 2 << 30, "lic.a": 1}) {
		t.Errorf("got %v, %v", got, err)
	}
	for given, want := range map[string]string{
		"gpu=many": "expected a whole number",
		"slots=4":  "the separate key slots",
		"a/b=1":    "expected a name",
	} {
		_, _, err := load(t, "dev: true\n", nil, "--resources", given)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", given, err, want)
		}
	}
}
