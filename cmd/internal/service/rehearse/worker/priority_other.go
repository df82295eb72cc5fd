//go:build !unix

package worker

import "os/exec"

func ownGroup(*exec.Cmd) {}
func lowerPriority()     {}
