//go:build !linux

package browsertest

import "os/exec"

// hideNetworkChanges does nothing: only on Linux do containers change the machine's addresses.
func hideNetworkChanges(*exec.Cmd) {}
