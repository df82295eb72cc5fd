// Package kernel is the operating system of a simulated machine. It runs a Go program built
// for wasip1 as a WebAssembly instance under wazero, and serves WASI preview 1 and the
// imports of module "orrery" from a Host: virtual clocks, disk and sockets, and random
// numbers from a seed.
//
// A guest runs on a coroutine. A step runs from one blocking call to the next (poll_oneoff with nothing ready,
// fd_sync). It takes no virtual time, except a few nanoseconds for each clock reading. The world continues between
// steps. The next step starts when a timer fires, a socket becomes ready or a sync returns. So only one thing runs at
// a time, everything that a guest sees comes from its Host, and runs are repeatable.
//
// Calls that our guests do not need are not implemented. Such a call ends the guest, and
// Host.Exited gets its name and arguments. A guest that loops without blocking is ended
// after maxCalls host calls; one that loops without any host call cannot be ended.
package kernel

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"time"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/experimental"

	"github.com/orrery-scheduler/orrery/netsim/socket"
	"github.com/orrery-scheduler/orrery/sim/files"
)

// Host is the machine of an agent. A process calls it only from the goroutine of its world: within Start, Kill,
// functions passed to After and Run, and calls from its devices, sockets and files.
type Host interface {
	// Monotonic returns the time since the machine was switched on. It never goes back.
	Monotonic() time.Duration
	// Wall returns the machine's wall clock, which may jump.
	Wall() time.Time
	// Random fills b with random bytes that depend on the world's seed.
	Random(b []byte)

	// Files returns the machine's disk, whose root is that of the guest.
	Files() *files.Disk
	// Sockets returns the machine's network stack. The process resets it when it ends.
	Sockets() *socket.Stack
	// Resolve returns the address of a network endpoint, and Endpoint the name for an address. ok is false if
	// it is unknown.
	Resolve(name string) (ip string, ok bool)
	Endpoint(ip string) (name string, ok bool)
	// Device opens a message channel to the host. If it fails, the guest gets ENODEV.
	Device(name string) (Device, error)

	// Chance and Knob implement the guest's calls with these names.
	Chance(what string) bool
	Knob(name string) bool
	// Output receives the guest's standard output and error, line by line without newlines, at most maxLine bytes
	// at a time.
	Output(line string)

	// After runs f on the agent's lane after d by the machine's clock. It waits while the agent is paused, and is
	// canceled when the agent ends.
	After(d time.Duration, f func()) (stop func())
	// Run runs f on the agent's lane: now, after a pause, or never if the agent has ended.
	Run(f func())
	// Exited is called after the guest has ended by itself, with an exit code, or with err for a trap, an
	// unsupported call or an endless loop. It is not called after Kill.
	Exited(code uint32, err error)
}

// Device is the host's end of a message channel.
type Device interface {
	// Receive handles a message from the guest, and may keep it. It is called during a step.
	Receive(msg []byte)
	// Attach is called once, before any Receive, with a function to send messages to the guest. send may be called at
	// any time and keeps its argument. An empty message ends the stream. Messages after that, or after Close, are
	// dropped. A guest with more than maxUnread unread bytes is ended.
	Attach(send func(msg []byte))
	// Close is called when the guest closes its end or ends.
	Close()
}

// memoryLimit limits the linear memory of a guest, in bytes. An agent under load needs less than a
// tenth. With a leak, the guest runs out of memory instead of the host.
const memoryLimit = 1 << 30

const wasmPage = 64 << 10

// Program is a compiled guest. It can start any number of processes, in several worlds at the same time.
type Program struct {
	runtime  wazero.Runtime
	cache    wazero.CompilationCache
	compiled wazero.CompiledModule
	image    *image
}

