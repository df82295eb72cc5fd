package orrerytest

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestATerminalGetsTheKeysOfTheManual(t *testing.T) {
	file := filepath.Join(t.TempDir(), "crontab")
	if err := os.WriteFile(file, []byte("A=b\n0 2 * * * date\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	args := []string{"job", "import", "crontab", file}
	piped, _, _ := run(t, "", args...)
	asked, _, _ := run(t, "", append(args, "--keys", "orrery")...)
	for name, c := range map[string]struct{ got, want string }{
		"a pipe":                   {piped, "\nexecutor_config:"},
		"a pipe with the flag":     {asked, "\nenv:"},
		"a terminal":               {onScreen(t, args...), "\nenv:"},
		"a terminal with the flag": {onScreen(t, append(args, "--keys", "dkron")...), "\nexecutor_config:"},
	} {
		if !strings.Contains(c.got, c.want) {
			t.Errorf("%s lacks %q:\n%s", name, c.want, c.got)
		}
	}
}

func TestAPersonWhoRedirectsAnExportLearnsOfTheKeys(t *testing.T) {
	export := "job export tidy --addr " + newFakeAgent(t).server.URL
	for flag, want := range map[string]bool{"": true, " --keys dkron": false} {
		user, terminal := newTerminal(t)
		runWith(t.Context(), strings.Fields(export+flag), strings.NewReader(""), io.Discard, terminal)
		terminal.Close()
		shown, _ := io.ReadAll(user) // a closed terminal ends with an error
		if strings.Contains(string(shown), "add --keys orrery") != want {
			t.Errorf("with %q, stderr has %q", flag, shown)
		}
	}
}
