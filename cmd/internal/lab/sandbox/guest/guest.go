// Package guest builds the program for the sandbox: this module's agent for WebAssembly
// (GOOS=wasip1). The result is cached by the content of all its sources, so only the first
// use after a change has to wait.
//
// Some dependencies do not compile for wasip1. The build uses patched copies of them; see
// [patches].
package guest

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"go/build"
	"hash"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/source"
)

const (
	// program is the package of the guest.
	program = module + "/cmd/orrery"

	// maxCached is how many guests the cache keeps, enough to switch between a few branches.
	maxCached = 5
)

// flags for the build. They keep anything specific to this machine out of the guest.
var flags = []string{"-trimpath", "-buildvcs=false", "-ldflags=-s -w -buildid="}

// environment for the build. It overrides the user's settings, which could change the guest.
var environment = []string{
	"GOOS=wasip1", "GOARCH=wasm", "GOWASM=", "GOFLAGS=", "GOWORK=off", "CGO_ENABLED=0", "GOEXPERIMENT=",
}

// Build returns the path of the guest, built from the sources that [source.Find] returns. Unless it is cached, the
// build takes a minute or more and is announced to progress, which may be nil. Several processes may call Build at
// the same time; one builds, and the others wait. Errors include the compiler's output.
func Build(ctx context.Context, progress func(string)) (path string, err error) {
	path, err = buildCached(ctx, progress)
	if err != nil {
		return "", fmt.Errorf("build the guest: %w", err)
	}
	return path, nil
}

// Modfile creates a go.mod for building packages of the module for wasip1, to be used with
// the go command's -modfile flag, and returns its path. It only works in a checkout. The next
// build of a guest overwrites it.
func Modfile(ctx context.Context) (path string, err error) {
	b, err := prepare(ctx)
	if err != nil {
		return "", err
	}
	if b.Release != "" {
		return "", fmt.Errorf("make a go.mod for wasip1: run this in a checkout of %s", source.Module)
	}
	unlock, err := source.Lock(b.lockFile())
	if err != nil {
		return "", err
	}
	defer unlock()
	return modfile(ctx, b.Root)
}

// builder holds what a build depends on.
type builder struct {
	source.Tree
	version string // of Go
	cache   string
}

func prepare(ctx context.Context) (b builder, err error) {
	b.Tree, err = source.Find(ctx)
	if err != nil {
		return b, err
	}
	b.version, err = source.Go(ctx, b.Root, nil, "env", "GOVERSION")
	if err != nil {
		return b, err
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return b, err
	}
	b.cache = filepath.Join(cache, "orrery-sandbox")
	return b, os.MkdirAll(b.cache, 0o755)
}

func (b builder) lockFile() string { return filepath.Join(b.cache, "lock") }

func buildCached(ctx context.Context, progress func(string)) (string, error) {
	b, err := prepare(ctx)
	if err != nil {
		return "", err
	}
	name, err := sum(b.Root, b.version)
	if err != nil {
		return "", err
	}
	path := filepath.Join(b.cache, "guest-"+name+".wasm")
	if touch(path) {
		return path, nil
	}
	unlock, err := source.Lock(b.lockFile())
	if err != nil {
		return "", err
	}
	defer unlock()
	if touch(path) { // another process has just built it
		return path, nil
	}
	if progress != nil {
		progress("building the agent for WebAssembly: a minute or two, once after each change of its sources")
	}
	if err := b.compile(ctx, path); err != nil {
		return "", err
	}
	return path, b.prune(path)
}

// touch marks a cached guest as recently used, and reports whether it exists.
func touch(path string) bool {
	now := time.Now()
	return os.Chtimes(path, now, now) == nil
}

// compile builds the guest. The file at path is never incomplete.
func (b builder) compile(ctx context.Context, path string) error {
	root, done, err := b.writableRoot()
	if err != nil {
		return err
	}
	defer done()
	mod, err := modfile(ctx, root)
	if err != nil {
		return err
	}
	partial := path + ".half"
	defer os.Remove(partial)
	args := slices.Concat([]string{"build", "-modfile", mod, "-o", partial}, flags, []string{program})
	if _, err := source.Go(ctx, root, environment, args...); err != nil {
		return err
	}
	return os.Rename(partial, path)
}

