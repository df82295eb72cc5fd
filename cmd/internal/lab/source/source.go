// Package source finds this module's sources and runs the go command, for programs that build other programs.
package source

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strings"
)

// Module is the path of this module.
const Module = "github.com/orrery-scheduler/orrery"

// Tree is the location of the sources.
type Tree struct {
	Root    string // the absolute directory of go.mod
	Release string // the version, if they are in Go's read-only module cache; "" for a checkout
}

// Find returns the checkout that contains the working directory. Otherwise it returns the sources of the
// release that this program was installed from, and downloads them if necessary. It fails if the program was
// built from a checkout elsewhere.
func Find(ctx context.Context) (Tree, error) {
	mod, err := Go(ctx, "", nil, "env", "GOMOD")
	if err != nil {
		return Tree{}, err
	}
	if text, err := os.ReadFile(mod); err == nil {
		if line, _, _ := strings.Cut(string(text), "\n"); strings.TrimSpace(line) == "module "+Module {
			return Tree{Root: filepath.Dir(mod)}, nil
		}
	}
	info, ok := debug.ReadBuildInfo()
	if !ok || info.Main.Path != Module || info.Main.Sum == "" {
		return Tree{}, fmt.Errorf("the source code of Orrery is needed, but was not found: "+
			"run this command in a git checkout of %s", Module)
	}
	return fetch(ctx, info.Main.Version)
}

func fetch(ctx context.Context, version string) (Tree, error) {
	text, err := Go(ctx, "", nil, "mod", "download", "-json", Module+"@"+version)
	if err != nil {
		return Tree{}, err
	}
	var module struct{ Dir string }
	if err := json.Unmarshal([]byte(text), &module); err != nil {
		return Tree{}, fmt.Errorf("go mod download: %w", err)
	}
	return Tree{Root: module.Dir, Release: version}, nil
}

// Go runs the go command in dir with extra environment variables, and returns its output. Errors include
// the output too.
func Go(ctx context.Context, dir string, env []string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), env...)
	var out, stderr bytes.Buffer
	cmd.Stdout = &out
	cmd.Stderr = &stderr
	switch err := cmd.Run(); {
	case errors.Is(err, exec.ErrNotFound):
		return "", fmt.Errorf("building from source needs Go: %w", err)
	case err != nil:
		return "", fmt.Errorf("go %s: %w\n%s", args[0], err, strings.TrimSpace(stderr.String()+out.String()))
	}
	return strings.TrimSpace(out.String()), nil
}
