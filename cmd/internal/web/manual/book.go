// Package manual turns the Markdown pages of the folder docs into a site with a search, and into text for terminals.
//
// The pages are written for GitHub, and keep its anchors. The program hands them in, so that only the program is
// compiled again when one changes. All addresses are relative, since a proxy may serve the site under a prefix.
package manual

import (
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

// Contents is the name of the page that lists the others: each of its sections is a group of links.
const Contents = "README"

// Book is a parsed manual. It is immutable.
type Book struct {
	pages  map[string]*page // by the name of the file, without its folder and .md
	groups []group
	index  *index
}

// group is a section of the contents.
type group struct {
	Title string
	Links []link
}

// link leads to a page or a section.
type link struct {
	Text    string
	Address string // PAGE or PAGE#ANCHOR
	about   string // what describes the target: the text, or the whole item of a list that it begins
}

// Open reads the pages in a folder and in those directly below it. Links that leave them lead to the repository, at the given version if
// that is a release. It fails if a page cannot be read, two have one name, or the contents are missing.
func Open(files fs.FS, version string) (*Book, error) {
	b := &Book{pages: map[string]*page{}}
	var sections []*section
	for _, file := range pageFiles(files) {
		source, err := fs.ReadFile(files, file)
		if err != nil {
			return nil, err
		}
		p, err := parsePage(file, source, sourceAddress(version))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		if other := b.pages[p.Name]; other != nil {
			return nil, fmt.Errorf("%s has the same name as %s", file, other.file)
		}
		b.pages[p.Name] = p
		sections = append(sections, p.Sections...)
	}
	if b.pages[Contents] == nil {
		return nil, fmt.Errorf("the manual has no %s.md", Contents)
	}
	for _, s := range b.pages[Contents].Sections {
		if s.Level > 1 && len(s.items) > 0 {
			b.groups = append(b.groups, group{s.Heading, s.items})
		}
	}
	b.index = newIndex(sections)
	return b, nil
}

var release = regexp.MustCompile(`^\d+\.\d+\.\d+$`)

// sourceAddress returns where the files of a version are published.
func sourceAddress(version string) string {
	const repository = "https://github.com/orrery-scheduler/orrery/blob/"
	if release.MatchString(version) {
		return repository + "v" + version + "/"
	}
	return repository + "main/"
}

// Pages returns the names of the pages that [Open] reads, sorted.
func Pages(files fs.FS) (names []string) {
	for _, file := range pageFiles(files) {
		names = append(names, nameOf(file))
	}
	slices.Sort(names)
	return names
}

func pageFiles(files fs.FS) []string {
	return slices.Concat(must(fs.Glob(files, "*.md")), must(fs.Glob(files, "*/*.md")))
}

// nameOf returns the name of the page in a file. It has no folder, so that an address outlasts a move.
func nameOf(file string) string { return strings.TrimSuffix(path.Base(file), ".md") }

// comment matches the marks that generators and tests leave in the pages.
var comment = regexp.MustCompile(`(?m)^<!--.*-->\n`)

// Text returns the Markdown of PAGE, or of the section PAGE#ANCHOR with those below it. PAGE may have a folder and end with
// .md, as in the pages' own links.
func (b *Book) Text(address string) (text string, found bool) {
	name, anchor, _ := strings.Cut(address, "#")
	p := b.pages[nameOf(name)]
	if p == nil || strings.Contains(name, " ") { // a question may end like a path
		return "", false
	}
	source, found := p.sourceOf(anchor)
	return strings.TrimSpace(comment.ReplaceAllString(string(source), "")), found
}
