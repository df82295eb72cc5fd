package importcmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition/crontab"
)

func TestWatchNeedsAProgramThatEachUserCanRun(t *testing.T) {
	dir, err := os.MkdirTemp("/tmp", "orrery") // the folders of a test are private
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	program := filepath.Join(dir, "orrery")
	if err := os.WriteFile(program, nil, 0o700); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		folder, program os.FileMode
		file, user      string
		refused         bool
	}{
		{0o700, 0o755, "cron.d/x", "root", false},
		{0o700, 0o755, "cron.d/x", "nobody", true},
		{0o755, 0o744, "cron.d/x", "nobody", true},
		{0o711, 0o755, "cron.d/x", "nobody", false},
		{0o700, 0o755, "-", "", false},
		{0o750, 0o755, "crontabs/not-known-here", "", true},
		{0o755, 0o755, "crontabs/not-known-here", "", false},
	} {
		_, _ = os.Chmod(dir, tt.folder), os.Chmod(program, tt.program)
		err := checkUsers([]crontabFile{{path: tt.file, entries: []crontab.Entry{{Line: 3, User: tt.user}}}}, program)
		if (err != nil) != tt.refused || (err != nil && !strings.HasPrefix(err.Error(), tt.file+":3: user ")) {
			t.Errorf("%+v: %v", tt, err)
		}
	}
}
