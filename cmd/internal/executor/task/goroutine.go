package task

// Go calls f in a new goroutine whose stack is deep enough for a call. Go would otherwise double the stack several
// times on the way, and adjust every frame each time.
func Go(f func()) {
	go func() {
		growStack(0)
		f()
	}()
}

// growStack grows the stack to 16 KiB, the largest size that the runtime caches. The index and the result keep the
// compiler from removing the frame.
//
//go:noinline
func growStack(i int) byte {
	var frame [10 << 10]byte
	return frame[i]
}
