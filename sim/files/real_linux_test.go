package files

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"pgregory.net/rapid"
)

// TestADiskIsLikeThatOfLinux runs the same random operations on the model and on a real directory, and compares
// everything that a program can see.
func TestADiskIsLikeThatOfLinux(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		root, err := os.MkdirTemp(t.TempDir(), "root")
		if err != nil {
			t.Fatal(err)
		}
		p := &pair{t: rt, model: newMachine(1, steady()).Disk, root: root}
		defer p.closeAll()
		rt.Repeat(map[string]func(*rapid.T){
			"open": p.open, "close": p.close, "read": p.read, "write": p.write, "truncate": p.truncate,
			"mkdir": func(*rapid.T) {
				path := p.path()
				p.same("mkdir "+path, p.model.Mkdir(path), syscall.Mkdir(p.real(path), 0o700))
			},
			"remove": func(*rapid.T) {
				path := p.path()
				p.same("remove "+path, p.model.Remove(path), syscall.Unlink(p.real(path)))
			},
			"remove dir": func(*rapid.T) {
				path := p.name()
				p.same("remove dir "+path, p.model.RemoveDir(path), syscall.Rmdir(p.real(path)))
			},
			"rename": func(*rapid.T) {
				from, to := p.name(), p.name()
				p.same("rename "+from+" "+to, p.model.Rename(from, to), syscall.Rename(p.real(from), p.real(to)))
			},
			"": func(*rapid.T) { p.compare("") },
		})
	})
}

// pair is a model disk and a real directory.
type pair struct {
	t     *rapid.T
	model *Disk
	root  string
	files []both
}

// both is an open file.
type both struct {
	model *File
	fd    int
}

func (p *pair) real(path string) string { return p.root + "/" + path }

// name draws a path to a file or directory, and path one that may take a detour.
func (p *pair) name() string {
	names := rapid.SliceOfN(rapid.SampledFrom([]string{"a", "b", "c"}), 1, 3).Draw(p.t, "names")
	return strings.Join(names, "/")
}

func (p *pair) path() string {
	return rapid.SampledFrom([]string{"", "", "", "./", "a/../", "b//"}).Draw(p.t, "detour") + p.name()
}

// same fails unless both errors are equivalent.
func (p *pair) same(what string, model, real error) {
	p.t.Helper()
	if fmt.Sprint(model) != fmt.Sprint(real) {
		p.t.Fatalf("%s: the model says %v, Linux says %v", what, model, real)
	}
}

func (p *pair) open(*rapid.T) {
	path := p.path()
	flags := Flags(0)
	real := 0
	switch rapid.IntRange(0, 3).Draw(p.t, "for") {
	case 0:
		flags, real = Read, syscall.O_RDONLY
	case 1:
		flags, real = Read|OnlyDir, syscall.O_RDONLY|syscall.O_DIRECTORY
	case 2:
		flags, real = Write, syscall.O_WRONLY
	case 3:
		flags, real = Read|Write, syscall.O_RDWR
	}
	if flags&Write != 0 {
		for _, f := range []struct {
			flag Flags
			as   int
		}{
			{Create, syscall.O_CREAT},
			{Create | Exclusive, syscall.O_CREAT | syscall.O_EXCL},
			{Truncate, syscall.O_TRUNC},
			{AtEnd, syscall.O_APPEND},
		} {
			if rapid.Bool().Draw(p.t, "flag") {
				flags, real = flags|f.flag, real|f.as
			}
		}
	}
	model, err := p.model.Open(path, flags)
	fd, realErr := syscall.Open(p.real(path), real|syscall.O_CLOEXEC, 0o600)
	if realErr == nil {
		p.files = append(p.files, both{model, fd})
	}
	p.same(fmt.Sprintf("open %s with %b", path, flags), err, realErr)
}

// file draws an open file.
func (p *pair) file(t *rapid.T) (both, int) {
	if len(p.files) == 0 {
		t.Skip("none is open")
	}
	i := rapid.IntRange(0, len(p.files)-1).Draw(t, "file")
	return p.files[i], i
}

func (p *pair) close(t *rapid.T) {
	f, i := p.file(t)
	p.files = slices.Delete(p.files, i, i+1)
	p.same("close", f.model.Close(), syscall.Close(f.fd))
}

func (p *pair) closeAll() {
	for _, f := range p.files {
		_ = syscall.Close(f.fd)
	}
}

func (p *pair) offset() int64 { return rapid.Int64Range(-1, 3*blockSize).Draw(p.t, "offset") }

func (p *pair) read(t *rapid.T) {
	f, _ := p.file(t)
	size, offset := rapid.IntRange(1, 2*blockSize).Draw(p.t, "size"), p.offset()
	model, real := make([]byte, size), make([]byte, size)
	n, err := f.model.ReadAt(model, offset)
	if errors.Is(err, io.EOF) {
		err = nil // Linux reports it through n
	}
	m, realErr := syscall.Pread(f.fd, real, offset)
	what := fmt.Sprintf("read %d bytes at %d", size, offset)
	p.same(what, err, realErr)
	if m = max(m, 0); n != m || string(model) != string(real) {
		p.t.Fatalf("%s: the model reads %d, Linux %d, or others", what, n, m)
	}
}

func (p *pair) write(t *rapid.T) {
	f, _ := p.file(t)
	b, offset := rapid.SliceOfN(rapid.Byte(), 1, 100).Draw(p.t, "bytes"), p.offset()
	n, err := f.model.WriteAt(b, offset)
	m, realErr := syscall.Pwrite(f.fd, b, offset)
	what := fmt.Sprintf("write %d bytes at %d", len(b), offset)
	p.same(what, err, realErr)
	if n != max(m, 0) {
		p.t.Fatalf("%s: the model writes %d, Linux %d", what, n, m)
	}
}

func (p *pair) truncate(t *rapid.T) {
	f, _ := p.file(t)
	if f.model.Flags()&Write == 0 {
		p.t.Skip("for reading only")
	}
	for range 2 { // the second close must not release anything
		size := p.offset()
		p.same(fmt.Sprintf("truncate to %d", size), f.model.Truncate(size), syscall.Ftruncate(f.fd, size))
	}
}

// compare checks that a directory tree is the same in both.
func (p *pair) compare(dir string) {
	model, err := p.model.List("/" + dir)
	real, realErr := os.ReadDir(p.real(dir))
	if err != nil || realErr != nil || len(model) != len(real) {
		p.t.Fatalf("%q has %v (%v) in the model, %v (%v) on Linux", dir, model, err, real, realErr)
	}
	for i, e := range model {
		path := dir + "/" + e.Name
		info, err := real[i].Info()
		if err != nil || e.Name != real[i].Name() || (e.Kind == Directory) != info.IsDir() {
			p.t.Fatalf("%s is %v in the model, %v (%v) on Linux", path, e, info, err)
		}
		if info.IsDir() {
			p.compare(path)
			continue
		}
		f, err := p.model.Open(path, Read)
		if err != nil {
			p.t.Fatalf("%s cannot be read in the model: %v", path, err)
		}
		size, _ := f.Size()
		inModel := make([]byte, size)
		_, _ = f.ReadAt(inModel, 0)
		_ = f.Close()
		if onLinux, err := os.ReadFile(p.real(path)); err != nil || !bytes.Equal(inModel, onLinux) {
			p.t.Fatalf("%s has %d bytes in the model, %d on Linux (%v), or others", path, size, len(onLinux), err)
		}
	}
}
