//go:build unix

package platform

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
)

// Users are found even if they are not in /etc/passwd, which is all that os/user reads without cgo.
func TestDirectoryServiceUsers(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"getent": `case "$1 $2" in
"passwd alice@corp" | "passwd 710001") echo 'alice@corp:*:710001:710000:Alice:/home/corp/alice:/bin/bash' ;;
"group backup@corp") echo 'backup@corp:*:710007:alice@corp' ;;
*) exit 2 ;;
esac`,
		"id": `[ "$*" = "-G alice@corp" ] && echo 710000 710007`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+text+"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	for text, gid := range map[string]uint32{
		"alice@corp":             710000,
		"710001":                 710000,
		"alice@corp:backup@corp": 710007,
		"alice@corp:12":          12,
	} {
		u, err := findUser("run_as", text)
		if err != nil {
			t.Fatal(err)
		}
		c := u.Credential
		if u.Name != "alice@corp" || u.Home != "/home/corp/alice" || c.Uid != 710001 ||
			c.Gid != gid || !slices.Equal(c.Groups, []uint32{710000, 710007}) {
			t.Errorf("%s: %+v, %+v", text, u, c)
		}
	}
	for text, want := range map[string]string{
		"bob@corp":              "unknown user",
		"--help":                "unknown user",
		"alice@corp:wheel@corp": "unknown group",
	} {
		if _, err := findUser("run_as", text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
}

// A directory whose path is too long for a socket gets a short alias.
func TestShortSocketPath(t *testing.T) {
	dir := filepath.Join(t.TempDir(), strings.Repeat("long/", 30))
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	name, done, err := linkTo(dir)
	if err != nil {
		t.Fatal(err)
	}
	one, err := os.Stat(dir)
	other, err2 := os.Stat(name)
	if err != nil || err2 != nil || !os.SameFile(one, other) || len(name) > maxSocketPath {
		t.Errorf("%s is %s: %v %v", name, dir, err, err2)
	}
	done()
	if _, err := os.Lstat(filepath.Dir(name)); !os.IsNotExist(err) {
		t.Errorf("%s stays: %v", name, err)
	}
}