// Load compiles a guest. It caches the machine code of the last few guests in cacheDir, unless that is empty. Loading
// a cached guest takes about a second instead of half a minute. progress is called before slow steps and may be nil.
// Load fails if the guest imports something that is not supported.
func Load(ctx context.Context, wasm []byte, cacheDir string, progress func(string)) (*Program, error) {
	p := &Program{}
	config := wazero.NewRuntimeConfigCompiler().WithMemoryLimitPages(memoryLimit / wasmPage).WithDebugInfoEnabled(false)
	if cacheDir != "" {
		dir, err := cacheFor(cacheDir, wasm)
		if err != nil {
			return nil, fmt.Errorf("open the cache of compiled guests %s: %w", cacheDir, err)
		}
		cache, err := wazero.NewCompilationCacheWithDir(dir)
		if err != nil {
			return nil, fmt.Errorf("open the cache of compiled guests %s: %w", cacheDir, err)
		}
		p.cache = cache
		config = config.WithCompilationCache(cache)
	}
	p.runtime = wazero.NewRuntimeWithConfig(ctx, config)
	err := p.load(ctx, wasm, progress)
	if err != nil {
		p.Close()
		return nil, err
	}
	return p, nil
}

func (p *Program) load(ctx context.Context, wasm []byte, progress func(string)) error {
	for _, m := range modules {
		if err := m.instantiate(ctx, p.runtime); err != nil {
			return fmt.Errorf("serve module %s: %w", m.name, err)
		}
	}
	module, data, err := splitData(wasm)
	if err != nil {
		return err
	}
	p.image, err = newImage(data)
	if err != nil {
		return err
	}
	defer reportIfSlow(progress, "compiling the guest")()
	workers := experimental.WithCompilationWorkers(ctx, runtime.GOMAXPROCS(0))
	p.compiled, err = p.runtime.CompileModule(workers, module)
	if err != nil {
		return fmt.Errorf("compile the guest: %w", err)
	}
	return p.check(data)
}

// reportIfSlow calls progress unless done is called soon.
func reportIfSlow(progress func(string), what string) (done func()) {
	if progress == nil {
		return func() {}
	}
	timer := time.AfterFunc(2*time.Second, func() { progress(what) })
	return func() { timer.Stop() }
}

// check returns an error if the guest imports something that is not supported.
func (p *Program) check(data []byte) error {
	for _, want := range p.compiled.ImportedFunctions() {
		module, name, _ := want.Import()
		i := slices.IndexFunc(modules, func(m hostModule) bool { return m.name == module })
		if i < 0 {
			return fmt.Errorf("the guest imports %s.%s: no such module is served", module, name)
		}
		have := slices.IndexFunc(modules[i].calls, func(c call) bool { return c.name == name })
		if have < 0 {
			return fmt.Errorf("the guest imports %s.%s: no such call is served", module, name)
		}
		c := modules[i].calls[have]
		if !slices.Equal(want.ParamTypes(), c.params) || !slices.Equal(want.ResultTypes(), c.results()) {
			return fmt.Errorf("the guest imports %s.%s with parameters %s and results %s: want %s and %s",
				module, name, typeNames(want.ParamTypes()), typeNames(want.ResultTypes()),
				typeNames(c.params), typeNames(c.results()))
		}
	}
	if p.compiled.ExportedFunctions()["_start"] == nil {
		return errors.New("the guest has no function _start: it is not a command")
	}
	for _, m := range p.compiled.ExportedMemories() {
		if uint64(m.Min())*wasmPage >= uint64(len(data)) {
			return nil
		}
	}
	return errors.New("the guest has no memory for its data")
}

func typeNames(types []api.ValueType) []string {
	names := make([]string, len(types))
	for i, t := range types {
		names[i] = api.ValueTypeName(t)
	}
	return names
}

// Close frees the machine code. All processes must have ended.
func (p *Program) Close() error {
	if p.image != nil {
		p.image.close()
	}
	err := p.runtime.Close(context.Background())
	if p.cache != nil {
		closing := p.cache.Close(context.Background())
		if err == nil {
			err = closing
		}
	}
	return err
}

// compiledKept is how many guests keep their machine code. An agent's takes about 170 MB, and twice
// that if tests run too.
const compiledKept = 4

