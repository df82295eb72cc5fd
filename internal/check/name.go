package check

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// Names appear in paths, keys, file names, tables and logs. They may use any script, but
// have only one spelling: names that look the same are the same.

// maxNameBytes fits a key, a path segment and a table row. It allows 128 ASCII letters, 64
// Greek or Cyrillic ones, and 42 of most others.
const maxNameBytes = 128

const nameForm = "letters, digits, '_', '-' and '.'"

// Name rejects an invalid name of a job or another definition. Names made only of dots would be lost when paths are
// normalized.
func Name(field, name string) error {
	switch {
	case name == "":
		return Missingf(field, "expected 1 to %d %s", maxNameBytes, nameForm)
	case len(name) > maxNameBytes:
		return At(
			Valuef(field, "%s of %d bytes: must be at most %d", Quote(name), len(name), maxNameBytes), field, name,
		)
	case name == "." || name == "..":
		return Entryf(field, name, "is a directory name in paths; add a letter or a digit")
	}
	before := ' '
	for i, r := range name {
		if !nameRune(r, before) {
			return Entryf(field, name, "%s at byte %d is not allowed; use %s", QuoteCharacter(name[i:]), i, nameForm)
		}
		before = r
	}
	if plain := plainName(name); plain != name {
		return Entryf(field, name, "contains look-alike characters; write %s", Quote(plain))
	}
	return nil
}

// IsNameByte reports whether an ASCII character may appear in a name.
func IsNameByte(b byte) bool {
	letter := ('a' <= b && b <= 'z') || ('A' <= b && b <= 'Z')
	digit := '0' <= b && b <= '9'
	return letter || digit || b == '_' || b == '-' || b == '.'
}

// nameRune accepts letters and digits of any script, and combining marks after a letter. Blank
// letters are rejected.
func nameRune(r, before rune) bool {
	switch {
	case r < utf8.RuneSelf:
		return IsNameByte(byte(r))
	case unicode.In(r, unicode.Other_Default_Ignorable_Code_Point, unicode.Variation_Selector):
		return false
	case unicode.IsMark(r):
		return unicode.IsLetter(before) || unicode.IsMark(before)
	}
	return unicode.IsLetter(r) || unicode.IsDigit(r)
}

// plainName returns the accepted spelling of a name: é as one character, and full-width or
// mathematical letters and ligatures as ASCII.
func plainName(name string) string {
	if isASCII(name) {
		return name
	}
	var plain strings.Builder
	for _, r := range name {
		if ascii := norm.NFKC.String(string(r)); r >= utf8.RuneSelf && isASCII(ascii) {
			plain.WriteString(ascii)
		} else {
			plain.WriteRune(r)
		}
	}
	return norm.NFC.String(plain.String())
}

func isASCII(text string) bool {
	return strings.IndexFunc(text, func(r rune) bool { return r >= utf8.RuneSelf }) < 0
}

// lookAlikes are letters that look the same in three scripts.
const lookAlikes = "aceijopsxyABCEHIJKMNOPSTXYZ" + "асеіјорѕхуАВСЕНІЈКМОРЅТХУ" + "ονΑΒΕΖΗΙΚΜΝΟΡΤΥΧ"

var likeScripts = []struct {
	name    string
	letters *unicode.RangeTable
}{{"Greek", unicode.Greek}, {"Cyrillic", unicode.Cyrillic}, {"Latin", unicode.Latin}}

// WarnName warns of a word that mixes scripts that look alike: backup with a Cyrillic а is not
// the job backup.
func WarnName(name string) string {
	for _, word := range strings.FieldsFunc(name, func(r rune) bool { return !unicode.IsLetter(r) }) {
		scripts := 0
		alikeScript := ""
		fewest := len(word)
		for _, script := range likeScripts {
			letters, alike := 0, true
			for _, r := range word {
				if unicode.Is(script.letters, r) {
					letters++
					alike = alike && strings.ContainsRune(lookAlikes, r)
				}
			}
			if letters > 0 {
				scripts++
			}
			if letters > 0 && letters < fewest && alike {
				alikeScript, fewest = script.name, letters
			}
		}
		if scripts > 1 && alikeScript != "" {
			return "name: " + Quote(word) + " mixes scripts: some of its letters are " + alikeScript + " look-alikes"
		}
	}
	return ""
}

// maxMemberName is short enough for certificates, URL paths and tables.
const maxMemberName = 128

// MemberName checks the name of a member. The error has code Invalid, and does not repeat the name.
func MemberName(name string) error {
	if len(name) > maxMemberName || strings.Trim(name, ".") == "" {
		return Invalidf("expected 1 to %d letters, digits, '-', '.' and '_'", maxMemberName)
	}
	for i, r := range name {
		if r > unicode.MaxASCII || !IsNameByte(byte(r)) {
			return Invalidf("%q at byte %d: expected letters, digits, '-', '.' and '_'", r, i)
		}
	}
	return nil
}
