package kernel

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/sys"
)

// call is a function that guests can import. do gets the raw parameters; of an i32, only the lower
// half is valid. It returns an errno, or for a few functions a number. A void function does not
// return to the guest.
type call struct {
	name   string
	params []api.ValueType
	do     func(p *Process, a []uint64) errno
	void   bool
}

func (c call) results() []api.ValueType {
	if c.void {
		return nil
	}
	return []api.ValueType{api.ValueTypeI32}
}

// serve returns the function for wazero.
func (c call) serve() api.GoFunc {
	do, name := c.do, c.name
	return func(ctx context.Context, a []uint64) {
		p := ctx.(*guestContext).process
		p.calls++
		if p.calls > maxCalls {
			panic(fmt.Errorf("the guest made %d calls without blocking, the last to %s: it loops", maxCalls, name))
		}
		answer := do(p, a)
		if len(a) > 0 {
			a[0] = uint64(answer)
		}
		switch {
		case p.killed:
			panic(errKilled)
		case p.failure != nil:
			panic(p.failure)
		}
	}
}

// hostModule is a module that guests can import.
type hostModule struct {
	name  string
	calls []call
}

func (m hostModule) instantiate(ctx context.Context, runtime wazero.Runtime) error {
	builder := runtime.NewHostModuleBuilder(m.name)
	for _, c := range m.calls {
		builder.NewFunctionBuilder().WithGoFunction(c.serve(), c.params, c.results()).Export(c.name)
	}
	_, err := builder.Instantiate(ctx)
	return err
}

// types converts a short form of parameter types: i is an i32, I an i64.
func types(short string) []api.ValueType {
	params := make([]api.ValueType, len(short))
	for i, t := range short {
		params[i] = api.ValueTypeI32
		if t == 'I' {
			params[i] = api.ValueTypeI64
		}
	}
	return params
}

// served returns an implemented call.
func served(name, params string, do func(p *Process, a []uint64) errno) call {
	return call{name: name, params: types(params), do: do}
}

// on returns a call that needs one kind of descriptor. For another kind, it returns the error from otherwise.
func on[D descriptor](
	do func(*Process, D, []uint64) errno, otherwise func(*Process, uint64) errno,
) func(*Process, []uint64) errno {
	return func(p *Process, a []uint64) errno {
		d, ok := p.table.get(a[0]).(D)
		if !ok {
			return otherwise(p, a[0])
		}
		return do(p, d, a)
	}
}

// opener returns a call that creates a descriptor, and stores its number at the address in its last parameter.
func opener(name, params string, do func(p *Process, a []uint64) (descriptor, errno)) call {
	return served(name, params, func(p *Process, a []uint64) errno {
		if p.table.full() {
			return errTooMany
		}
		d, failure := do(p, a)
		if failure == success {
			p.put32(a[len(params)-1], p.table.add(d))
		}
		return failure
	})
}

// unserved returns an unimplemented call, which ends the guest.
func unserved(name, params string) call {
	return served(name, params, func(p *Process, a []uint64) errno {
		args := slices.Clone(a[:len(params)])
		for i, t := range params {
			if t == 'i' {
				args[i] = uint64(uint32(args[i]))
			}
		}
		p.unsupported(name, args...)
		return success
	})
}

// unsupported ends the guest because of an unsupported call.
func (p *Process) unsupported(name string, args ...uint64) {
	texts := make([]string, len(args))
	for i, a := range args {
		texts[i] = fmt.Sprint(a)
	}
	panic(fmt.Errorf("the guest called %s(%s), which is not served", name, strings.Join(texts, ", ")))
}

