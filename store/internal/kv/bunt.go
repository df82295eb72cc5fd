package kv

import "github.com/tidwall/buntdb"

// buntSpace is the items of BuntDB that belong to one space. It implements [ordered] while a transaction is open.
type buntSpace struct {
	of   *Map
	name string
}

func (b buntSpace) Get(key string) (value string, ok bool) { return found(b.of.bunt.Get(key)) }

func (b buntSpace) Set(key, value string) (former string, had bool) {
	if len(value) < joinedBelow {
		both := key + value
		key, value = both[:len(key)], both[len(key):]
	}
	former, had, err := b.of.bunt.Set(key, value, nil)
	check(err)
	return former, had
}

// joinedBelow is the size of a value below which it shares one object with its key. For a larger one, the copy costs
// more than the garbage collector gains.
const joinedBelow = 512

func (b buntSpace) Delete(key string) (former string, had bool) { return found(b.of.bunt.Delete(key)) }

func (b buntSpace) Ascend(from string, fn func(key, value string) bool) {
	check(b.of.bunt.AscendGreaterOrEqual("", max(from, b.name), func(key, value string) bool {
		return SpaceOf(key) == b.name && fn(key, value)
	}))
}

func (b buntSpace) Descend(from string, fn func(key, value string) bool) {
	if SpaceOf(from) > b.name {
		from = above(b.name)
	}
	check(b.of.bunt.DescendLessOrEqual("", from, func(key, value string) bool {
		if name := SpaceOf(key); name != b.name {
			return name > b.name
		}
		return fn(key, value)
	}))
}

// found converts BuntDB's answer about a key.
func found(value string, err error) (string, bool) {
	if err == buntdb.ErrNotFound {
		return "", false
	}
	check(err)
	return value, true
}
