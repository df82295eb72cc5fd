package archive

import (
	"cmp"
	"context"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

// RowsFolder holds the files of rows and their indexes.
const RowsFolder = "runs/"

const (
	dayLayout  = RowsFolder + "2006/01/02/"
	rowsSuffix = ".jsonl.gz"

	// parallelReads hides the latency of S3 without flooding a small server.
	parallelReads = 24

	// maxWalkedPages of a month follow each other. The days of a larger one are listed in parallel.
	maxWalkedPages = 3
)

// listing has the objects of a folder, sorted by name.
type listing []Object

func (l listing) sizeOf(name string) (size int64, has bool) {
	i, has := slices.BinarySearchFunc(l, name, func(o Object, name string) int { return strings.Compare(o.Name, name) })
	if !has {
		return 0, false
	}
	return l[i].Size, true
}

// files returns the files of rows.
func (l listing) files() listing {
	return slices.DeleteFunc(slices.Clone(l), func(o Object) bool { return !strings.HasSuffix(o.Name, rowsSuffix) })
}

var numberedFolder = regexp.MustCompile(`^[0-9]{2,4}/$`)

// numbered returns the years, months or days in the listing of a folder, by their full names.
func (l listing) numbered(folder string) (inner []string) {
	for _, o := range l {
		if numberedFolder.MatchString(o.Name) {
			inner = append(inner, folder+o.Name)
		}
	}
	return inner
}

// refusals say why the folders of some years, months or days cannot be listed.
type refusals map[string]error

// note keeps the error of a listing if that was refused, and returns any other.
func (r refusals) note(folder string, err error) error {
	if !IsRefused(err) {
		return err
	}
	r[folder] = err
	return nil
}

// above returns the refusal that hides a file or a day, or nil.
func (r refusals) above(name string) error {
	day := path.Dir(name)
	month := path.Dir(day)
	return cmp.Or(r[day+"/"], r[month+"/"], r[path.Dir(month)+"/"])
}

// after returns a refusal that may hide files of a later day than that of a file, or nil.
func (r refusals) after(file string) error {
	for _, folder := range slices.Sorted(maps.Keys(r)) {
		if folder > file {
			return r[folder]
		}
	}
	return nil
}

// listNumbered returns the years, months or days in some folders, oldest first. It adds to refused.
func listNumbered(ctx context.Context, b Bucket, folders []string, refused refusals) (inner []string, _ error) {
	var mu sync.Mutex
	err := inParallel(ctx, folders, func(ctx context.Context, folder string) error {
		listed, err := b.List(ctx, folder)
		mu.Lock()
		defer mu.Unlock()
		inner = append(inner, listing(listed).numbered(folder)...)
		return refused.note(folder, err)
	})
	slices.Sort(inner)
	return inner, err
}

// listDays returns the folders of all days, oldest first. It adds to refused.
func listDays(ctx context.Context, b Bucket, refused refusals) (folders []string, err error) {
	folders = []string{RowsFolder}
	for range 3 { // years, months, days
		if folders, err = listNumbered(ctx, b, folders, refused); err != nil {
			return nil, err
		}
	}
	return slices.DeleteFunc(folders, func(folder string) bool { return startOf(folder).IsZero() }), nil
}

// inventory is what the folders of days hold.
type inventory struct {
	days     map[string]listing
	refused  refusals
	requests int // about how many it took
}

// takeInventory lists all days of some years.
func takeInventory(ctx context.Context, b Bucket, years []string) (inventory, error) {
	all := inventory{days: map[string]listing{}, refused: refusals{}, requests: 1 + len(years)}
	months, err := listNumbered(ctx, b, years, all.refused)
	if err != nil {
		return all, err
	}
	var mu sync.Mutex
	var unwalked []string
	err = inParallel(ctx, months, func(ctx context.Context, month string) error {
		days, pages := walkMonth(ctx, b, month)
		mu.Lock()
		defer mu.Unlock()
		all.requests += pages
		maps.Copy(all.days, days)
		if days == nil {
			unwalked = append(unwalked, month)
		}
		return nil
	})
	if err != nil {
		return all, err
	}
	days, err := listNumbered(ctx, b, unwalked, all.refused)
	if err != nil {
		return all, err
	}
	err = inParallel(ctx, days, func(ctx context.Context, folder string) error {
		listed, err := b.List(ctx, folder)
		mu.Lock()
		defer mu.Unlock()
		all.requests += 1 + len(listed)/WalkPage
		if err == nil {
			all.days[folder] = listed
		}
		return all.refused.note(folder, err)
	})
	maps.DeleteFunc(all.days, func(folder string, _ listing) bool { return startOf(folder).IsZero() })
	return all, err
}

// walkMonth returns the listings of a month's days. They are nil if it has too many objects, or after an error: one
// forbidden folder ends a walk.
func walkMonth(ctx context.Context, b Bucket, month string) (days map[string]listing, pages int) {
	days = map[string]listing{}
	for after := "0"; pages < maxWalkedPages; {
		pages++
		page, err := b.Walk(ctx, month, after)
		if err != nil {
			break
		}
		for _, o := range page {
			folder, name := path.Split(month + o.Name)
			days[folder] = append(days[folder], Object{name, o.Size})
			after = o.Name
		}
		if len(page) < WalkPage {
			return days, pages
		}
	}
	return nil, pages
}

// has reports whether a file is listed, by its full name.
func (v inventory) has(file string) bool {
	folder, name := path.Split(file)
	_, has := v.days[folder].sizeOf(name)
	return has
}

// startOf returns the start of a folder's day, or zero if it is not that of a day.
func startOf(folder string) time.Time {
	start, _ := time.Parse(dayLayout, folder)
	return start
}

// endOf returns when the year, month or day of a folder is over.
func endOf(folder string) time.Time {
	if year := startOf(folder + "01/01/"); !year.IsZero() {
		return year.AddDate(1, 0, 0)
	}
	if month := startOf(folder + "01/"); !month.IsZero() {
		return month.AddDate(0, 1, 0)
	}
	return startOf(folder).AddDate(0, 0, 1)
}

// inParallel calls do for all items, and returns the first error.
func inParallel[T any](ctx context.Context, items []T, do func(context.Context, T) error) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(parallelReads)
	for _, item := range items {
		group.Go(func() error { return do(ctx, item) })
	}
	return group.Wait()
}
