//go:build !wasip1

package raftlog

import (
	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/types"
)

// fileSystem gives raft-wal access to its files.
func fileSystem() types.VFS { return fs.New() }
