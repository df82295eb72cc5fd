package offload

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

const (
	// maxFound bounds the attempts that Find returns, to about 10 MB.
	maxFound = 100_000

	// maxFindPages and maxFindPacks bound what Find lists and reads of one member, to what takes some seconds.
	maxFindPages, maxFindPacks = 100, 2000

	// maxShelfPages bounds the listing of a shelf's ranges, which only saves requests.
	maxShelfPages = 4
)

var errTooMuch = check.Invalidf("the archive has too much output of these executions: expected a smaller range of ids")

// Stored is an attempt with output in the archive. A remote worker may claim any attempt.
type Stored struct {
	ID execution.AttemptID
	Origin
}

// Found is what [Reader.Find] has found.
type Found struct {
	Attempts []Stored // by id; of equal ones, ordinary members come first
	Unread   error    // names a pack that may have more; nil: there is none
}

// Find returns the attempts of the executions from low to high that have output in the archive, on any member. It takes
// a few requests for each member. The error is check.Invalid if there are too many.
func (r *Reader) Find(ctx context.Context, low, high execution.ID) (Found, error) {
	folders, err := r.archive.List(ctx, root)
	if err != nil {
		return Found{}, err
	}
	f := &finder{Reader: r, low: low, high: high, found: map[Stored]bool{}}
	if err := inParallel(ctx, folders, f.searchMember); err != nil {
		return Found{}, err
	}
	attempts := slices.SortedFunc(maps.Keys(f.found), func(a, b Stored) int {
		return cmp.Or(
			compareAttempts(a.ID, b.ID), cmp.Compare(a.Admission, b.Admission), cmp.Compare(a.Member, b.Member),
		)
	})
	return Found{Attempts: attempts, Unread: f.unread}, nil
}

// Locate returns where the output of an attempt is, or for the number 0 that of the part's latest attempt. The error is
// check.NotFound if the archive has none.
func (r *Reader) Locate(ctx context.Context, a execution.AttemptID) (latest Stored, err error) {
	execution, _ := r.executions.at(fmt.Sprint(a.Execution))
	var found Found
	for _, since := range []time.Time{lately(), time.Now()} {
		found, err = execution.get(ctx, since, func() (Found, error) { return r.Find(ctx, a.Execution, a.Execution) })
		for _, s := range found.Attempts {
			matches := s.ID == a || (a.N == 0 && s.ID.Slot == a.Slot)
			if matches && s.ID.N > latest.ID.N {
				latest = s
			}
		}
		if err != nil || latest.ID.N > 0 {
			return latest, err
		}
	}
	return latest, cmp.Or(found.Unread, notSent(root+"*/"+a.String()))
}

// finder is one call of Find.
type finder struct {
	*Reader
	low, high execution.ID

	foundMu sync.Mutex
	found   map[Stored]bool
	unread  error
}

// searchMember searches the folder of a member, and that of each admission in it.
func (f *finder) searchMember(ctx context.Context, folder archive.Object) error {
	name, _ := url.PathUnescape(strings.TrimSuffix(folder.Name, "/"))
	on := Origin{Member: name}
	own := on.folder()
	if own != root+folder.Name {
		return nil // not ours
	}
	for after := remotePrefix; ; after = fmt.Sprint(remotePrefix, on.Admission, "/~") { // ~ follows all its names
		if err := f.search(ctx, on); err != nil {
			return err
		}
		next, err := f.archive.Walk(ctx, own, after)
		if err != nil || len(next) == 0 {
			return err
		}
		former := on.Admission
		_, _ = fmt.Sscanf(next[0].Name, remotePrefix+"%d/", &on.Admission)
		if on.Admission == former || !strings.HasPrefix(own+next[0].Name, on.folder()) {
			return nil
		}
	}
}

func (f *finder) search(ctx context.Context, on Origin) error {
	ranges, err := f.walkRanges(ctx, on, f.low, f.high, maxFindPages)
	if err != nil {
		return err
	}
	packs, err := f.packsOf(ctx, on)
	if err != nil {
		return err
	}
	if err := f.add(on, slices.Collect(maps.Keys(ranges)), nil); err != nil {
		return err
	}
	return inParallel(ctx, packs, func(ctx context.Context, name packName) error {
		if name.first == name.last {
			return f.add(on, []execution.AttemptID{name.first}, nil)
		}
		p, err := f.readPack(ctx, on, name)
		if err != nil && !concernsObject(err) {
			return err
		}
		return f.add(on, slices.Collect(maps.Keys(p)), err)
	})
}

