package raftlog

import (
	"errors"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/orrery-scheduler/orrery/store"
)

// ReadLog calls each for the entries in the directory of a server that is not running, as the Store
// would get them. The last ones may not be committed.
func ReadLog(dir string, each func(store.Committed)) (err error) {
	disk, err := openStorage(dir, hclog.NewNullLogger())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, disk.Close()) }()
	first, err := disk.FirstIndex()
	if err != nil {
		return err
	}
	last, err := disk.LastIndex()
	for index := max(first, 1); index <= last && err == nil; index++ {
		var e raft.Log
		if err = disk.GetLog(index, &e); err == nil {
			each(store.Committed{Index: e.Index, Term: e.Term, Entry: content(&e)})
		}
	}
	return err
}
