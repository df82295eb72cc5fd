package task

import (
	"slices"
	"testing"
)

func TestWithheld(t *testing.T) {
	env := []string{
		"PATH=/bin", "JAVA_HOME=/jdk", "AWS_REGION=x", "ORRERY_ENCRYPT=key",
		"http_proxy=http://p", "HTTPS_PROXY=http://u:pw@p",
	}
	if got, want := Withheld(env, []string{"AWS_*"}), []string{"HTTPS_PROXY", "JAVA_HOME"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