// writableRoot returns a writable root of the sources: the checkout, or a copy of the release in Go's cache. done
// removes the copy.
func (b builder) writableRoot() (root string, done func(), err error) {
	if b.Release == "" {
		return b.Root, func() {}, nil
	}
	root = filepath.Join(b.cache, "source")
	done = func() { _ = os.RemoveAll(root) } // leftovers do no harm
	done()
	return root, done, copyModule(root, b.Root)
}

// prune removes the least recently used guests, except the one at path.
func (b builder) prune(path string) error {
	entries, err := os.ReadDir(b.cache)
	if err != nil {
		return err
	}
	var guests []fs.FileInfo
	for _, e := range entries {
		info, err := e.Info()
		if err == nil && strings.HasPrefix(e.Name(), "guest-") && e.Name() != filepath.Base(path) {
			guests = append(guests, info)
		}
	}
	slices.SortFunc(guests, func(a, b fs.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })
	for i := maxCached - 1; i < len(guests); i++ {
		if err := os.Remove(filepath.Join(b.cache, guests[i].Name())); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// module is the module that contains the guest.
const module = source.Module

// sum returns a hash of everything that determines the guest: the version of Go, the flags, the
// dependencies in go.sum, the agent's sources for wasip1 with embedded files, and this package.
func sum(root, goVersion string) (string, error) {
	h := sha256.New()
	fmt.Fprintf(h, "%s\n%q\n", goVersion, flags)
	files, err := sources(root)
	if err != nil {
		return "", err
	}
	for _, file := range slices.Sorted(maps.Keys(files)) {
		if err := add(h, root, file); err != nil {
			return "", err
		}
	}
	return hex.EncodeToString(h.Sum(nil)[:16]), nil
}

// add adds a file with its name to the hash.
func add(h hash.Hash, root, file string) error {
	text, err := os.ReadFile(filepath.Join(root, file))
	if err != nil {
		return err
	}
	fmt.Fprintf(h, "%s %d\n", filepath.ToSlash(file), len(text))
	h.Write(text)
	return nil
}

// sources returns the files of the module that determine the guest, relative to root.
func sources(root string) (files map[string]bool, err error) {
	files = map[string]bool{"go.mod": true, "go.sum": true}
	how := filepath.Join("cmd", "internal", "lab", "sandbox", "guest")
	if err := addTree(files, root, how); err != nil {
		return nil, err
	}
	platform := build.Default
	platform.GOOS = "wasip1"
	platform.GOARCH = "wasm"
	platform.CgoEnabled = false
	platform.BuildTags = nil
	seen := map[string]bool{program: true}
	for queue := []string{program}; len(queue) > 0; {
		dir := strings.TrimPrefix(strings.TrimPrefix(queue[0], module), "/")
		queue = queue[1:]
		p, err := platform.ImportDir(filepath.Join(root, filepath.FromSlash(dir)), 0)
		if err != nil {
			return nil, fmt.Errorf("read the sources of the guest: %w", err)
		}
		for _, name := range p.GoFiles {
			files[filepath.Join(dir, name)] = true
		}
		for _, pattern := range p.EmbedPatterns {
			if err := addEmbedded(files, root, dir, pattern); err != nil {
				return nil, err
			}
		}
		for _, path := range p.Imports {
			if ours := path == module || strings.HasPrefix(path, module+"/"); ours && !seen[path] {
				seen[path] = true
				queue = append(queue, path)
			}
		}
	}
	return files, nil
}

// addEmbedded adds the files that a go:embed pattern matches, and possibly more.
func addEmbedded(files map[string]bool, root, dir, pattern string) error {
	found, err := filepath.Glob(filepath.Join(root, dir, filepath.FromSlash(strings.TrimPrefix(pattern, "all:"))))
	if err != nil {
		return err
	}
	for _, path := range found {
		below, err := filepath.Rel(root, path)
		if err == nil {
			err = addTree(files, root, below)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// addTree adds a file, or all files of a directory.
func addTree(files map[string]bool, root, tree string) error {
	return filepath.WalkDir(filepath.Join(root, tree), func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() || strings.HasSuffix(path, "_test.go") {
			return err
		}
		below, err := filepath.Rel(root, path)
		files[below] = true
		return err
	})
}
