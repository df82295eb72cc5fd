package offload

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// maxTried bounds the packs that are read for one output. Their ranges overlap if attempts end out of order.
const maxTried = 1000

// OpenShort is [Reader.Open] for an attempt whose result had all of its output. It looks only in packs.
func (r *Reader) OpenShort(ctx context.Context, on Origin, a execution.AttemptID, in Period) (*Output, error) {
	began := time.Now()
	o, err := r.openPacked(ctx, on, a, in, lately())
	if check.CodeOf(err) == check.NotFound {
		return r.openPacked(ctx, on, a, in, began)
	}
	return o, err
}

// openPacked looks for an attempt in the packs that were listed since a time. If it is in none that can be read, the
// error names one that cannot, or else is NotFound.
func (r *Reader) openPacked(
	ctx context.Context, on Origin, a execution.AttemptID, in Period, since time.Time,
) (*Output, error) {
	names, err := r.listPacks(ctx, on, shelfOf(a.Execution), since)
	if err != nil {
		return nil, err
	}
	why, tried := notSent(on.folderOf(a)), 0
	for _, name := range names {
		if !name.mayHave(a) {
			continue
		}
		tried++
		if tried > maxTried {
			return nil, check.Invalidf("more than %d packs in %s may have it", maxTried, on.folder()+packsFolder)
		}
		switch p, err := r.readPack(ctx, on, name); {
		case p[a] != nil:
			if o, err := r.copyLine(p[a], in); !errors.Is(err, errOtherRun) {
				return o, err
			}
		case err != nil && !concernsObject(err):
			return nil, err
		case err != nil:
			why = err
		}
	}
	return nil, why
}

func (r *Reader) copyLine(line []byte, in Period) (*Output, error) {
	a, c, err := decodeLine(line)
	if err != nil {
		return nil, err
	}
	if !in.admits(c) {
		return nil, errOtherRun
	}
	return r.newCopy(a, "", func(j *joiner) error {
		j.addAll(c)
		return nil
	})
}

// listPacks returns the packs of a shelf. Those that begin late come first: a long run makes a pack's range wide.
func (r *Reader) listPacks(ctx context.Context, on Origin, s shelf, since time.Time) ([]packName, error) {
	folder := on.folder() + s.folder()
	listing, _ := r.packNames.at(folder)
	return listing.get(ctx, since, func() (names []packName, _ error) {
		objects, err := r.archive.List(ctx, folder)
		for _, o := range objects {
			if name, ok := parsePackName(s.folder() + o.Name); ok {
				names = append(names, name)
			}
		}
		slices.SortStableFunc(names, func(a, b packName) int { return compareAttempts(b.first, a.first) })
		return names, err
	})
}

// readPack returns a pack. The error is Invalid if that is damaged.
func (r *Reader) readPack(ctx context.Context, on Origin, name packName) (pack, error) {
	path := on.folder() + name.String()
	content, _ := r.packs.at(path)
	return content.get(ctx, lately(), func() (pack, error) {
		data, err := archive.Read(ctx, r.archive, path, maxPack)
		if err != nil {
			return nil, err
		}
		p, err := decodePack(name, data)
		if err != nil {
			return nil, check.Invalidf("%s in the archive is damaged: %v", path, err)
		}
		return p, nil
	})
}
