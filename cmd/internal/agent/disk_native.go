//go:build !wasip1

package agent

func awaitSandboxDisk() {}
