// Package plugin runs plugins: separate programs that add executors and output processors to a
// member. They are found by file name, and speak the protocol of Dkron's plugins
// (hashicorp/go-plugin), so those work unchanged.
//
// A plugin runs for one call. [Run] is a separate process between the supervisor and the
// plugin: it starts the plugin, forwards the call, and writes the results to its standard
// output. So plugins are ended and limited like any command of a job.
package plugin

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"
)

// Call is a request to a plugin. [Run] reads it as JSON. It may come from a supervisor of the
// previous release.
type Call struct {
	Job       string            `json:"job"`
	Config    map[string]string `json:"config"`              // the options, with secrets filled in
	Trace     string            `json:"trace,omitempty"`     // for an executor: its trace context
	Sockets   string            `json:"sockets,omitempty"`   // directory to create for its sockets; "": any
	Execution *Execution        `json:"execution,omitempty"` // for a processor: the attempt that has ended

	// Linger is how long a processor may keep running after it has answered, as many send their data
	// in the background. If set, Run ends its standard output with Answered and closes its outputs as
	// soon as there is an answer, and returns when the plugin exits. 0: the plugin is stopped then.
	Linger time.Duration `json:"linger,omitempty"`
}

// Answered marks the end of a processor's answer; see [Call.Linger].
const Answered = '\x04'

// Execution is an attempt as processors see it. Its field names and types are Dkron's wire
// format.
type Execution struct {
	JobName    string
	Success    bool
	Output     []byte
	NodeName   string
	Group      int64 // the same for all attempts of one execution
	Attempt    uint32
	StartedAt  *timestamppb.Timestamp
	FinishedAt *timestamppb.Timestamp
}

// Kind is the kind of a plugin. It is part of the file name.
type Kind string

// The kinds of plugins.
const (
	Executor  Kind = "executor"  // runs attempts
	Processor Kind = "processor" // processes the output of an ended attempt
)

// fileName matches the names of plugins. Names contain no dots, which excludes old copies
// (dkron-executor-nats.old) and files that are still being written.
var fileName = regexp.MustCompile(`^(orrery|dkron)-(executor|processor)-([A-Za-z0-9_-]+)$`)

// Find returns the path of a plugin, or "". Directories are searched in order; within one, orrery-
// takes precedence over dkron-.
func Find(dirs []string, kind Kind, name string) (path string) {
	for _, dir := range dirs {
		for _, prefix := range []string{"orrery-", "dkron-"} {
			file := prefix + string(kind) + "-" + name
			if path := filepath.Join(dir, file); fileName.MatchString(file) && isProgram(path) {
				return path
			}
		}
	}
	return ""
}

// Names lists the plugins of a kind, sorted. Missing directories are ignored.
func Names(dirs []string, kind Kind) (names []string) {
	for _, dir := range dirs {
		entries, _ := os.ReadDir(dir)
		for _, entry := range entries {
			parts := fileName.FindStringSubmatch(entry.Name())
			if parts != nil && Kind(parts[2]) == kind && isProgram(filepath.Join(dir, entry.Name())) {
				names = append(names, parts[3])
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func isProgram(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular() && info.Mode()&0o111 != 0
}
