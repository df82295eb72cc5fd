// Package zones uses the host's time zone data if they are newer than the embedded ones, since governments
// change the rules at short notice.
package zones

import (
	"archive/zip"
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"

	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// Host is the usual directory of time zone data.
const Host = "/usr/share/zoneinfo"

// Files in which distributions record the release: the first line of one, all of the other.
const (
	sources = "tzdata.zi" // # version 2026f
	version = "+VERSION"
)

// UseNewer uses the data in dir if its release is newer than the current one, and reports whether it did. It ignores
// a directory that is missing or does not name its release. It must be called once, before anything else: see
// [schedule.UseZones].
func UseNewer(dir string) (taken bool, err error) {
	if release := Release(dir); release <= schedule.ZoneRelease() {
		return false, nil
	}
	archive, err := pack(dir, zip.Store) // compressing would take longer than most commands
	if err == nil {
		err = schedule.UseZones(string(archive))
	}
	if err != nil {
		return false, fmt.Errorf("the newer time zone data in %s cannot be used: %w", dir, err)
	}
	return true, nil
}

// Release returns the release of the data in dir, such as 2026f, or "" if unknown.
func Release(dir string) string {
	text, err := os.ReadFile(filepath.Join(dir, version))
	if err != nil {
		all, _ := os.ReadFile(filepath.Join(dir, sources))
		line, _, _ := bytes.Cut(all, []byte("\n"))
		text = bytes.TrimPrefix(line, []byte("# version "))
	}
	release := string(bytes.TrimSpace(text))
	if !isRelease.MatchString(release) {
		return ""
	}
	return release
}

// isRelease matches the names of releases. Development builds may be named unknown, which would compare
// greater than any release.
var isRelease = regexp.MustCompile(`^[0-9]{4}[a-z]`)

// Pack creates the archive for [schedule.UseZones] from a directory of compiled zones. It is deterministic.
func Pack(dir string) ([]byte, error) { return pack(dir, zip.Deflate) }

func pack(dir string, method uint16) ([]byte, error) {
	var packed bytes.Buffer
	archive := zip.NewWriter(&packed)
	add := func(name string, data []byte) error {
		w, err := archive.CreateHeader(&zip.FileHeader{Name: name, Method: method})
		if err == nil {
			_, err = w.Write(data)
		}
		return err
	}
	if err := add(version, []byte(Release(dir)+"\n")); err != nil {
		return nil, err
	}
	err := fs.WalkDir(os.DirFS(dir), ".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case skipped[path] && entry.IsDir():
			return fs.SkipDir
		case skipped[path], entry.IsDir():
			return nil
		}
		data, err := os.ReadFile(filepath.Join(dir, path))
		if err != nil || !bytes.HasPrefix(data, []byte("TZif")) {
			return err
		}
		return add(path, data)
	})
	if err == nil {
		err = archive.Close()
	}
	return packed.Bytes(), err
}

// skipped lists files that are not part of the database: copies with or without leap seconds, and files created
// by the host.
var skipped = map[string]bool{"posix": true, "right": true, "posixrules": true, "localtime": true}
