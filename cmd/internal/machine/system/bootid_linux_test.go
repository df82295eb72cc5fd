package system

import "testing"

func TestBootID(t *testing.T) {
	first := BootID()
	if first == "" || BootID() != first {
		t.Errorf("asked twice it is %q and %q", first, BootID())
	}
	const rest = " S 0 1 1 0 -1 4194560 1 2 3 4 5 6 7 8 20 0 1 0 "
	for name, test := range map[string]struct{ id, stat, want string }{
		"a machine":                {"a-b\n", "1 (systemd)" + rest + "17", "a-b/17"},
		"a container starts again": {"a-b\n", "1 (sh)" + rest + "90210 9 9", "a-b/90210"},
		"a name with a bracket":    {"a-b\n", "1 (x) y) S)" + rest + "17 9 9", "a-b/17"},
		"no file":                  {"", "1 (sh)" + rest + "17 9 9", ""},
		"a file cut short":         {"a-b\n", "1 (sh) S 0", ""},
	} {
		if got := bootIDOf([]byte(test.id), []byte(test.stat)); got != test.want {
			t.Errorf("%s: %q, want %q", name, got, test.want)
		}
	}
}
