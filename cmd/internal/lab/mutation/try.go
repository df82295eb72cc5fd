package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
)

// pkg describes a package, as printed by `go list`.
type pkg struct {
	ImportPath, Dir, Export string
	DepOnly                 bool
	GoFiles                 []string
	TestGoFiles             []string
	XTestGoFiles            []string
}

// list returns the packages that match the patterns, and the files with compiled export data of
// these packages and everything they import.
func list(ctx context.Context, patterns []string) (named []pkg, exports map[string]string, err error) {
	out, err := command(ctx, "go", append([]string{"list", "-export", "-deps", "-json=ImportPath,Dir,Export,DepOnly,GoFiles,TestGoFiles,XTestGoFiles"}, patterns...)...)
	if err != nil {
		return nil, nil, err
	}
	exports = map[string]string{}
	for packages := json.NewDecoder(bytes.NewReader(out)); ; {
		var p pkg
		if err := packages.Decode(&p); errors.Is(err, io.EOF) {
			return named, exports, nil
		} else if err != nil {
			return nil, nil, err
		}
		exports[p.ImportPath] = p.Export
		if !p.DepOnly {
			named = append(named, p)
		}
	}
}

// findAll returns the mutants of packages.
func findAll(root string, packages []pkg, exports map[string]string) ([]*mutant, error) {
	fset := token.NewFileSet()
	imports := importer.ForCompiler(fset, "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })
	var all []*mutant
	for _, p := range packages {
		var files []*ast.File
		for _, name := range p.GoFiles {
			file, err := parser.ParseFile(fset, filepath.Join(p.Dir, name), nil, parser.ParseComments|parser.SkipObjectResolution)
			if err != nil {
				return nil, err
			}
			files = append(files, file)
		}
		info := &types.Info{Types: map[ast.Expr]types.TypeAndValue{}, Uses: map[*ast.Ident]types.Object{}}
		if _, err := (&types.Config{Importer: imports}).Check(p.ImportPath, fset, files, info); err != nil {
			return nil, err
		}
		for i, file := range files {
			if ast.IsGenerated(file) {
				continue
			}
			path := filepath.Join(p.Dir, p.GoFiles[i])
			text, err := os.ReadFile(path)
			if err != nil {
				return nil, err
			}
			name, err := filepath.Rel(root, path)
			if err != nil {
				return nil, err
			}
			all = append(all, find(fset, info, file, filepath.ToSlash(name), text)...)
		}
	}
	return all, nil
}

// mutantRuntime is added to each package with mutants. It activates the one whose number is in the environment, also
// in processes started by a test.
const mutantRuntime = `package %s

import (
	"os"
	"strconv"
	"sync/atomic"
)

var (
	mutantAwake, _ = strconv.Atoi(os.Getenv("MUTANT"))
	mutantLog      = os.Getenv("MUTANTS_REACHED")
	mutantsReached [%d]atomic.Bool
)

func mutantOn(n int) bool {
	if mutantLog != "" && !mutantsReached[n].Swap(true) {
		if f, err := os.OpenFile(mutantLog, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o666); err == nil {
			f.WriteString(strconv.Itoa(n) + "\n")
			f.Close()
		}
	}
	return n == mutantAwake
}

func mutantSkips(n int, call func() error) error {
	if mutantOn(n) {
		return nil
	}
	return call()
}

func mutantZero[T any](n int, value T) T {
	if mutantOn(n) {
		return *new(T)
	}
	return value
}
`

// overlay writes the mutated files to tmp. It returns the path of the overlay file that makes the go command use them.
func overlay(tmp, root string, mutants []*mutant) (string, error) {
	files := map[string][]*mutant{}
	for _, m := range mutants {
		files[m.file] = append(files[m.file], m)
	}
	replace := map[string]string{}
	write := func(path string, text []byte) error {
		copied := filepath.Join(tmp, fmt.Sprintf("%d.go", len(replace)))
		replace[path] = copied
		return os.WriteFile(copied, text, 0o666)
	}
	for name, planted := range files {
		path := filepath.Join(root, filepath.FromSlash(name))
		text, err := os.ReadFile(path)
		if err != nil {
			return "", err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, text, parser.PackageClauseOnly)
		if err != nil {
			return "", err
		}
		if err := write(path, plant(text, planted)); err != nil {
			return "", err
		}
		runtimeFile := filepath.Join(filepath.Dir(path), "mutants_asleep.go")
		if replace[runtimeFile] == "" {
			if err := write(runtimeFile, fmt.Appendf(nil, mutantRuntime, file.Name.Name, len(mutants)+1)); err != nil {
				return "", err
			}
		}
	}
	text, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	path := filepath.Join(tmp, "overlay.json")
	return path, os.WriteFile(path, text, 0o666)
}

// command runs a program and returns its output.
func command(ctx context.Context, name string, args ...string) ([]byte, error) {
	var out, stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Stdout, cmd.Stderr = &out, &stderr
	if err := cmd.Run(); err != nil {
		return nil, fmt.Errorf("%s %s: %w\n%s", name, strings.Join(args, " "), err, stderr.Bytes())
	}
	return out.Bytes(), nil
}

// suite is the tests of a package, compiled with all mutants inactive.
type suite struct {
	pkg    pkg
	binary string
	tests  []test
	left   int // tests omitted for lack of time
}

// test is a test function, with its duration and the mutants that it reaches.
type test struct {
	name    string
	took    time.Duration
	reaches map[int]bool
}

// buildSuite compiles the tests of a package.
func buildSuite(ctx context.Context, p pkg, overlay, binary string) (suite, error) {
	if _, err := command(ctx, "go", "test", "-c", "-overlay", overlay, "-o", binary, p.ImportPath); err != nil {
		return suite{}, err
	}
	s := suite{pkg: p, binary: binary}
	out, err := s.run(ctx, "MUTANT=0", "-test.list", "^Test")
	if err != nil {
		return suite{}, fmt.Errorf("%s: %w\n%s", p.ImportPath, err, out)
	}
	for name := range strings.Lines(string(out)) {
		if name = strings.TrimSpace(name); strings.HasPrefix(name, "Test") {
			s.tests = append(s.tests, test{name: name})
		}
	}
	return s, nil
}

// measure runs a test without an active mutant, and records which mutants it reaches. A test that fails is not used.
func (s *suite) measure(ctx context.Context, t *test) error {
	log, err := openToAll(filepath.Join(filepath.Dir(s.binary), filepath.Base(s.binary)+"."+t.name))
	if err != nil {
		return err
	}
	began := time.Now()
	out, err := s.run(ctx, "MUTANTS_REACHED="+log, "-test.run", "^"+t.name+"$", "-test.timeout", "5m")
	if err != nil {
		return fmt.Errorf("%s fails without a mutant and is not used: %w\n%s", t.name, err, out)
	}
	t.took, t.reaches = time.Since(began), map[int]bool{}
	reached, err := os.ReadFile(log)
	if err != nil {
		return err
	}
	for _, word := range strings.Fields(string(reached)) {
		if id, err := strconv.Atoi(word); err == nil {
			t.reaches[id] = true
		}
	}
	return nil
}

// openToAll creates an empty file that all users can write to, because some tests start processes
// of other users.
func openToAll(path string) (string, error) {
	return path, errors.Join(os.Chmod(filepath.Dir(path), 0o755), os.WriteFile(path, nil, 0o666), os.Chmod(path, 0o666))
}

var failed = regexp.MustCompile(`(?m)^\s*--- FAIL: (Test\w+)`)

// kills runs the tests that reach a mutant, with the mutant active. It returns the first that fails, or "", and
// whether any test reaches it. Quick tests run first, together. Each slow one has a separate process, so that a
// hanging test delays no other.
func (s *suite) kills(ctx context.Context, m *mutant) (by string, reached bool) {
	var quick, slow []test
	for _, t := range s.tests {
		switch {
		case !t.reaches[m.id]:
		case t.took < time.Second:
			quick = append(quick, t)
		default:
			slow = append(slow, t)
		}
	}
	slices.SortFunc(slow, func(a, b test) int { return cmp.Compare(a.took, b.took) })
	if len(quick) > 0 {
		by = s.fails(ctx, m, quick)
	}
	for i := 0; i < len(slow) && by == "" && ctx.Err() == nil; i++ {
		by = s.fails(ctx, m, slow[i:i+1])
	}
	return by, len(quick)+len(slow) > 0
}

// fails runs tests with an active mutant and returns the first that fails, or "".
func (s *suite) fails(ctx context.Context, m *mutant, tests []test) string {
	var names []string
	timeout := 10 * time.Second
	for _, t := range tests {
		names = append(names, t.name)
		timeout += 4 * t.took
	}
	out, err := s.run(ctx, "MUTANT="+strconv.Itoa(m.id), "-test.run", "^("+strings.Join(names, "|")+")$", "-test.failfast", "-test.timeout", timeout.String())
	if err == nil {
		return ""
	}
	if found := failed.FindSubmatch(out); found != nil {
		return string(found[1])
	}
	if bytes.Contains(out, []byte("panic: test timed out")) {
		return "a timeout"
	}
	return "a crash"
}

// testOutput collects the output of a test binary, and calls onFailure at the first failure.
type testOutput struct {
	bytes.Buffer
	onFailure func()
}

func (v *testOutput) Write(text []byte) (int, error) {
	v.Buffer.Write(text)
	if failed.Match(v.Bytes()) {
		v.onFailure()
	}
	return len(text), nil
}

var runs atomic.Int64

// run runs the test binary in its package's directory with one more environment variable. Then it kills all remaining
// processes.
func (s *suite) run(ctx context.Context, variable string, args ...string) ([]byte, error) {
	temp, err := os.MkdirTemp("", "m") // short, for the paths of sockets
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(temp)
	if err := os.Chmod(temp, 0o777|os.ModeSticky); err != nil { // like /tmp, for tests that switch to other users
		return nil, err
	}
	mark := fmt.Sprintf("MUTANT_RUN=%d.%d", os.Getpid(), runs.Add(1))
	cmd := exec.CommandContext(ctx, s.binary, args...)
	cmd.Dir = s.pkg.Dir
	cmd.Env = append(os.Environ(), mark, "TMPDIR="+temp, variable)
	cmd.WaitDelay = time.Second
	output := &testOutput{onFailure: func() { _ = cmd.Process.Kill() }}
	cmd.Stdout, cmd.Stderr = output, output
	err = cmd.Run()
	killMarked(mark)
	out := output.Bytes()
	if errors.Is(err, exec.ErrWaitDelay) { // the test passed, but left a process that kept its output open
		err = nil
	}
	return out, err
}

// killMarked kills the processes with mark in their environment, such as jobs that a mutant left running. It does
// nothing without /proc.
func killMarked(mark string) {
	environments, _ := filepath.Glob("/proc/[0-9]*/environ")
	for _, path := range environments {
		text, err := os.ReadFile(path)
		if err != nil || !bytes.Contains(append([]byte{0}, text...), []byte("\x00"+mark+"\x00")) {
			continue
		}
		if pid, err := strconv.Atoi(filepath.Base(filepath.Dir(path))); err == nil {
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
	}
}
