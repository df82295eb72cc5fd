package status

import (
	"regexp"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/explain"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// maxLastLine is the maximum length of a last line, in bytes.
const maxLastLine = 300

// controls matches terminal escape sequences and other control characters.
var controls = regexp.MustCompile(
	`\x1b(\[[0-?]*[ -/]*[@-~]|\][^\x07\x1b]*(\x07|\x1b\\)?|[ -/]*[0-~])|[\x00-\x08\x0b-\x1f\x7f]`,
)

// lastLine returns the last non-blank line of a failed execution's output, without colors.
func lastLine(x *orrerypb.ExecutionRecord, job orrery.Job) string {
	line := ""
	for _, wrote := range slices.Backward(strings.Split(explain.LastLines(x, job), "\n")) {
		wrote = strings.TrimRight(wrote, "\r")
		wrote = wrote[strings.LastIndexByte(wrote, '\r')+1:] // progress bars overwrite themselves
		if line = strings.TrimSpace(controls.ReplaceAllString(wrote, "")); line != "" {
			break
		}
	}
	return text.Shorten(line, maxLastLine)
}
