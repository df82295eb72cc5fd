package orrerytest

import (
	"strings"
	"testing"
)

func TestDefinitionsHaveTheKeysOfTheManualUnlessDkronsAreAskedFor(t *testing.T) {
	for flags, want := range map[string]string{"": "\nenv:", "--keys dkron": "\nexecutor_config:"} {
		got, _, _ := run(t, "A=b\n0 2 * * * date\n", strings.Fields("job import crontab - "+flags)...)
		if !strings.Contains(got, want) {
			t.Errorf("with %q, it lacks %q:\n%s", flags, want, got)
		}
	}
}
