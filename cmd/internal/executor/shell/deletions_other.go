//go:build unix && !linux

package shell

// deletions reports nothing, because only Linux says which file of a folder was deleted.
type deletions struct{}

type deletionWatch struct{}

func (*deletions) watch(string) *deletionWatch { return nil }
func (*deletionWatch) take() bool              { return false }
func (*deletionWatch) close()                  {}
