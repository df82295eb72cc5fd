package archive

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"path"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/pace"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const (
	// repairFor is how long a write may read files and days that the indexes lack. Later writes continue.
	repairFor = 10 * time.Second

	// surveyedFiles is how many files of a day each lead to a look at all other days: more than one an hour. A busy
	// cluster writes thousands, and has much to list.
	surveyedFiles = 32

	// checkDayEvery is how many further files of a day share one check of its whole index, which grows to megabytes.
	checkDayEvery = 32

	// maxUnread files end the look at other days: it has reached the days that are in cold storage.
	maxUnread = 100
)

// WriteRows stores a file of rows under a name in the folder of their day, and enters it in the indexes. It may be
// repeated, and must be after an error. The storage need not allow overwriting. Calls for one archive should not
// overlap, or the indexes need a repair, which later writes make.
func WriteRows(ctx context.Context, b Bucket, name string, rows []*orrerypb.ArchiveRow) error {
	return writeRows(ctx, b, name, rows, pace.Pace{})
}

// writeRows is [WriteRows] at a pace.
func writeRows(ctx context.Context, b Bucket, name string, rows []*orrerypb.ArchiveRow, p pace.Pace) error {
	folder, base := path.Split(name)
	if startOf(folder).IsZero() || len(rows) == 0 {
		return check.Invalidf("write %s: expected rows, and a name in a folder such as runs/2027/03/03/", name)
	}
	entry, err := putFile(ctx, b, name, rows, p)
	if err != nil {
		return err
	}
	listed, err := b.List(ctx, folder)
	if err != nil {
		return err
	}
	if next := lastPart(listed) + 1; next > surveyedFiles && next%checkDayEvery != 0 {
		return extendDay(ctx, b, folder, listed, map[string]fileEntry{base: entry})
	}
	repairs, cancel := context.WithTimeout(ctx, repairFor)
	defer cancel()
	c := newCatalog(b)
	d, err := c.loadDay(repairs, folder, slices.DeleteFunc(listed, func(o Object) bool { return o.Name == base }))
	if d.files == nil { // other files that cannot be described now are left to the next write
		return err
	}
	if indexed := d.files[base]; indexed.size() != entry.size() {
		d.files[base] = entry
		d.added[base] = entry
	}
	if err := d.index.add(ctx, b, d.added); err != nil {
		return err
	}
	if len(d.files) <= surveyedFiles {
		_ = c.indexAllDays(ctx, repairs, folder) // the rows of this file do not depend on it
	}
	return nil
}

// extendDay adds entries to the index of a day. It reads only the parts that the new one merges, and repairs nothing.
func extendDay(ctx context.Context, b Bucket, folder string, listed listing, added map[string]fileEntry) error {
	x := index[fileEntry]{folder: folder, last: lastPart(listed)}
	for number := x.last; number > x.partBefore(x.last+1); number = x.partBefore(number) {
		entries, _, err := readIndexObject[fileEntry](ctx, b, folder+partName(number))
		if IsAway(err) {
			return err
		}
		x.parts = slices.Insert(x.parts, 0, part[fileEntry]{number, entries})
	}
	return x.add(ctx, b, added)
}

// putFile stores rows, and returns the entry of the file that has them.
func putFile(ctx context.Context, b Bucket, name string, rows []*orrerypb.ArchiveRow, p pace.Pace) (fileEntry, error) {
	data, entry, err := encodeFile(ctx, rows, p)
	if err != nil {
		return entry, failure("write", name, err)
	}
	entry.Distinct = areDistinct(executionsIn(rows))
	putErr := b.Put(ctx, name, bytes.NewReader(data))
	if !IsRefused(putErr) {
		return entry, putErr
	}
	// An earlier try may have stored it: by a release that encodes differently, or so long ago that it is cold.
	switch data, err := Read(ctx, b, name, maxFileBytes); {
	case err == nil:
		stored, numbers, err := decodeFile(data)
		slices.Sort(numbers)
		if err == nil && slices.Equal(numbers, slices.Sorted(slices.Values(numbersOf(rows)))) &&
			stored.Executions == entry.Executions && stored.Audit == entry.Audit {
			return stored, nil
		}
	case IsRefused(err):
		listed, err := b.List(ctx, folderOf(name))
		if err == nil && slices.Contains(listed, Object{path.Base(name), entry.size()}) {
			return entry, nil
		}
	}
	return entry, putErr
}

// indexAllDays brings the indexes of all days up to date, and their entries in that of runs/. It reads until repairs
// ends. The latest day gets no entry, as it still grows; nor does one that lacks something, so that readers notice.
// current is a day whose index was just written.
func (c *catalog) indexAllDays(ctx, repairs context.Context, current string) error {
	root, years, err := c.loadRoot(repairs)
	if err != nil {
		return err
	}
	all, err := takeInventory(repairs, c.bucket, years)
	if err != nil || len(all.days) == 0 {
		return err
	}
	folders := slices.Sorted(maps.Keys(all.days))
	latest := folders[len(folders)-1]
	indexed, changes := root.entries(), map[string]dayEntry{}
	unread := 0
	for _, folder := range slices.Backward(folders) {
		listed := all.days[folder]
		files := listed.files()
		if len(files) == 0 || digestOf(listed) == indexed[folder].Checked || (folder == latest && folder == current) {
			continue
		}
		d, loadErr := c.loadDay(repairs, folder, listed)
		if err = cmp.Or(d.index.add(ctx, c.bucket, d.added), loadErr); err != nil {
			break
		}
		entry := summarize(folder, d.files)
		entry.Checked = digestOf(listed)
		if folder != latest && entry.Digest == digestOf(files) && entry.covers(indexed[folder].summary) {
			changes[folder] = entry
		}
		unread += len(d.unread)
		if unread > maxUnread {
			break
		}
	}
	return cmp.Or(root.add(ctx, c.bucket, changes), err)
}
