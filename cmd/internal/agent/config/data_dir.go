package config

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
)

const (
	// SystemDataDir is the default data directory of root, and that of the packages.
	SystemDataDir = "/var/lib/orrery"

	// relativeDataDir is the default beside Dkron's configuration, whose own is relative too. It was the default of the
	// releases up to 1.3.0.
	relativeDataDir = "orrery.data"
)

// chooseDataDir sets a default that does not depend on the working directory. Otherwise a start from another folder would
// bootstrap an empty cluster, which would report that all is well.
func (l *loader) chooseDataDir(cfg *Config) {
	if l.dkron {
		cfg.DataDir = relativeDataDir
		return
	}
	cfg.DataDir = SystemDataDir
	if home := l.source.lookup("HOME"); home != "" && os.Geteuid() != 0 {
		cfg.DataDir = filepath.Join(cmp.Or(l.source.lookup("XDG_STATE_HOME"), filepath.Join(home, ".local", "state")), "orrery")
	}
	if hasFiles(relativeDataDir) && !hasFiles(cfg.DataDir) {
		here, _ := filepath.Abs(relativeDataDir) // it has just been read
		l.problem("data-dir", "", fmt.Sprintf("the default is now %s, which is empty, but %s has data: "+
			"set data-dir to that, or move it", cfg.DataDir, here))
	}
}

func hasFiles(dir string) bool {
	entries, _ := os.ReadDir(dir)
	return len(entries) > 0
}