// modules lists all functions that guests can import.
var modules = []hostModule{
	{"wasi_snapshot_preview1", []call{
		served("args_get", "ii", argsGet),
		served("args_sizes_get", "ii", argsSizesGet),
		served("environ_get", "ii", environGet),
		served("environ_sizes_get", "ii", environSizesGet),
		served("clock_time_get", "iIi", clockTimeGet),
		served("clock_res_get", "ii", clockResGet),
		served("random_get", "ii", randomGet),
		served("sched_yield", "", schedYield),
		served("poll_oneoff", "iiii", pollOneoff),
		{name: "proc_exit", params: types("i"), do: procExit, void: true},
		unserved("proc_raise", "i"),

		served("fd_advise", "iIIi", on(fdAdvise, (*Process).wrongType)),
		served("fd_allocate", "iII", on(fdAllocate, (*Process).wrongType)),
		served("fd_close", "i", fdClose),
		served("fd_datasync", "i", fdSync),
		served("fd_fdstat_get", "ii", fdFdstatGet),
		served("fd_fdstat_set_flags", "ii", fdFdstatSetFlags),
		unserved("fd_fdstat_set_rights", "iII"),
		served("fd_filestat_get", "ii", fdFilestatGet),
		served("fd_filestat_set_size", "iI", on(fdFilestatSetSize, (*Process).wrongType)),
		served("fd_filestat_set_times", "iIIi", fdFilestatSetTimes),
		served("fd_pread", "iiiIi", on(fdPread, (*Process).wrongType)),
		served("fd_prestat_get", "ii", fdPrestatGet),
		served("fd_prestat_dir_name", "iii", fdPrestatDirName),
		served("fd_pwrite", "iiiIi", on(fdPwrite, (*Process).wrongType)),
		served("fd_read", "iiii", fdRead),
		served("fd_readdir", "iiiIi", fdReaddir),
		served("fd_renumber", "ii", fdRenumber),
		served("fd_seek", "iIii", on(fdSeek, (*Process).notSeekable)),
		served("fd_sync", "i", fdSync),
		served("fd_tell", "ii", on(fdTell, (*Process).wrongType)),
		served("fd_write", "iiii", fdWrite),

		served("path_create_directory", "iii", pathCreateDirectory),
		served("path_filestat_get", "iiiii", pathFilestatGet),
		served("path_filestat_set_times", "iiiiIIi", pathFilestatSetTimes),
		unserved("path_link", "iiiiiii"),
		opener("path_open", "iiiiiIIii", pathOpen),
		served("path_readlink", "iiiiii", pathReadlink),
		served("path_remove_directory", "iii", pathRemoveDirectory),
		served("path_rename", "iiiiii", pathRename),
		unserved("path_symlink", "iiiii"),
		served("path_unlink_file", "iii", pathUnlinkFile),

		served("sock_accept", "iii", on(sockAccept, (*Process).noSocket)),
		unserved("sock_recv", "iiiiii"),
		unserved("sock_send", "iiiii"),
		served("sock_shutdown", "ii", on(sockShutdown, (*Process).noSocket)),
	}},
	{"orrery", []call{
		opener("dial", "iii", orreryDial),
		opener("listen", "iii", orreryListen),
		opener("packets", "iii", orreryPackets),
		opener("device", "iii", orreryDevice),
		served("connected", "i", on(orreryConnected, (*Process).noSocket)),
		served("address", "iiiii", orreryAddress),
		served("send_to", "iiiii", on(orrerySendTo, (*Process).noSocket)),
		served("receive_from", "iiiiiii", on(orreryReceiveFrom, (*Process).noSocket)),
		served("sync", "ii", orrerySync),
		served("chance", "ii", orreryChance),
		served("knob", "ii", orreryKnob),
	}},
}

// errno is an error of WASI preview 1.
type errno uint32

