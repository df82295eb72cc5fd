package offload

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"unicode/utf8"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

const (
	packsFolder = "packs/"

	// fullPack is the content after which a pack ends, in bytes. A reader downloads all of it for one output.
	fullPack = 256 << 10

	// maxPack bounds a pack and its content, with room for the line that fills it.
	maxPack = 2 * fullPack
)

// shelf numbers a range of executions whose output is listed together.
type shelf uint64

// shelfSize is chosen so that one request usually lists a shelf.
const shelfSize = archive.WalkPage

func shelfOf(id execution.ID) shelf { return shelf(id / shelfSize) }

// folder returns where the shelf's packs are, within the folder of a member.
func (s shelf) folder() string { return fmt.Sprintf("%s%d/", packsFolder, s) }

func compareAttempts(a, b execution.AttemptID) int {
	return cmp.Or(cmp.Compare(a.Execution, b.Execution), cmp.Compare(a.Slot, b.Slot), cmp.Compare(a.N, b.N))
}

// packName names a pack by its lowest and highest attempt. With the hash of the object, no write replaces another.
type packName struct {
	first, last execution.AttemptID
	hash        string
}

// String returns the name within the folder of a member.
func (n packName) String() string {
	return fmt.Sprintf("%s%v-%v-%s.jsonl.gz", shelfOf(n.first.Execution).folder(), n.first, n.last, n.hash)
}

func (n packName) mayHave(a execution.AttemptID) bool {
	return compareAttempts(n.first, a) <= 0 && compareAttempts(a, n.last) <= 0
}

var packPattern = regexp.MustCompile(`/([\d.]+)-([\d.]+)-([\da-f]{16})\.jsonl\.gz$`)

func parsePackName(name string) (n packName, ok bool) {
	parts := packPattern.FindStringSubmatch(name)
	if parts == nil {
		return n, false
	}
	n.first, _ = parseAttempt(parts[1]) // if one is malformed, the names differ
	n.last, _ = parseAttempt(parts[2])
	n.hash = parts[3]
	return n, n.String() == name
}

func hashOf(data []byte) string { return fmt.Sprintf("%.8x", sha256.Sum256(data)) }

// packLine is the whole output of an attempt.
type packLine struct {
	Attempt string `json:"attempt"`
	Output  string `json:"output"`
	Raw     []byte `json:"raw,omitempty"` // the output, if it is not valid UTF-8
	Table   []byte `json:"table"`         // as in an object

	CreatedNs int64 `json:"created_ns,omitempty,string"` // likewise
}

func encodeLine(id execution.AttemptID, o object) []byte {
	l := packLine{Attempt: id.String(), Output: string(o.text), Table: o.table, CreatedNs: o.createdNs}
	if !utf8.Valid(o.text) {
		l.Raw = o.text
	}
	line, _ := json.Marshal(l) // strings and bytes
	return append(line, '\n')
}

func decodeLine(line []byte) (execution.AttemptID, content, error) {
	var l packLine
	err := json.Unmarshal(line, &l)
	id, ok := parseAttempt(l.Attempt)
	if err != nil || !ok {
		return id, content{}, errors.New("a line is not the output of an attempt")
	}
	if l.Raw == nil {
		l.Raw = []byte(l.Output)
	}
	records, err := decodeTable(0, bytes.NewBuffer(l.Table), bytes.NewBuffer(l.Raw))
	return id, content{records, l.CreatedNs}, err
}

// encodePack returns the pack of lines of one shelf, and how many it has. It leaves out those that are damaged.
func encodePack(lines []byte) (name packName, data []byte, count int) {
	var ids []execution.AttemptID
	var packed bytes.Buffer
	w := newCompressor(&packed) // a buffer never fails
	defer compressors.Put(w)
	for line := range bytes.Lines(lines) {
		if id, _, err := decodeLine(line); err == nil {
			ids = append(ids, id)
			_, _ = w.Write(line)
		}
	}
	_ = w.Close()
	if len(ids) == 0 {
		return name, nil, 0
	}
	name = packName{slices.MinFunc(ids, compareAttempts), slices.MaxFunc(ids, compareAttempts), hashOf(packed.Bytes())}
	return name, packed.Bytes(), len(ids)
}

// pack has the valid line of each of its attempts.
type pack map[execution.AttemptID][]byte

var errPackName = errors.New("its content does not match its name")

func decodePack(name packName, data []byte) (pack, error) {
	if hashOf(data) != name.hash {
		return nil, errPackName
	}
	r, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	lines, err := io.ReadAll(io.LimitReader(r, maxPack+1))
	if err != nil {
		return nil, err
	} else if len(lines) > maxPack {
		return nil, fmt.Errorf("its content is larger than %d bytes", maxPack)
	}
	p := pack{}
	for line := range bytes.Lines(lines) {
		id, _, err := decodeLine(line)
		if err != nil {
			return nil, err
		} else if !name.mayHave(id) {
			return nil, errPackName
		}
		p[id] = line
	}
	return p, nil
}
