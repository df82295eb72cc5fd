package files

import (
	"cmp"
	"slices"
	"strings"
)

// Flags control how a file is opened.
type Flags uint8

const (
	Read      Flags = 1 << iota // ReadAt works
	Write                       // WriteAt, Append, Truncate and Allocate work
	Create                      // create an empty file if there is none
	Exclusive                   // with Create: fail if there is one
	Truncate                    // empty an existing file
	OnlyDir                     // fail unless it is a directory
	AtEnd                       // write at the end
)

// Open opens a file, or a directory if none of Write, Create and Truncate is set. Errors:
// those of the path, NotExist, Exist, IsDir, NotDir, NoSpace; Invalid for Create with
// OnlyDir.
func (d *Disk) Open(path string, flags Flags) (*File, error) {
	at, err := d.find(path)
	switch {
	case err != nil:
		return nil, err
	case flags&Create != 0 && flags&OnlyDir != 0:
		return nil, Invalid
	case at.node == nil && flags&Create == 0:
		return nil, NotExist
	case at.node == nil && strings.HasSuffix(path, "/"):
		return nil, IsDir
	case at.node == nil:
		at.node, err = d.create(at, Regular)
		if err != nil {
			return nil, err
		}
	case flags&Create != 0 && flags&Exclusive != 0:
		return nil, Exist
	case at.node.kind == Directory && flags&(Write|Create|Truncate) != 0:
		return nil, IsDir
	case at.node.kind != Directory && flags&OnlyDir != 0:
		return nil, NotDir
	case flags&Truncate != 0:
		d.resize(at.node, 0)
	}
	at.node.open++
	return &File{disk: d, node: at.node, flags: flags, life: d.life}, nil
}

// create creates a file or directory at an unused name.
func (d *Disk) create(at target, kind Kind) (*node, error) {
	if d.config.Full || d.nodes >= maxNodes {
		return nil, NoSpace
	}
	d.nodes++
	d.last++
	n := newNode(d.last, kind)
	n.parent = at.dir
	at.dir.names[at.name] = n
	n.covers = d.log(journalEntry{kind: linked, dir: at.dir, name: at.name, node: n})
	at.dir.covers = n.covers
	return n, nil
}

// Mkdir creates a directory. Errors: those of the path, Exist, NotExist, NoSpace.
func (d *Disk) Mkdir(path string) error {
	at, err := d.find(path)
	switch {
	case err != nil:
		return err
	case at.node != nil:
		return Exist
	}
	_, err = d.create(at, Directory)
	return err
}

// Remove removes a file's name. Open files remain usable. Errors: those of the path,
// NotExist, IsDir.
func (d *Disk) Remove(path string) error {
	at, err := d.existing(path)
	switch {
	case err != nil:
		return err
	case at.node.kind == Directory:
		return IsDir
	}
	d.unlink(at)
	return nil
}

// RemoveDir removes an empty directory. Errors: those of the path, NotExist, NotDir,
// NotEmpty; Invalid for the root and for a path that ends in "." or "..".
func (d *Disk) RemoveDir(path string) error {
	at, err := d.existing(path)
	switch {
	case err != nil:
		return err
	case at.node.kind != Directory:
		return NotDir
	case at.name == "":
		return Invalid
	case len(at.node.names) > 0:
		return NotEmpty
	}
	d.unlink(at)
	return nil
}

func (d *Disk) unlink(at target) {
	delete(at.dir.names, at.name)
	at.dir.covers = d.log(journalEntry{kind: unlinked, dir: at.dir, name: at.name})
	d.drop(at.node)
}

// drop handles a node that has lost its name.
func (d *Disk) drop(n *node) {
	n.orphaned = true
	d.release(n)
}

// release frees the space of an unreachable node.
func (d *Disk) release(n *node) {
	if n.orphaned && n.open == 0 {
		d.nodes--
		d.used -= int64(len(n.pages))
	}
}