// The errors that guests can get.
const (
	success        errno = 0
	errInUse       errno = 3  // EADDRINUSE
	errNoAddr      errno = 4  // EADDRNOTAVAIL
	errAgain       errno = 6  // EAGAIN
	errBadFD       errno = 8  // EBADF
	errRefused     errno = 14 // ECONNREFUSED
	errReset       errno = 15 // ECONNRESET
	errExist       errno = 20 // EEXIST
	errNoRoute     errno = 23 // EHOSTUNREACH
	errInvalid     errno = 28 // EINVAL
	errIO          errno = 29 // EIO
	errIsDir       errno = 31 // EISDIR
	errTooMany     errno = 33 // EMFILE
	errTooLong     errno = 35 // EMSGSIZE
	errNoDevice    errno = 43 // ENODEV
	errTooBig      errno = 22 // EFBIG
	errNameTooLong errno = 37 // ENAMETOOLONG
	errNoEntry     errno = 44 // ENOENT
	errNoSpace     errno = 51 // ENOSPC
	errNotConn     errno = 53 // ENOTCONN
	errNotDir      errno = 54 // ENOTDIR
	errNotEmpty    errno = 55 // ENOTEMPTY
	errNotSock     errno = 57 // ENOTSOCK
	errNotSup      errno = 58 // ENOTSUP
	errRange       errno = 68 // ERANGE
	errSeek        errno = 70 // ESPIPE
	errTimedOut    errno = 73 // ETIMEDOUT
	errPipe        errno = 64 // EPIPE
)

// The remaining calls concern the process itself: arguments, clocks, randomness and exit.

var le = binary.LittleEndian

func (p *Process) put32(at uint64, v uint32) { le.PutUint32(p.bytes(at, 4), v) }
func (p *Process) put64(at uint64, v uint64) { le.PutUint64(p.bytes(at, 8), v) }

func argsGet(p *Process, a []uint64) errno      { return p.strings(p.args, a) }
func argsSizesGet(p *Process, a []uint64) errno { return p.stringSizes(p.args, a) }

func environGet(p *Process, a []uint64) errno      { return p.strings(p.env, a) }
func environSizesGet(p *Process, a []uint64) errno { return p.stringSizes(p.env, a) }

// strings writes a list of zero-terminated strings, and pointers to them.
func (p *Process) strings(list []string, a []uint64) errno {
	pointers, at := a[0], a[1]
	for i, s := range list {
		p.put32(pointers+uint64(4*i), uint32(at))
		b := p.bytes(at, uint64(len(s)+1))
		copy(b, s)
		b[len(s)] = 0
		at += uint64(len(b))
	}
	return success
}

func (p *Process) stringSizes(list []string, a []uint64) errno {
	size := 0
	for _, s := range list {
		size += len(s) + 1
	}
	p.put32(a[0], uint32(len(list)))
	p.put32(a[1], uint32(size))
	return success
}

// The clocks of WASI.
const (
	clockRealtime  = 0
	clockMonotonic = 1
)

func clockTimeGet(p *Process, a []uint64) errno {
	switch uint32(a[0]) {
	case clockMonotonic:
		p.put64(a[2], uint64(p.clock.monotonic()))
	case clockRealtime:
		p.put64(a[2], p.clock.realtime(p.host))
	default:
		p.unsupported("clock_time_get", a[0], a[1])
	}
	return success
}

func clockResGet(p *Process, a []uint64) errno {
	p.put64(a[1], uint64(tick))
	return success
}

func randomGet(p *Process, a []uint64) errno {
	p.host.Random(p.bytes(a[0], a[1]))
	return success
}

// schedYield does nothing, because the guest is alone on this machine.
func schedYield(*Process, []uint64) errno { return success }

func procExit(_ *Process, a []uint64) errno { panic(sys.NewExitError(uint32(a[0]))) }

func orreryChance(p *Process, a []uint64) errno { return yes(p.host.Chance(p.text(a[0], a[1]))) }
func orreryKnob(p *Process, a []uint64) errno   { return yes(p.host.Knob(p.text(a[0], a[1]))) }

// yes returns 1 for true, for calls that return a number.
func yes(b bool) errno {
	if b {
		return 1
	}
	return 0
}
