package supervisor

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// Dir returns the directory of a member's supervisor by number. All releases look for the
// first one at the same path; the others are below it.
func Dir(dataDir string, number int) string {
	dir := filepath.Join(dataDir, "supervisor")
	if number > 1 {
		dir = filepath.Join(dir, strconv.Itoa(number))
	}
	return dir
}

// Dirs returns the directory of a member's first supervisor, and those of the others that it has had.
func Dirs(dataDir string) []string {
	dirs := []string{Dir(dataDir, 1)}
	entries, _ := os.ReadDir(dirs[0]) // it may never have had one
	for _, entry := range entries {
		if number, err := strconv.Atoi(entry.Name()); err == nil {
			dirs = append(dirs, Dir(dataDir, number))
		}
	}
	return dirs
}

// The files in a supervisor's directory.
const (
	lockFile    = "lock"
	socketFile  = "socket"
	journalFile = "journal"
	logFile     = "log"
	stderrFile  = "stderr"
)

// SpoolDir returns the directory for the output of a member's attempts.
func SpoolDir(dataDir string) string { return filepath.Join(dataDir, "spool") }

// agentsFile lists the boot id and then the incarnations of the member's agents since that boot.
// Supervisors record each attempt before it starts, so an attempt that was assigned to one of
// these agents and is in no journal never started. A power loss may drop unsynced records, but it
// also changes the boot id.
const agentsFile = "agents"

// maxAgents is how many incarnations the file keeps: the newest.
const maxAgents = 100

// RecordAgent adds an agent to the file and returns the earlier agents. After an error, fewer agents are known.
func RecordAgent(dataDir, start string, incarnation uint64) (former []uint64) {
	path := filepath.Join(Dir(dataDir, 1), agentsFile)
	if start == "" {
		ForgetAgents(dataDir)
		return nil
	}
	if file, err := os.ReadFile(path); err == nil {
		former = readAgents(string(file), start)
	}
	all := append(slices.Clone(former), incarnation)
	var b bytes.Buffer
	fmt.Fprintln(&b, start)
	for _, agent := range all[max(0, len(all)-maxAgents):] {
		fmt.Fprintln(&b, agent)
	}
	if err := os.WriteFile(path+".new", b.Bytes(), 0o600); err != nil || os.Rename(path+".new", path) != nil {
		ForgetAgents(dataDir)
	}
	return former
}

// RecordsAllStarts reports whether the journals have every attempt that has begun for an agent of the boot start. That is
// not so after a start on a full disk, for example.
func RecordsAllStarts(dataDir, start string, incarnation uint64) bool {
	file, err := os.ReadFile(filepath.Join(Dir(dataDir, 1), agentsFile))
	return err == nil && slices.Contains(readAgents(string(file), start), incarnation)
}

// readAgents returns the agents in a file if they belong to this boot.
func readAgents(file, start string) (agents []uint64) {
	first, rest, _ := strings.Cut(file, "\n")
	if first != start {
		return nil
	}
	for line := range strings.FieldsSeq(rest) {
		var agent uint64
		if _, err := fmt.Sscan(line, &agent); err != nil {
			return nil
		}
		agents = append(agents, agent)
	}
	return agents
}

// ForgetAgents deletes the file of agents, when the journals may be incomplete.
func ForgetAgents(dataDir string) { _ = os.Remove(filepath.Join(Dir(dataDir, 1), agentsFile)) }
