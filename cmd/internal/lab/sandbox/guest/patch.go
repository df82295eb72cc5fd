package guest

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/source"
)

// patch is a change to a module that the guest needs.
type patch struct {
	module string // its path

	// edit changes a copy of the module. It fails if the version in go.mod differs too much from
	// the one that the change was made for.
	edit func(dir string) error
}

// patches lists the modules to patch, by name.
var patches = []patch{
	{"github.com/coreos/etcd", patchEtcd},
	{"github.com/hashicorp/go-sockaddr", patchSockaddr},
	{"go.etcd.io/bbolt", patchBbolt},
}

// copiesDir is the directory of the patched copies, below the module's root. It is the same on every machine, because
// paths become part of the guest.
const copiesDir = "out/guest"

// modfile creates patched copies of modules, and a go.mod that uses them for the module at root. It
// returns the absolute path of that go.mod.
func modfile(ctx context.Context, root string) (path string, err error) {
	dir := filepath.Join(root, filepath.FromSlash(copiesDir))
	if err := os.RemoveAll(dir); err != nil {
		return "", err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	for _, name := range []string{"go.mod", "go.sum"} {
		text, err := os.ReadFile(filepath.Join(root, name))
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, name), text, 0o644)
		}
		if err != nil {
			return "", err
		}
	}
	path = filepath.Join(dir, "go.mod")
	for _, p := range patches {
		if err := p.apply(ctx, root, path); err != nil {
			return "", fmt.Errorf("patch module %s: %w", p.module, err)
		}
	}
	return path, nil
}

// apply creates the patched copy of one module, and adds it to the go.mod at modfile.
func (p patch) apply(ctx context.Context, root, modfile string) error {
	if _, err := source.Go(ctx, root, nil, "mod", "download", p.module); err != nil {
		return err
	}
	from, err := source.Go(ctx, root, nil, "list", "-m", "-f", "{{.Dir}}", p.module)
	if err != nil {
		return err
	}
	copied := copiesDir + "/" + strings.NewReplacer("/", "_", ".", "_").Replace(p.module)
	to := filepath.Join(root, filepath.FromSlash(copied))
	if err := copyModule(to, from); err != nil {
		return err
	}
	if err := p.edit(to); err != nil {
		return err
	}
	_, err = source.Go(ctx, root, nil, "mod", "edit", "-replace", p.module+"=./"+copied, modfile)
	return err
}

// copyModule copies a module from Go's read-only module cache, without tests and their data. It
// adds a go.mod if there is none.
func copyModule(to, from string) error {
	err := filepath.WalkDir(from, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		below, err := filepath.Rel(from, path)
		if err != nil {
			return err
		}
		target := filepath.Join(to, below)
		switch {
		case entry.IsDir() && (entry.Name() == "testdata" || entry.Name() == ".github"):
			return fs.SkipDir
		case entry.IsDir():
			return os.MkdirAll(target, 0o755)
		case !entry.Type().IsRegular() || strings.HasSuffix(path, "_test.go"):
			return nil
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		return os.WriteFile(target, text, 0o644)
	})
	if err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(to, "go.mod")); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return os.WriteFile(filepath.Join(to, "go.mod"), []byte("module replaced\n"), 0o644)
}

// additions are the files that patches add to modules, each with ".txt" after its name.
//
//go:embed patches
var additions embed.FS

// addFile copies one of [additions] to a directory.
func addFile(folder, name string) error {
	text, err := additions.ReadFile("patches/" + name + ".txt")
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(folder, name), text, 0o644)
}

// replaceOnce replaces a text in a file. It fails unless the text occurs exactly once.
func replaceOnce(file, old, new string) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	if n := strings.Count(string(text), old); n != 1 {
		return fmt.Errorf("%s has %q %d times, want it once", file, old, n)
	}
	return os.WriteFile(file, []byte(strings.Replace(string(text), old, new, 1)), 0o644)
}

// addTag adds "|| wasip1" to the build constraint of a file.
func addTag(file string) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	var lines []string
	tagged := false
	for line := range strings.Lines(string(text)) {
		line = strings.TrimRight(line, "\r\n")
		if strings.HasPrefix(line, "// +build") {
			continue // go vet wants both forms to agree
		}
		if condition, is := strings.CutPrefix(line, "//go:build "); is && !tagged {
			line, tagged = "//go:build ("+condition+") || wasip1", true
		}
		lines = append(lines, line)
	}
	if !tagged {
		return fmt.Errorf("%s has no build constraint to add wasip1 to", file)
	}
	return os.WriteFile(file, []byte(strings.Join(lines, "\n")+"\n"), 0o644)
}

// patchBbolt adds the files that bbolt needs for each platform. There is no mmap here, so writes go
// to the file and to a copy in memory. The order of writes and syncs, on which safety in a crash
// depends, is unchanged.
//
// The guest can set how bbolt syncs, with the variable SyncFile.
//
// Elsewhere, a damaged file that refers to a page outside of it causes a memory fault, which ends
// in an error. Here bbolt would read other memory of the guest, so the patch adds a check.
func patchBbolt(dir string) error {
	const anchor = "\tpos := id * common.Pgid(db.pageSize)\n"
	return errors.Join(
		replaceOnce(filepath.Join(dir, "bolt_unix.go"), "//go:build !windows", "//go:build !wasip1 && !windows"),
		replaceOnce(filepath.Join(dir, "boltsync_unix.go"), "//go:build !windows", "//go:build !wasip1 && !windows"),
		replaceOnce(filepath.Join(dir, "mlock_unix.go"), "//go:build !windows", "//go:build !wasip1 && !windows"),
		replaceOnce(filepath.Join(dir, "db.go"), "db.file.Sync()", "SyncFile(db.file)"),
		replaceOnce(filepath.Join(dir, "db.go"), anchor, anchor+
			"\tif pos >= common.Pgid(db.datasz) {\n\t\tpanic(fmt.Sprintf(\"page %d is outside of the file\", id))\n\t}\n"),
		addFile(dir, "bolt_wasip1.go"),
		addFile(filepath.Join(dir, "internal", "common"), "bolt_wasm.go"),
	)
}

// patchEtcd reduces this large module to what raft-wal needs, the preallocation of files, and adds
// a version of that for WASI. The rest would not compile.
func patchEtcd(dir string) error {
	const name = "preallocate.go"
	folder := filepath.Join(dir, "pkg", "fileutil")
	text, err := os.ReadFile(filepath.Join(folder, name))
	if err != nil {
		return err
	}
	return errors.Join(
		os.RemoveAll(dir),
		os.MkdirAll(folder, 0o755),
		os.WriteFile(filepath.Join(dir, "go.mod"), []byte("module github.com/coreos/etcd\n"), 0o644),
		os.WriteFile(filepath.Join(folder, name), text, 0o644),
		addFile(folder, "preallocate_wasip1.go"),
	)
}

// patchSockaddr adds wasip1 to the platforms without a routing table. Otherwise go-sockaddr, which
// memberlist uses, would not compile.
func patchSockaddr(dir string) error { return addTag(filepath.Join(dir, "route_info_default.go")) }