// packsOf returns the packs that may have wanted attempts.
func (f *finder) packsOf(ctx context.Context, on Origin) (names []packName, _ error) {
	toRead := 0
	shelves := numbers{uint64(shelfOf(f.low)), uint64(shelfOf(f.high))}
	err := f.walk(ctx, on.folder()+packsFolder, shelves, maxFindPages, func(object string) {
		name, ok := parsePackName(packsFolder + object)
		if !ok || name.last.Execution < f.low || name.first.Execution > f.high {
			return
		}
		names = append(names, name)
		if name.first != name.last {
			toRead++
		}
	})
	if toRead > maxFindPacks {
		return nil, errTooMuch
	}
	return names, err
}

func (f *finder) add(on Origin, ids []execution.AttemptID, unread error) error {
	f.foundMu.Lock()
	defer f.foundMu.Unlock()
	f.unread = cmp.Or(f.unread, unread)
	for _, id := range ids {
		if f.low <= id.Execution && id.Execution <= f.high {
			f.found[Stored{id, on}] = true
		}
	}
	if len(f.found) > maxFound {
		return errTooMuch
	}
	return nil
}

// rangesOnShelf returns the ranges that an attempt had lately, or nil if they are not known. From the second output of
// a shelf on, it expects a search, and lists all of them at once.
func (r *Reader) rangesOnShelf(ctx context.Context, on Origin, a execution.AttemptID) []rangeName {
	low := a.Execution - a.Execution%shelfSize
	listing, again := r.ranges.at(fmt.Sprint(on.folder(), low))
	if !again {
		return nil
	}
	ranges, _ := listing.get(ctx, lately(), func() (map[execution.AttemptID][]rangeName, error) {
		ctx, cancel := context.WithTimeout(ctx, shelfTimeout)
		defer cancel()
		ranges, _ := r.walkRanges(ctx, on, low, low+shelfSize-1, maxShelfPages) // the rest is listed one by one
		return ranges, nil
	})
	return slices.Clone(ranges[a])
}

// shelfTimeout keeps a listing that only saves requests from costing much time.
const shelfTimeout = 3 * time.Second

// walkRanges returns the ranges of the executions from low to high. After an error, it returns some of them.
func (r *Reader) walkRanges(
	ctx context.Context, on Origin, low, high execution.ID, pages int,
) (map[execution.AttemptID][]rangeName, error) {
	ranges := map[execution.AttemptID][]rangeName{}
	err := r.walk(ctx, on.folder(), numbers{uint64(low), uint64(high)}, pages, func(object string) {
		attempt, file, _ := strings.Cut(object, "/")
		id, isAttempt := parseAttempt(attempt)
		s, isRange := parseRangeName(file)
		if isAttempt && isRange && low <= id.Execution && id.Execution <= high {
			ranges[id] = append(ranges[id], s)
		}
	})
	return ranges, err
}

// numbers is a range, with both ends.
type numbers struct{ low, high uint64 }

// bounds returns the texts between which all names sort that begin with one of the numbers, and a dot or a slash.
func (n numbers) bounds() (after, before string) {
	low, high := fmt.Sprint(n.low), fmt.Sprint(n.high)
	if len(low) != len(high) {
		return "0", ":" // all digits
	}
	return low, high + "0"
}

// walk calls each for the objects below a folder whose names begin with one of some numbers, and for a few others.
func (r *Reader) walk(ctx context.Context, folder string, n numbers, pages int, each func(object string)) error {
	after, before := n.bounds()
	for range pages {
		page, err := r.archive.Walk(ctx, folder, after)
		for _, o := range page {
			each(o.Name)
			after = o.Name
		}
		if err != nil || len(page) < archive.WalkPage || after >= before {
			return err
		}
	}
	return errTooMuch
}
