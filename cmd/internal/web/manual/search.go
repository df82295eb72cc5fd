package manual

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// Sections are ranked by BM25F: a term counts by its rarity and by where it stands, and each repetition counts less.
// TestQuestionsFindTheirAnswers_golden measures the weights.
const (
	headingWeight = 5   // of a term in the heading, where one in the text has 1
	titleWeight   = 1.5 // in the title of the page
	linkWeight    = 1   // in a link to the section

	synonymWeight   = 0.7 // of a synonym, where the term itself has 1
	pairWeight      = 0.3 // of two terms that are neighbors in the query and in a heading or link
	referenceWeight = 0.6 // of a page for looking up, where one about a task has 1

	saturation   = 2   // BM25's k1
	lengthEffect = 0.6 // BM25's b
)

// maxQuery is how many characters of a query count: a long question. Anybody may search.
const maxQuery = 200

// Hit is a section that a search has found.
type Hit struct {
	Address string `json:"address"` // PAGE or PAGE#ANCHOR
	Title   string `json:"title"`   // of the page and the section
	Excerpt string `json:"excerpt"`
}

// index finds sections by their terms.
type index struct {
	weights  map[string]map[*section]float64 // by term
	terms    []string                        // sorted
	synonyms map[string][]string
	sections int
}

func newIndex(sections []*section) *index {
	x := &index{weights: map[string]map[*section]float64{}, synonyms: synonymsByTerm(), sections: len(sections)}
	texts := map[*section][]string{}
	described := map[string][]string{} // the texts of links, by their address
	var averageLength float64
	for _, s := range sections {
		texts[s] = termsOf(strings.Join(s.lines, " "))
		averageLength += float64(len(texts[s])) / float64(len(sections))
		for _, l := range s.links {
			described[l.Address] = append(described[l.Address], strings.ToLower(l.about))
		}
	}
	for _, s := range sections {
		if s.page.Name == Contents {
			continue
		}
		x.add(s, texts[s], 1/(1-lengthEffect+lengthEffect*float64(len(texts[s]))/averageLength))
		x.add(s, withPairs(termsOf(s.Heading)), headingWeight)
		x.add(s, termsOf(s.page.Title), titleWeight)
		for _, about := range distinct(described[s.address()]) {
			x.add(s, withPairs(termsOf(about)), linkWeight)
		}
	}
	x.terms = slices.Sorted(maps.Keys(x.weights))
	return x
}

func withPairs(terms []string) []string { return slices.Concat(terms, pairsOf(terms)) }

func distinct(terms []string) []string { return slices.Compact(slices.Sorted(slices.Values(terms))) }

func (x *index) add(s *section, terms []string, weight float64) {
	for _, term := range terms {
		if x.weights[term] == nil {
			x.weights[term] = map[*section]float64{}
		}
		x.weights[term][s] += weight
	}
}

// Search returns the sections that best answer some words or a question, at most limit of them, the best first.
func (b *Book) Search(query string, limit int) []Hit {
	scores := map[*section]float64{}
	sought := map[string]float64{}
	for _, variants := range b.index.parse(query) {
		for s, score := range b.index.scores(variants) {
			scores[s] += score * weightOf(s.page)
		}
		for variant, worth := range variants {
			sought[variant] = max(sought[variant], worth)
		}
	}
	found := slices.SortedFunc(maps.Keys(scores), func(s, t *section) int {
		return cmp.Or(cmp.Compare(scores[t], scores[s]), cmp.Compare(s.page.Name, t.page.Name), s.start-t.start)
	})
	hits := []Hit{}
	for _, s := range found[:min(len(found), limit)] {
		hit := Hit{Address: s.address(), Title: s.page.Title, Excerpt: excerpt(s, sought)}
		if s.Heading != s.page.Title {
			hit.Title += " › " + s.Heading
		}
		hits = append(hits, hit)
	}
	return hits
}

func shortened(query string) string { return fmt.Sprintf("%.*s", maxQuery, query) }

// parse returns the variants of each term of a query, and its pairs.
func (x *index) parse(query string) (all []map[string]float64) {
	terms := termsOf(shortened(query))
	for _, term := range distinct(terms) {
		all = append(all, x.variants(term))
	}
	for _, pair := range distinct(pairsOf(terms)) {
		all = append(all, map[string]float64{pair: pairWeight * x.rarity(pair)})
	}
	return all
}

// variants returns the terms that stand for one of a query, with what each is worth.
func (x *index) variants(term string) map[string]float64 {
	if x.weights[term] == nil && x.synonyms[term] == nil {
		term = x.guess(term)
	}
	all := map[string]float64{}
	for _, synonym := range x.synonyms[term] {
		all[synonym] = synonymWeight * min(x.rarity(synonym), x.rarity(term))
	}
	all[term] = x.rarity(term)
	return all
}

// guess returns the term that an unfinished or mistyped one may mean, or "". It trusts the first two letters.
func (x *index) guess(term string) string {
	if longer := x.withPrefix(term); len(longer) > 0 {
		return slices.MaxFunc(longer, func(a, b string) int { return len(x.weights[a]) - len(x.weights[b]) })
	}
	return check.Nearest(term, x.withPrefix(fmt.Sprintf("%.2s", term)))
}

func (x *index) withPrefix(prefix string) []string {
	from, _ := slices.BinarySearch(x.terms, prefix)
	to, _ := slices.BinarySearch(x.terms, prefix+"\xff")
	return x.terms[from:to]
}

// rarity is the inverse document frequency of a term.
func (x *index) rarity(term string) float64 {
	return math.Log(float64(x.sections+1) / (float64(len(x.weights[term])) + 0.5))
}

// scores rates each section by the best of the variants that it has.
func (x *index) scores(variants map[string]float64) map[*section]float64 {
	best := map[*section]float64{}
	for term, worth := range variants {
		for s, weight := range x.weights[term] {
			best[s] = max(best[s], worth*weight/(weight+saturation))
		}
	}
	return best
}

// references are pages that mention nearly every subject, without saying how to do it.
var references = []string{"benchmarks", "cli", "glossary", "limits", "rules", "searches", "simulator"}

func weightOf(p *page) float64 {
	if slices.Contains(references, p.Name) || strings.HasSuffix(p.Name, "reference") {
		return referenceWeight
	}
	return 1
}

// An excerpt fills two lines, and begins shortly before the first word that was sought.
const (
	excerptWords = 30
	wordsBefore  = 10
)

// excerpt returns a part of the line whose terms are worth most.
func excerpt(s *section, sought map[string]float64) string {
	worthOf := func(text string) (sum float64) {
		for _, term := range distinct(termsOf(text)) {
			sum += sought[term]
		}
		return sum
	}
	var words []string
	best := -1.0
	for _, line := range s.lines {
		if worth := worthOf(line); worth > best && line != "" {
			words, best = strings.Fields(line), worth
		}
	}
	first := slices.IndexFunc(words, func(one string) bool { return worthOf(one) > 0 })
	if skipped := min(first-wordsBefore, len(words)-excerptWords); skipped > 0 {
		words = words[skipped:]
		words[0] = "…" + words[0]
	}
	if len(words) > excerptWords {
		return strings.Join(words[:excerptWords], " ") + "…"
	}
	return strings.Join(words, " ")
}