// cacheFor returns the directory below dir for a guest's machine code, and marks it as used. It removes the least
// recently used ones.
func cacheFor(dir string, wasm []byte) (string, error) {
	sum := sha256.Sum256(wasm)
	own := filepath.Join(dir, hex.EncodeToString(sum[:16]))
	if err := os.MkdirAll(own, 0o755); err != nil {
		return "", err
	}
	now := time.Now()
	if err := os.Chtimes(own, now, now); err != nil {
		return "", err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return "", err
	}
	var others []fs.FileInfo
	for _, e := range entries {
		if info, err := e.Info(); err == nil && e.Name() != filepath.Base(own) {
			others = append(others, info)
		}
	}
	slices.SortFunc(others, func(a, b fs.FileInfo) int {
		return cmp.Or(b.ModTime().Compare(a.ModTime()), cmp.Compare(a.Name(), b.Name()))
	})
	for i := compiledKept - 1; i < len(others); i++ {
		if err := os.RemoveAll(filepath.Join(dir, others[i].Name())); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", fmt.Errorf("remove unused machine code: %w", err)
		}
	}
	return own, nil
}

// The relevant sections of a module.
const (
	sectionData      = 11
	sectionDataCount = 12
)

// Opcodes in the offset of a data segment.
const (
	opI32Const = 0x41
	opEnd      = 0x0b
)

// splitData separates a module from its data, laid out as in memory. Go creates a hundred thousand
// segments with twenty megabytes, and copying them would dominate each start. Modules with other
// kinds of segments are returned unchanged.
func splitData(wasm []byte) (module, data []byte, err error) {
	const header = "\x00asm\x01\x00\x00\x00"
	if !bytes.HasPrefix(wasm, []byte(header)) {
		return nil, nil, errors.New("the guest is not a WebAssembly module")
	}
	module = []byte(header)
	for rest := wasm[len(header):]; len(rest) > 0; {
		body, size, err := section(rest)
		if err != nil {
			return nil, nil, err
		}
		switch rest[0] {
		case sectionDataCount:
			return wasm, nil, nil
		case sectionData:
			var plain bool
			if data, plain = layOut(body); !plain {
				return wasm, nil, nil
			}
		default:
			module = append(module, rest[:size]...)
		}
		rest = rest[size:]
	}
	return module, data, nil
}

// section returns the content of the section at the start of b, and its total size.
func section(b []byte) (body []byte, size int, err error) {
	length, n := binary.Uvarint(b[1:])
	if n <= 0 || length > uint64(len(b)-1-n) {
		return nil, 0, fmt.Errorf("the guest's section %d is cut off", b[0])
	}
	size = 1 + n + int(length)
	return b[1+n : size], size, nil
}

// layOut copies segments to their places in memory. plain is false if one has no constant address.
func layOut(segments []byte) (data []byte, plain bool) {
	count, n := binary.Uvarint(segments)
	if n <= 0 {
		return nil, false
	}
	rest := segments[n:]
	for range count {
		if len(rest) < 2 || rest[0] != 0 || rest[1] != opI32Const {
			return nil, false
		}
		at, n := sleb128(rest[2:])
		if n <= 0 || at < 0 || at >= memoryLimit || len(rest) < 3+n || rest[2+n] != opEnd {
			return nil, false
		}
		rest = rest[3+n:]
		length, n := binary.Uvarint(rest)
		if n <= 0 || length > uint64(len(rest)-n) || uint64(at)+length > memoryLimit {
			return nil, false
		}
		if end := int(at) + int(length); end > len(data) {
			data = append(data, make([]byte, end-len(data))...)
		}
		copy(data[at:], rest[n:n+int(length)])
		rest = rest[n+int(length):]
	}
	return data, len(rest) == 0
}

// sleb128 decodes a signed LEB128 number, and returns its length; 0 if it is invalid.
func sleb128(b []byte) (v int64, n int) {
	for shift := 0; n < len(b) && shift < 35; shift += 7 {
		c := b[n]
		n++
		v |= int64(c&0x7f) << shift
		if c&0x80 == 0 {
			if c&0x40 != 0 {
				v |= -1 << (shift + 7)
			}
			return v, n
		}
	}
	return 0, 0
}
