//go:build !unix

package program

import "os/exec"

// killAsGroup changes nothing: without process groups, a cancellation ends only the program itself.
func killAsGroup(*exec.Cmd) {}
