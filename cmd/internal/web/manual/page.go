package manual

import (
	"bytes"
	"fmt"
	"html/template"
	"path"
	"slices"
	"strings"
	"unicode"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/text"
	"github.com/yuin/goldmark/util"

	"github.com/orrery-scheduler/orrery/cmd/internal/api/schema"
)

// page is one file of the manual.
type page struct {
	Name     string
	Title    string
	HTML     template.HTML
	Sections []*section
	file     string // its path below the folder docs
	source   []byte
}

// section is a heading with the text up to the next one.
type section struct {
	Heading string
	Anchor  string
	Level   int

	page  *page
	start int      // offset of the heading's line in the source
	lines []string // its paragraphs, items, rows and blocks of code, as plain text
	links []link   // within the manual
	items []link   // those of the links that begin an item of a list
}

// address returns PAGE#ANCHOR, or PAGE for the top of a page.
func (s *section) address() string {
	if s == s.page.Sections[0] {
		return s.page.Name
	}
	return s.page.Name + "#" + s.Anchor
}

// parsePage renders a page. HTML in it is left out. repository is the address of the files outside the manual.
func parsePage(file string, source []byte, repository string) (*page, error) {
	// The content security policy forbids the default, an attribute style.
	tables := extension.NewTable(extension.WithTableCellAlignMethod(extension.TableCellAlignAttribute))
	markdown := goldmark.New(goldmark.WithExtensions(tables, extension.Strikethrough))
	document := markdown.Parser().Parse(text.NewReader(source))
	p := &page{Name: nameOf(file), Title: nameOf(file), file: file, source: source}
	current := &section{page: p} // text above the first heading is in no section
	for block := document.FirstChild(); block != nil; block = block.NextSibling() {
		if heading, ok := block.(*ast.Heading); ok && heading.Lines().Len() > 0 {
			current = p.addSection(heading)
		} else {
			current.addText(block)
		}
		visit(block, func(node ast.Node) {
			switch node := node.(type) {
			case *ast.Link:
				current.resolve(node, repository)
			case *ast.Image:
				node.Destination = []byte(p.locate(string(node.Destination)))
			}
		})
	}
	var html strings.Builder
	err := markdown.Renderer().Render(&html, source, document)
	p.HTML = template.HTML(html.String())
	return p, err
}

func (p *page) addSection(heading *ast.Heading) *section {
	s := &section{
		Heading: plainText(heading, p.source),
		Level:   heading.Level,
		page:    p,
		start:   bytes.LastIndexByte(p.source[:heading.Lines().At(0).Start], '\n') + 1,
	}
	s.Anchor = anchorOf(s.Heading)
	for n := 1; p.find(s.Anchor) >= 0; n++ {
		s.Anchor = fmt.Sprintf("%s-%d", anchorOf(s.Heading), n)
	}
	heading.SetAttributeString("id", s.Anchor)
	if len(p.Sections) == 0 {
		p.Title = s.Heading
	}
	p.Sections = append(p.Sections, s)
	return s
}

// find returns the index of a section, or -1.
func (p *page) find(anchor string) int {
	return slices.IndexFunc(p.Sections, func(s *section) bool { return s.Anchor == anchor })
}

// sourceOf returns a section with those below it, or the whole page for "".
func (p *page) sourceOf(anchor string) (source []byte, found bool) {
	if anchor == "" {
		return p.source, true
	}
	at := p.find(anchor)
	if at < 0 {
		return nil, false
	}
	first := p.Sections[at]
	for _, next := range p.Sections[at+1:] {
		if next.Level <= first.Level {
			return p.source[first.start:next.start], true
		}
	}
	return p.source[first.start:], true
}

// anchorOf returns GitHub's anchor for a heading.
func anchorOf(heading string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == ' ':
			return '-'
		case unicode.IsLetter(r), unicode.IsDigit(r), r == '-', r == '_':
			return unicode.ToLower(r)
		}
		return -1
	}, heading)
}

// addText adds a block as one line, or a list or table as one line for each of its parts.
func (s *section) addText(block ast.Node) {
	first := block.FirstChild()
	if first == nil || first.Type() == ast.TypeInline {
		s.lines = append(s.lines, plainText(block, s.page.source))
		return
	}
	for part := first; part != nil; part = part.NextSibling() {
		s.lines = append(s.lines, plainText(part, s.page.source))
	}
}

// locate returns the path below the folder docs of a file that the page links to. "" is the page itself.
func (p *page) locate(link string) string {
	if link == "" {
		return p.file
	}
	return path.Join(path.Dir(p.file), link)
}

// resolve turns a link between files into one between addresses, and records it.
func (s *section) resolve(a *ast.Link, repository string) {
	link, _, _ := strings.Cut(string(a.Destination), "#")
	anchor := strings.TrimPrefix(string(a.Destination), link) // with its #
	file := s.page.locate(link)
	folder, _, _ := strings.Cut(path.Dir(file), "/")
	switch {
	case strings.Contains(link, ":"):
		markOutside(a, "Outside the manual")
	case folder == "pictures":
		a.Destination = []byte(file)
	case file == schema.File:
		a.Destination = []byte("../../" + file) // the API serves it
	case path.Ext(file) == ".md" && folder != ".." && folder != "dev": // the program has no pages for developers
		a.Destination = []byte(nameOf(file) + anchor)
		s.addLink(a)
	default:
		a.Destination = []byte(repository + path.Join("docs", file) + anchor)
		markOutside(a, path.Join("docs", file)+" in the source code, on GitHub")
	}
}

func markOutside(a *ast.Link, title string) {
	a.Title = []byte(title)
	a.SetAttributeString("class", "outside")
}

func (s *section) addLink(a *ast.Link) {
	label := plainText(a, s.page.source)
	l := link{Text: label, Address: string(a.Destination), about: label}
	if a.PreviousSibling() == nil && a.Parent().Parent().Kind() == ast.KindListItem {
		l.about = plainText(a.Parent(), s.page.source)
		s.items = append(s.items, l)
	}
	s.links = append(s.links, l)
}

// plainText returns what a reader sees of a node, in one line.
func plainText(node ast.Node, source []byte) string {
	var out strings.Builder
	visit(node, func(node ast.Node) {
		if node.Type() == ast.TypeBlock {
			out.WriteByte(' ')
		}
		switch node := node.(type) {
		case *ast.Text:
			out.Write(util.UnescapePunctuations(node.Value(source)))
			if node.SoftLineBreak() || node.HardLineBreak() {
				out.WriteByte(' ')
			}
		case *ast.FencedCodeBlock, *ast.CodeBlock:
			out.Write(node.Lines().Value(source))
		}
	})
	return strings.Join(strings.Fields(out.String()), " ")
}

// visit calls f for a node and all below it, in the order of the text.
func visit(node ast.Node, f func(ast.Node)) {
	f(node)
	for child := node.FirstChild(); child != nil; child = child.NextSibling() {
		visit(child, f)
	}
}
