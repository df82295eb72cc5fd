//go:build !unix

package agent

import "context"

func diskSpace(string) (free, size uint64, ok bool) { return 0, 0, false }

func (m *member) watchDisk(context.Context) {}