// Rename atomically renames a file or directory. It replaces an existing file by a file, and
// an existing empty directory by a directory. Errors: those of the paths, NotExist, IsDir,
// NotDir, NotEmpty; Invalid for moving a directory into itself, for the root, and for paths
// that end in "." or "..".
func (d *Disk) Rename(from, to string) error {
	source, err := d.find(from)
	if err != nil {
		return err
	}
	target, err := d.find(to)
	switch {
	case err != nil:
		return err
	case source.node == nil:
		return NotExist
	case source.name == "" || target.name == "":
		return Invalid
	case source.node.kind == Directory && target.dir.within(source.node):
		return Invalid
	case target.node != nil && source.dir.within(target.node):
		return NotEmpty
	case source.node.kind != Directory && strings.HasSuffix(to, "/"):
		return NotDir
	case source.node == target.node:
		return nil
	}
	if old := target.node; old != nil {
		switch {
		case source.node.kind != Directory && old.kind == Directory:
			return IsDir
		case source.node.kind == Directory && old.kind != Directory:
			return NotDir
		case len(old.names) > 0:
			return NotEmpty
		}
		d.drop(old)
	}
	delete(source.dir.names, source.name)
	target.dir.names[target.name] = source.node
	source.node.parent = target.dir
	seq := d.log(journalEntry{
		kind:   renamed,
		dir:    source.dir,
		name:   source.name,
		toDir:  target.dir,
		toName: target.name,
		node:   source.node,
	})
	source.dir.covers = seq
	target.dir.covers = seq
	return nil
}

// Stat describes the file or directory at a path. Errors: those of the path, NotExist.
func (d *Disk) Stat(path string) (Stat, error) {
	at, err := d.existing(path)
	if err != nil {
		return Stat{}, err
	}
	return at.node.stat(), nil
}

// SetTimes sets the times in Stat. Errors: those of the path, NotExist.
func (d *Disk) SetTimes(path string, times Times) error {
	at, err := d.existing(path)
	if err != nil {
		return err
	}
	at.node.times = times
	return nil
}

// Entry is one name in a directory.
type Entry struct {
	Name   string
	Kind   Kind
	Number uint64 // of the file, as in Stat
}

// List returns the entries of a directory, by name. Errors: those of the path, NotExist, NotDir.
func (d *Disk) List(path string) ([]Entry, error) {
	at, err := d.existing(path)
	switch {
	case err != nil:
		return nil, err
	case at.node.kind != Directory:
		return nil, NotDir
	}
	return at.node.list(), nil
}

func (n *node) list() []Entry {
	entries := make([]Entry, 0, len(n.names))
	for name, child := range n.names {
		entries = append(entries, Entry{Name: name, Kind: child.kind, Number: child.number})
	}
	slices.SortFunc(entries, func(a, b Entry) int { return cmp.Compare(a.Name, b.Name) })
	return entries
}

// The limits of Linux.
const (
	maxName = 255
	maxPath = 4096
)

// target is where a path leads.
type target struct {
	dir  *node  // the directory of the last name
	name string // the last name; "" if the path names a directory by "/", "." or ".."
	node *node  // nil: does not exist
}

// find resolves a path from the root, with or without a leading slash. Only the last name may be
// missing; everything before it must be a directory. With a trailing slash, so must the last one.
func (d *Disk) find(path string) (target, error) {
	switch {
	case path == "" || strings.IndexByte(path, 0) >= 0:
		return target{}, Invalid
	case len(path) > maxPath:
		return target{}, NameTooLong
	}
	at := target{node: d.root}
	for rest := path; rest != ""; {
		var name string
		name, rest, _ = strings.Cut(rest, "/")
		if name == "" {
			continue
		}
		var err error
		if at, err = d.enter(at.node, name); err != nil {
			return target{}, err
		}
	}
	if path[len(path)-1] == '/' && at.node != nil && at.node.kind != Directory {
		return target{}, NotDir
	}
	return at, nil
}

// existing is like find, but returns NotExist if there is nothing.
func (d *Disk) existing(path string) (target, error) {
	at, err := d.find(path)
	if err == nil && at.node == nil {
		err = NotExist
	}
	return at, err
}

// enter resolves one name of a path.
func (d *Disk) enter(from *node, name string) (target, error) {
	switch {
	case from == nil:
		return target{}, NotExist
	case from.kind != Directory:
		return target{}, NotDir
	case name == ".":
		return target{node: from}, nil
	case name == ".." && from == d.root:
		return target{}, Invalid
	case name == "..":
		return target{node: from.parent}, nil
	case len(name) > maxName:
		return target{}, NameTooLong
	}
	return target{dir: from, name: name, node: from.names[name]}, nil
}
