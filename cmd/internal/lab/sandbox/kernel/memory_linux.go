package kernel

import (
	"fmt"
	"unsafe"

	"golang.org/x/sys/unix"
)

// image is the initial memory of a program's processes. It is a memfd, so a process gets its own
// copy of a page only when it writes to it.
type image struct {
	fd   int
	size uintptr // a multiple of the page size
}

func newImage(data []byte) (*image, error) {
	page := uintptr(unix.Getpagesize())
	i := &image{size: (uintptr(len(data)) + page - 1) / page * page}
	fd, err := unix.MemfdCreate("orrery-guest", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("create the guest's memory image: %w", err)
	}
	i.fd = fd
	if err := unix.Ftruncate(fd, int64(i.size)); err != nil {
		i.close()
		return nil, fmt.Errorf("create the guest's memory image: %w", err)
	}
	for at := 0; at < len(data); {
		n, err := unix.Pwrite(fd, data[at:], int64(at))
		if err != nil {
			i.close()
			return nil, fmt.Errorf("create the guest's memory image: %w", err)
		}
		at += n
	}
	return i, nil
}

func (i *image) close() { _ = unix.Close(i.fd) } // errors do not matter, because nothing is kept

// memory is the linear memory of a guest. It reserves address space for the maximum size, and the system allocates
// pages when they are touched. So it grows without copying and is freed in one step.
type memory struct {
	reserved []byte
	used     []byte // what the guest may access; nil after Free
}

// reserve returns memory that begins with the image and can grow to limit bytes.
func (i *image) reserve(limit uintptr) (*memory, error) {
	base, err := unix.MmapPtr(
		-1, 0, nil, limit, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE|unix.MAP_NORESERVE,
	)
	if err != nil {
		return nil, fmt.Errorf("reserve %d bytes for a guest: %w", limit, err)
	}
	m := &memory{reserved: unsafe.Slice((*byte)(base), limit)}
	// Huge pages make guests a tenth faster, but are optional.
	_ = unix.Madvise(m.reserved, unix.MADV_HUGEPAGE)
	if i.size > 0 {
		_, err := unix.MmapPtr(
			i.fd, 0, base, i.size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_FIXED|unix.MAP_NORESERVE,
		)
		if err != nil {
			m.Free()
			return nil, fmt.Errorf("map the guest's memory image: %w", err)
		}
	}
	return m, nil
}

// Reallocate implements wazero's LinearMemory: it grows the memory.
func (m *memory) Reallocate(size uint64) []byte {
	if size > uint64(len(m.reserved)) {
		return nil
	}
	m.used = m.reserved[:size]
	return m.used
}

// Free releases the memory. Further calls do nothing.
func (m *memory) Free() {
	if m.reserved == nil {
		return
	}
	if err := unix.MunmapPtr(unsafe.Pointer(&m.reserved[0]), uintptr(len(m.reserved))); err != nil {
		panic(fmt.Sprintf("kernel: unmap the guest's memory: %v", err))
	}
	m.reserved = nil
	m.used = nil
}
