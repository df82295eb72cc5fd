package recording

import (
	"crypto/sha256"
	"encoding/binary"
	"regexp"
	"slices"
	"time"
)

// A masked text keeps its length and punctuation, so all offsets stay valid, and the actors decide as they did with the
// original.

// keptPattern matches the parts of a text that affect decisions: references to secrets, the scheme of an address,
// templates, and what follows certain special characters.
var keptPattern = regexp.MustCompile(`\{\{[^{}]*\}\}|\bsecret://[\w.-]*|\b(?:https?|wss?|amqps?|nats|tls|tcp|udp)://|\b(?:true|false|null)\b|\\u....|\\.|%..|\(\?.|\bexport\s|:514\b`)

// secretKey matches a member of a JSON object whose value refers to a secret. Its key is kept: masked, it could
// equal another key, whose value would then replace the reference.
var secretKey = regexp.MustCompile(`("\w[\w.-]*")\s*:\s*"(?:[^"\\]|\\.)*?(?:secret://|\{\{secret )`)

// action matches a template action. quoted matches a secret's name or a string literal in one.
var (
	action = regexp.MustCompile(`\{\{[^{}]*\}\}`)
	quoted = regexp.MustCompile("secret \\\\?\"[^\"]*\"|\"([^\"]*)\"|`([^`]*)`")
)

// blank replaces letters with x and digits with 1, which keeps addresses, ports and patterns valid.
func blank(b []byte) {
	for _, at := range action.FindAllIndex(b, -1) {
		for _, text := range quoted.FindAllSubmatchIndex(b[at[0]:at[1]], -1) {
			if from, to := max(text[2], text[4]), max(text[3], text[5]); from >= 0 {
				blank(b[at[0]+from : at[0]+to])
			}
		}
	}
	keep := keptPattern.FindAllIndex(b, -1)
	for _, at := range secretKey.FindAllSubmatchIndex(b, -1) {
		keep = append(keep, at[2:4])
	}
	slices.SortFunc(keep, slices.Compare)
	for i, c := range b {
		for len(keep) > 0 && i >= keep[0][1] {
			keep = keep[1:]
		}
		switch {
		case len(keep) > 0 && i >= keep[0][0]:
		case '0' <= c && c <= '9':
			b[i] = '1'
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', c >= 0x80:
			b[i] = 'x'
		}
	}
}

// valuePart matches what a value consists of: syntax that stays, a date, or a word.
var valuePart = regexp.MustCompile(`(\b(?:true|false|null)\b|\b(?:https?|s3|file)://|\\u[[:xdigit:]]{4}|\\["\\/bfnrt])|` +
	`(\b\d{4}-\d\d-\d\d\b)|(?:[[:alnum:]]|[^\x00-\x7f])+`)

// substitute replaces each word by one that looks random without the key. Equal words get equal substitutes and others
// do not, so items stay distinct, and a value stays one of its parameter's choices. Numbers, dates and JSON stay valid.
func (m *Mask) substitute(b []byte) {
	for _, at := range valuePart.FindAllSubmatchIndex(b, -1) {
		switch part := b[at[0]:at[1]]; {
		case at[2] >= 0:
		case at[4] >= 0:
			sum := m.sum(0, len(part), part, 0)
			days := int(binary.LittleEndian.Uint16(sum[:]))
			copy(part, time.Date(1970, 1, 1+days, 0, 0, 0, 0, time.UTC).Format(time.DateOnly))
		case m.key == nil:
			blank(part)
		default:
			m.permute(part)
		}
	}
}

// permute encrypts a word with a Feistel network, in which each half shifts the characters of the other within their kind.
func (m *Mask) permute(word []byte) {
	for i, c := range word {
		if c >= 0x80 {
			word[i] = 'a' + c%26
		}
	}
	half := len(word) / 2
	for round := range 4 {
		from, to, other := 0, half, word[half:]
		if round%2 == 1 {
			from, to, other = half, len(word), word[:half]
		}
		var shifts [sha256.Size]byte
		for i := from; i < to; i++ {
			if (i-from)%len(shifts) == 0 {
				shifts = m.sum(byte(round), len(word), other, i)
			}
			word[i] = shift(word[i], shifts[(i-from)%len(shifts)], i == 0)
		}
	}
}

// shift moves a letter or a digit within its kind. A number must not gain or lose a leading 0.
func shift(c, by byte, isFirst bool) byte {
	first, n := byte('0'), 10
	switch {
	case c >= 'a':
		first, n = 'a', 26
	case c >= 'A':
		first, n = 'A', 26
	case isFirst && c == '0':
		return c
	case isFirst:
		first, n = '1', 9
	}
	return first + byte((int(c-first)+int(by))%n)
}

// sum returns bytes that depend on the key and on its arguments. It reads only the start of a long text, so that a word
// costs no more than its length.
func (m *Mask) sum(round byte, length int, text []byte, offset int) [sha256.Size]byte {
	in := append(slices.Clip(m.key), round)
	in = binary.AppendUvarint(binary.AppendUvarint(in, uint64(length)), uint64(offset))
	return sha256.Sum256(append(in, text[:min(len(text), 256)]...))
}
