package status

import (
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/explain"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// maxLastLine is the maximum length of a last line, in bytes.
const maxLastLine = 300

// lastLine returns the last line of a failed execution's excerpt.
func lastLine(x *orrerypb.ExecutionRecord, j job.Job) string {
	excerpt := explain.LastLines(x, j)
	return text.Shorten(strings.TrimSpace(excerpt[strings.LastIndexByte(excerpt, '\n')+1:]), maxLastLine)
}
