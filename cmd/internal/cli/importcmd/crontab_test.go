package importcmd

import (
	"slices"
	"strings"
	"testing"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
)

// A guessed user column gets a note. The output of crontab -l has no such column.
func TestHasUsers(t *testing.T) {
	for _, c := range []struct {
		file, text string
		want       bool
		note       string
	}{
		{"-", "17 * * * * root cd / && run-parts /etc/cron.hourly", true, ""},
		{"-", "17 * * * * cd / && run-parts /etc/cron.hourly", false, ""},
		{"copy", "@daily root test -x a\n@daily nobody-here sh b", true, ""},
		{"-", "@daily nobody /srv/data", false, "--user-column yes"},
		{"copy", "@daily nobody /srv/data", true, "--user-column no"},
		{"copy", "@daily nobody-here /opt/x", false, "--user-column yes"},
		{"/etc/cron.d/x", "@daily deploy x", true, ""},
	} {
		var found conversion
		got := found.hasUserColumn(c.file, c.text)
		notes := strings.Join(found.notes, "\n")
		if got != c.want || !strings.Contains(notes, c.note) || (c.note == "" && notes != "") {
			t.Errorf("%s, %q: %t with the note %q; want %t, %q", c.file, c.text, got, notes, c.want, c.note)
		}
	}
}

// cron keeps one crontab for each user.
func TestOwnerOf(t *testing.T) {
	for file, want := range map[string]string{
		"/var/spool/cron/crontabs/alice": "alice",
		"/var/spool/cron/bob":            "bob",
		"/var/cron/tabs/carol":           "carol",
		"/var/spool/cron/crontabs/root":  "root",
	} {
		if got := ownerOf(file); got != want {
			t.Errorf("%s: %q, want %q", file, got, want)
		}
	}
}

func TestJoinFirst(t *testing.T) {
	if got := joinFirst(slices.Repeat([]string{"a"}, 12)); got != "a, a, a, a, a, a, a, a, a, a and 2 more" {
		t.Error(got)
	}
}
