//go:build !unix

package agent

const probesDisk = false

func diskSpace(string) (free, size uint64, ok bool) { return 0, 0, false }
