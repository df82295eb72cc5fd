//go:build !linux

package kernel

// image is the initial memory of a program's processes.
type image struct{ data []byte }

func newImage(data []byte) (*image, error) { return &image{data}, nil }

func (i *image) close() {}

// memory is the linear memory of a guest, on Go's heap.
type memory struct {
	limit uint64
	used  []byte // what the guest may access; nil after Free
}

// reserve returns memory that begins with the image and can grow to limit bytes.
func (i *image) reserve(limit uintptr) (*memory, error) {
	return &memory{limit: uint64(limit), used: append([]byte(nil), i.data...)}, nil
}

// Reallocate implements wazero's LinearMemory: it grows the memory.
func (m *memory) Reallocate(size uint64) []byte {
	if size > m.limit {
		return nil
	}
	if size > uint64(cap(m.used)) {
		grown := make([]byte, size, min(m.limit, size+size/2))
		copy(grown, m.used)
		m.used = grown
	}
	m.used = m.used[:size]
	return m.used
}

// Free releases the memory. Further calls do nothing.
func (m *memory) Free() {
	m.used = nil
	m.limit = 0
}
