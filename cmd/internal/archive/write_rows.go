package archive

import (
	"bytes"
	"context"
	"path"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// repairFor is how long a write may go on to other days that the indexes lack. Later writes continue.
const repairFor = 10 * time.Second

// WriteRows stores a file of rows under a name in the folder of their day, and enters it in the indexes. It may be
// repeated, and must be after an error. Calls for one archive should not overlap, or the indexes need a repair, which
// later writes make.
func WriteRows(ctx context.Context, b Bucket, name string, rows []*orrerypb.ArchiveRow) error {
	folder, base := path.Split(name)
	if startOf(folder).IsZero() || len(rows) == 0 {
		return orrery.Invalidf("write %s: expected rows, and a name in a folder such as runs/2027/03/03/", name)
	}
	data, entry, err := encodeFile(rows)
	if err != nil {
		return failure("write", name, err)
	}
	if err := b.Put(ctx, name, bytes.NewReader(data)); err != nil {
		return err
	}
	root, err := readIndex[summary](ctx, b, rootIndex)
	if err != nil {
		return err
	}
	if err := indexDay(ctx, b, root, folder, map[string]fileEntry{base: entry}); err != nil {
		return err
	}
	days, err := listDays(ctx, b)
	if err != nil {
		return err
	}
	repairs, cancel := context.WithTimeout(ctx, repairFor)
	defer cancel()
	for _, other := range slices.DeleteFunc(unsummarized(days, root), func(f string) bool { return f == folder }) {
		if indexDay(repairs, b, root, other, nil) != nil {
			break // the rows of this file do not depend on it
		}
	}
	return writeIndex(ctx, b, rootIndex, root)
}

// indexDay brings the index of a day up to date, and its summary in root. A day with a file that cannot be described
// gets no summary, so that readers come across that file.
func indexDay(ctx context.Context, b Bucket, root map[string]summary, folder string, known map[string]fileEntry) error {
	d, err := loadDay(ctx, b, folder, known)
	if err != nil {
		return err
	}
	if len(d.files) > 0 {
		root[folder] = d.summary()
	}
	for name := range d.damaged {
		delete(d.files, name)
		delete(root, folder)
	}
	if !d.stale {
		return nil
	}
	return writeIndex(ctx, b, folder+indexName, d.files)
}
