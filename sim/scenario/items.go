package scenario

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"
)

// Each makes a run of a job several items. At most one of Shards, Items and From is set.
type Each struct {
	Shards int      // the items are only numbered, and have no Name
	Name   string   // of the parameter that has the item
	Items  []string // a fixed list
	From   string   // the path of a result or a parameter that is a JSON list, or a parent whose items go on
}

// Given reports whether a job has the option each.
func (e Each) Given() bool { return e.Shards > 0 || e.Name != "" }

// Parallel is how many items or members of a run work at once. The zero value means all.
type Parallel struct {
	N       int
	Percent bool // N is a percentage of the total
}

// String writes p as a scenario does: 8, 25%.
func (p Parallel) String() string {
	if p.Percent {
		return strconv.Itoa(p.N) + "%"
	}
	return strconv.Itoa(p.N)
}

// List is a result that is a JSON list, for the option each of another job.
type List struct {
	Name        string
	Least, Most int    // items
	Malformed   Chance // that an attempt writes something else
}

// notLists are values that each must refuse.
var notLists = []string{`["a",`, `{"a":1}`, `7`, `a b c`, `null`}

// Text returns the list that an attempt writes. It depends on nothing else, and each item names the attempt.
func (l List) Text(execution uint64, slot, n int) string {
	attempt := fmt.Sprintf("%d-%d-%d", execution, slot, n)
	draw := func(what string, below int) int {
		sum := sha256.Sum256([]byte(attempt + what))
		return int(binary.BigEndian.Uint64(sum[:]) % uint64(below))
	}
	if draw("malformed", int(Always)) < int(l.Malformed) {
		return notLists[draw("kind", len(notLists))]
	}
	items := make([]string, l.Least+draw("length", l.Most-l.Least+1))
	for i := range items {
		items[i] = fmt.Sprintf(`"%s-%d"`, attempt, i)
	}
	return "[" + strings.Join(items, ",") + "]"
}

func readEach(l *line, j *Job) {
	if _, err := strconv.Atoi(l.ahead(0)); err == nil {
		j.Each.Shards = l.count("a number of shards", 1)
		return
	}
	j.Each.Name = l.name("a number of shards, or the name of a parameter")
	switch {
	case l.accept("from"):
		j.Each.From = l.word("a path (such as customers.ids)")
	case l.accept("in"):
		j.Each.Items = l.entries("an item")
	default:
		l.failf("each needs its items, such as: each %s in a, b or each %[1]s from customers.ids", j.Each.Name)
	}
}

func showEach(j *Job) (string, bool) {
	switch e := j.Each; {
	case e.From != "":
		return e.Name + " from " + e.From, true
	case e.Name != "":
		return e.Name + " in " + showEntries(e.Items), true
	}
	return strconv.Itoa(j.Each.Shards), j.Each.Shards > 0
}

func (l *line) share() Parallel { return value(l, "a number or a percentage", parseParallel) }

// readParallel reads the batches of a canary, if there are any, and then the width of the rest.
func readParallel(l *line, j *Job) {
	j.Parallel = l.share()
	for l.accept(",") {
		j.Canary = append(j.Canary, j.Parallel)
		j.Parallel = l.share()
	}
}

func showParallel(j *Job) (string, bool) {
	var steps []string
	for _, batch := range j.Canary {
		steps = append(steps, batch.String())
	}
	return join(append(steps, j.Parallel.String())), j.Parallel.N > 0
}

func readStopAfter(l *line, j *Job) {
	if strings.HasSuffix(l.ahead(0), "%") {
		j.StopAfterPercent = l.share().N
	} else {
		j.StopAfter = l.count("a number of failures", 1)
	}
}

func showStopAfter(j *Job) (string, bool) {
	if j.StopAfterPercent > 0 {
		return strconv.Itoa(j.StopAfterPercent) + "%", true
	}
	return strconv.Itoa(j.StopAfter), j.StopAfter > 0
}

func parseParallel(text string) (Parallel, error) {
	number, percent := strings.CutSuffix(text, "%")
	n, err := strconv.ParseUint(number, 10, 20)
	if err != nil || n == 0 || (percent && n > 100) {
		return Parallel{}, fmt.Errorf("%s is not a number from 1 or a percentage (such as 8 or 25%%)", quote(text))
	}
	return Parallel{int(n), percent}, nil
}

// maxListItems is twice the product's limit, so that a scenario can exceed that.
const maxListItems = 2048

func readList(l *line, j *Job) {
	name := l.name("the name of a result")
	j.Lists = value(l, "a number of items or a range", parseLengths)
	j.Lists.Name = name
	if l.accept("malformed") {
		j.Lists.Malformed = l.chance()
	}
}

func parseLengths(text string) (List, error) {
	lo, hi, isRange := strings.Cut(text, "..")
	if !isRange {
		hi = lo
	}
	least, errLo := strconv.ParseUint(lo, 10, 20)
	most, errHi := strconv.ParseUint(hi, 10, 20)
	if errLo != nil || errHi != nil || least > most || most > maxListItems {
		return List{}, fmt.Errorf("%s is not a number of items (such as 5 or 0..8, up to %d)",
			quote(text), maxListItems)
	}
	return List{Least: int(least), Most: int(most)}, nil
}

func showList(j *Job) (string, bool) {
	l := j.Lists
	text := fmt.Sprintf("%s %d", l.Name, l.Least)
	if l.Most != l.Least {
		text += fmt.Sprintf("..%d", l.Most)
	}
	if l.Malformed > 0 {
		text += " malformed " + l.Malformed.String()
	}
	return text, l.Name != ""
}
