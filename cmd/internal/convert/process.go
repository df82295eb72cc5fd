//go:build !wasip1

package convert

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	_ "embed"
	"encoding/binary"
	"encoding/gob"
	"fmt"
	"io"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/experimental"
	"github.com/tetratelabs/wazero/imports/wasi_snapshot_preview1"
)

//go:embed converter.wasm.gz
var formerStore []byte

// Every program that can convert is also the converter, including the programs of tests.
func init() {
	if len(os.Args) == 1 && os.Args[0] == processName {
		serve()
	}
}

// progressEvery is the interval of the reports of progress.
const progressEvery = 3 * time.Second

// process is the other end of a [Converter].
type process struct {
	mu       sync.Mutex
	reports  *gob.Encoder
	progress atomic.Pointer[string] // what it is doing; nil while it waits for an order
}

// serve carries out the orders from the standard input until that ends, as it does when the caller dies.
func serve() {
	p := &process{reports: gob.NewEncoder(os.Stdout)}
	orders := make(chan order)
	go p.work(orders)
	go func() {
		for range time.Tick(progressEvery) {
			if text := p.progress.Load(); text != nil {
				p.send(report{Progress: *text})
			}
		}
	}()
	for from := gob.NewDecoder(os.Stdin); ; {
		var o order
		if from.Decode(&o) != nil {
			os.Exit(0)
		}
		p.progress.Store(new("preparing the converter, which takes about ten seconds"))
		orders <- o
	}
}

func (p *process) send(r report) {
	p.mu.Lock()
	defer p.mu.Unlock()
	_ = p.reports.Encode(r) // if the caller is gone, so is the standard input
}

func (p *process) work(orders <-chan order) {
	ctx := experimental.WithCompilationWorkers(context.Background(), runtime.GOMAXPROCS(0))
	wasm := wazero.NewRuntimeWithConfig(ctx, wazero.NewRuntimeConfig().WithDebugInfoEnabled(false))
	wasi_snapshot_preview1.MustInstantiate(ctx, wasm)
	code, err := compile(ctx, wasm)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	debug.SetGCPercent(10) // the module's memory grows by copies, which are cheap to collect
	for o := range orders {
		result := p.convert(ctx, wasm, code, o)
		p.progress.Store(nil)
		p.send(result)
	}
}

func compile(ctx context.Context, wasm wazero.Runtime) (wazero.CompiledModule, error) {
	packed, err := gzip.NewReader(bytes.NewReader(formerStore))
	if err != nil {
		return nil, err
	}
	binary, err := io.ReadAll(packed)
	if err != nil {
		return nil, err
	}
	return wasm.CompileModule(ctx, binary)
}

// convert runs the former store once. _source/cmd/converter/main.go describes its input and output.
func (p *process) convert(ctx context.Context, wasm wazero.Runtime, code wazero.CompiledModule, o order) report {
	var output bytes.Buffer
	data := o.Data
	stderr, lines := io.Pipe()
	refusal := make(chan string)
	go func() { refusal <- p.follow(stderr) }()
	module, err := wasm.InstantiateModule(ctx, code, wazero.NewModuleConfig().
		WithArgs("converter", o.Mode, fmt.Sprint(len(data.Snapshot)), fmt.Sprint(data.Index), fmt.Sprint(data.Term)).
		WithStdin(p.inputOf(data)).WithStdout(&output).WithStderr(lines).
		WithSysNanotime().WithSysNanosleep())
	_ = lines.Close()
	cause := <-refusal
	if err != nil {
		return report{Refusal: cmp.Or(cause, err.Error())}
	}
	_ = module.Close(ctx) // it has exited
	return report{Done: true, Output: output.Bytes()}
}

// follow passes on what the former store reports, and returns the first line that is no report.
func (p *process) follow(stderr io.Reader) (cause string) {
	lines := bufio.NewScanner(stderr)
	for lines.Scan() {
		switch kind, rest, _ := strings.Cut(lines.Text(), " "); kind {
		case "dropped":
			p.send(report{Dropped: rest})
		case "finished":
			p.progress.Store(new(strings.Replace(rest, " ", " of ", 1) + " jobs are finished"))
		default:
			cause = cmp.Or(cause, lines.Text())
		}
	}
	_, _ = io.Copy(io.Discard, stderr) // after a line that is too long
	return cause
}

func (p *process) inputOf(data *Data) io.Reader {
	input := data.Snapshot
	for _, e := range data.Entries {
		for _, n := range []uint64{e.Index, e.Term, uint64(len(e.Content))} {
			input = binary.AppendUvarint(input, n)
		}
		input = append(input, e.Content...)
	}
	return meteredInput{bytes.NewReader(input), p}
}

// meteredInput reports how much of it has been read.
type meteredInput struct {
	all *bytes.Reader
	p   *process
}

func (in meteredInput) Read(b []byte) (int, error) {
	percent := 100 - 100*int64(in.all.Len())/max(1, in.all.Size())
	in.p.progress.Store(new(fmt.Sprintf("%d%% of the snapshot and the log are read", percent)))
	return in.all.Read(b)
}
