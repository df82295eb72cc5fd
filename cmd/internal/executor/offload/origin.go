package offload

import (
	"fmt"
	"net/url"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// root is the folder of all output.
const root = "output/"

// remotePrefix and an admission name the folder of a remote worker.
const remotePrefix = "remote-"

// Origin is the member on which an attempt ran.
type Origin struct {
	Member    string
	Admission uint64 // of a remote worker; 0: it is an ordinary member
}

// folder returns where the origin's output is stored. Each admission has its own, so that a remote worker can neither
// replace nor add to the output of another holder of its name.
func (o Origin) folder() string {
	name := url.PathEscape(o.Member)
	if strings.HasPrefix(name, ".") {
		name = "%2E" + name[1:]
	}
	if o.Admission != 0 {
		return fmt.Sprintf("%s%s/%s%d/", root, name, remotePrefix, o.Admission)
	}
	return root + name + "/"
}

func (o Origin) folderOf(a execution.AttemptID) string { return o.folder() + a.String() + "/" }

// Policy returns what the member may do in the archive through a server. Each may write its own output. An ordinary
// member also reads rows and output for its API; a remote worker reads nothing.
func (o Origin) Policy() archive.Policy {
	p := archive.Policy{Accept: o.accept, MaxSize: maxObject}
	if o.Admission == 0 {
		p.Reads = []string{archive.RowsFolder, root}
	} else {
		p.Untrusted = o.Member
	}
	return p
}

// accept checks an object of a [Sender], whose names have no admission: the server adds that.
func (o Origin) accept(name string, data []byte) (string, error) {
	own := Origin{Member: o.Member}.folder()
	rest, ok := strings.CutPrefix(name, own)
	if !ok {
		return "", check.Errorf(check.Forbidden, "write %s: expected a name in %s", check.Quote(name), own)
	}
	attempt, file, _ := strings.Cut(rest, "/")
	_, isAttempt := parseAttempt(attempt)
	s, isRange := parseSpan(file)
	packed, isPack := parsePackName(rest)
	isMark := file == droppedName && len(data) == 0
	var err error
	switch {
	case !isPack && !(isAttempt && (isRange || isMark)):
		return "", check.Invalidf("write %s: expected ATTEMPT/FROM-TO.gz, an empty ATTEMPT/%s, or a pack",
			check.Quote(name), droppedName)
	case o.Admission == 0: // trusted
	case isPack:
		_, err = decodePack(packed, data)
	case isRange && s.to > spool.MaxFile:
		err = fmt.Errorf("an attempt has at most %d MiB", spool.MaxFile>>20)
	case isRange:
		_, err = decode(s, data)
	}
	if err != nil {
		return "", check.Invalidf("write %s: not a range or a pack of output: %v", name, err)
	}
	return o.folder() + rest, nil
}

func parseAttempt(name string) (a execution.AttemptID, ok bool) {
	_, err := fmt.Sscanf(name, "%d.%d.%d", &a.Execution, &a.Slot, &a.N)
	return a, err == nil && a.String() == name && a.Slot >= 0 && a.N > 0
}
