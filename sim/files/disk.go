// Package files models a machine's disk as a file system: files and directories in memory, with the realistic effects
// of a power loss. Its only clock is the host's timers. Package sim/disk does the same for records by key, and shares
// its Config.
//
// Writes are immediately visible to all readers, even after the agent crashed, because the machine is still up. A
// power loss leaves what was synced and a random part of the rest, like ext4 in data=ordered mode, but slightly
// harsher where POSIX allows it.
//
// The disk may:
//
//   - take any time for a sync, or fail it. The data is then on the disk, or only in memory but marked
//     clean: the next sync reports no error, and a power loss drops it. Linux does the same.
//   - lose names, sizes and removals that were not synced. They are journaled, and a power loss keeps a prefix of the
//     journal. So a file whose name was not synced may be gone, be back, or have its old name.
//   - keep the new name of a file, but not its bytes. To replace a file by renaming another one over it,
//     sync that one first.
//   - keep any unsynced blocks of 4 KiB and not others, in any order and any version that they had.
//     Elsewhere the old data remains, or zeros. One block may be torn between two sectors of 512 bytes.
//     A file that grew may have grown partially.
//   - lose a rename even though the renamed file was synced after it. Only a sync of one of the two directories, or
//     of anything journaled later, makes a rename durable.
//   - keep more than was synced, at any time.
//   - be full. Operations that need no new block still work: overwrite, truncate, remove, rename, sync. A
//     short write returns how much was written.
//   - lie, if its Config says so: a sync succeeds and makes nothing durable.
//
// It never loses data covered by a sync, never does half a rename, and never returns bytes
// that were not written to that offset of that file. Once a truncation is durable, the
// removed data does not return; and data written to new blocks after a truncation is not
// visible unless the truncation is.
package files

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/sim/disk"
)

// Host provides the timers of the machine, which continue while the agent is down. After
// never calls f before it returns.
type Host interface {
	After(d time.Duration, f func()) (stop func())
}

const (
	// capacity is small for a disk, but more than a scheduler within its limits needs. It also bounds the
	// memory that a world uses.
	capacity = 1 << 30

	// maxNodes is what ext4 gives a disk of this size: a file for each 16 KiB.
	maxNodes = capacity / (16 << 10)
)

// Disk is the disk of one machine. Use New to create one.
type Disk struct {
	host   Host
	chance *rand.Rand
	config disk.Config
	space  int64 // capacity in blocks

	root  *node
	last  uint64 // number of the newest node
	nodes int    // number of nodes, without the root
	used  int64  // blocks in use
	life  uint64 // number of power losses, which invalidate all handles

	journal   []journalEntry // not yet durable, in order
	committed uint64         // number of durable changes; journal[0] is the next one
	sealed    uint64         // changes up to this one belong to the running sync

	syncing  []request // part of the running sync
	inFlight []capture // the blocks that it writes
	waiting  []request // requested during a sync
	stop     func()    // cancels the running sync; nil if there is none
	stalled  bool      // the running sync would have ended, but the disk hangs
	during   func()    // called during the next sync; may be nil
}

// New returns an empty disk with a root directory. chance is its only source of randomness. It panics if
// config is invalid.
func New(host Host, chance *rand.Rand, config disk.Config) *Disk {
	check(config)
	d := &Disk{host: host, chance: chance, config: config, space: capacity / blockSize}
	d.root = newNode(0, Directory)
	d.root.parent = d.root
	return d
}

// Configure changes the speed and reliability of the disk. A running sync keeps its duration. It panics
// if config is invalid.
func (d *Disk) Configure(config disk.Config) {
	check(config)
	d.config = config
	if d.stalled && !config.Hangs {
		d.stalled = false
		d.stop = d.host.After(0, d.finish)
	}
}

func check(c disk.Config) {
	for _, r := range []netsim.Range{c.Sync, c.Slow} {
		if r.Lo < 0 || r.Hi < r.Lo {
			panic(fmt.Sprintf("files: latency %v..%v: want 0 <= lo <= hi", r.Lo, r.Hi))
		}
	}
}

// Len returns the number of files and directories, without the root, but including removed ones that are
// still open.
func (d *Disk) Len() int { return d.nodes }

// Used returns the number of bytes in use: whole blocks of files, including zeros and removed files that
// are still open. Holes, names and directories use no space.
func (d *Disk) Used() int64 { return d.used * blockSize }

// Error is an error code like those of an operating system. All errors of this package
// have this type, except io.EOF from ReadAt.
type Error uint8

const (
	NotExist     Error = iota + 1 // no such file or directory
	Exist                         // it already exists
	IsDir                         // a directory where a file is needed
	NotDir                        // a file where a directory is needed
	NotEmpty                      // a directory with entries
	NoSpace                       // the disk is full
	IO                            // the disk is broken
	Invalid                       // an invalid argument, such as a path that leaves the root
	NameTooLong                   // a name of more than 255 bytes, or a path of more than 4096
	TooBig                        // a file of more than MaxSize
	BadHandle                     // the file was closed, or not opened for this operation
	NotSupported                  // for callers: features that this package lacks, such as links
)

// texts are Linux's messages.
var texts = [...]string{
	NotExist:     "no such file or directory",
	Exist:        "file exists",
	IsDir:        "is a directory",
	NotDir:       "not a directory",
	NotEmpty:     "directory not empty",
	NoSpace:      "no space left on device",
	IO:           "input/output error",
	Invalid:      "invalid argument",
	NameTooLong:  "file name too long",
	TooBig:       "file too large",
	BadHandle:    "bad file descriptor",
	NotSupported: "operation not supported",
}

func (e Error) Error() string {
	if int(e) < len(texts) && texts[e] != "" {
		return texts[e]
	}
	return "unknown file system error"
}
