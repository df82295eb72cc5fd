//go:build !wasip1

package main

import (
	"bytes"
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/kballard/go-shellquote"
	"github.com/modelcontextprotocol/go-sdk/mcp"
	"github.com/spf13/pflag"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/usage"
)

// tool offers a command to assistants. Its description and parameters come from the command's help.
type tool struct {
	name    string
	command string // with the flags that are always set
	job     string // description of the parameter job, the command's argument; "": it has none
	flags   string // flags that are offered as parameters; none of them may name a file
	stdin   string // flag that reads the parameter definitions from stdin; "": there is none
	needs   string // required parameter, if any
	narrow  string // how to get a shorter answer
	tail    bool   // a long answer keeps its end instead of its start
}

var tools = []tool{
	{name: "status", command: "status", narrow: "ask jobs or why for details"},
	{
		name:    "jobs",
		command: "job list",
		flags:   "search status scope disabled sort desc",
		narrow:  "set search, status or scope",
	},
	{
		name:    "job",
		command: "job export",
		flags:   "keys",
		job:     "name of the job",
		needs:   "job",
		narrow:  "the user can print all of it with orrery job export",
	},
	{
		name:    "why",
		command: "execution why",
		job:     "name of a job, or ID of an execution or of one of its items",
		flags:   "due",
		needs:   "job",
		narrow:  "set job to the ID of one execution",
	},
	{
		name:    "items",
		command: "execution items",
		job:     "name of a job, or ID of an execution",
		flags:   "state",
		needs:   "job",
		narrow:  "set state",
	},
	{
		name:    "bookings",
		command: "booking list",
		job:     "name of the job",
		flags:   "failed held limit",
		needs:   "job",
		narrow:  "lower limit",
	},
	{
		name:    "logs",
		command: "logs",
		job:     "name of a job, or a pattern such as backup-*; default: all jobs",
		flags:   "failed item since until during limit grep tail timestamps ids",
		narrow:  "set job, failed, since or limit",
		tail:    true,
	},
	{
		name:    "next",
		command: "job next",
		job:     "name of a job; or set schedule",
		flags:   "count schedule timezone after",
		narrow:  "lower count",
	},
	{
		name:    "rehearse",
		command: "rehearse --remote",
		flags:   "day from for timezone without fault",
		stdin:   "with",
		narrow:  "shorten for",
	},
	{
		name:    "plan",
		command: "job plan --diff",
		flags:   "scope prune keys",
		stdin:   "file",
		needs:   "definitions",
		narrow:  "send fewer definitions",
	},
}

const (
	maxAnswer   = 8 << 10         // bytes: some 2,000 tokens, so that an assistant's context holds many answers
	toolTimeout = 2 * time.Minute // most assistants give up sooner
)

// describe returns the tool's description and the JSON schema of its parameters.
func (t tool) describe() *mcp.Tool {
	cmd, _, _ := rootCommand().Find(strings.Fields(t.command))
	parameters := map[string]any{}
	if t.job != "" {
		parameters["job"] = map[string]any{"type": "string", "description": t.job}
	}
	if t.stdin != "" {
		parameters["definitions"] = map[string]any{
			"type":        "string",
			"description": "new or changed jobs in YAML, in the form that the tool job returns",
		}
	}
	for name := range strings.FieldsSeq(t.flags) {
		parameters[name] = schemaOf(cmd.Flag(name))
	}
	return &mcp.Tool{
		Name:        t.name,
		Description: fmt.Sprintf("%s, as `%s` does.", cmd.Short, cmd.CommandPath()),
		InputSchema: map[string]any{
			"type":                 "object",
			"properties":           parameters,
			"required":             strings.Fields(t.needs),
			"additionalProperties": false,
		},
		Annotations: &mcp.ToolAnnotations{ReadOnlyHint: true, OpenWorldHint: new(false)},
	}
}

func schemaOf(f *pflag.Flag) map[string]any {
	schema := map[string]any{"type": "string", "description": f.Usage}
	switch f.Value.Type() {
	case "bool":
		schema["type"] = "boolean"
	case "int":
		schema["type"] = "integer"
	case "stringArray", "stringSlice":
		schema["type"] = "array"
		schema["items"] = map[string]any{"type": "string"}
	}
	return schema
}

// call runs the command and returns what it prints. input must match the schema.
func (t tool) call(ctx context.Context, to client.Config, input map[string]any) (text string, failed bool) {
	ctx, cancel := context.WithTimeout(ctx, toolTimeout)
	defer cancel()
	flags := t.flagsFor(input)
	args := append(strings.Fields(t.command), "--read-only",
		"--addr="+to.Address, "--token="+to.Token, "--ca-file="+to.CAFile,
		"--insecure-skip-verify="+strconv.FormatBool(to.SkipVerify), "--patience="+to.Patience.String())
	args = append(args, flags...)
	definitions, _ := input["definitions"].(string)
	if definitions != "" {
		args = append(args, "--"+t.stdin+"=-")
	}
	if job, _ := input["job"].(string); job != "" {
		args = append(args, "--", job)
	}
	out := &excerpt{tail: t.tail}
	err := usage.Execute(ctx, rootCommand(), args, strings.NewReader(definitions), out, out)
	code := exitCode(err, out)
	text = out.text(t.narrow)
	if t.name == "plan" && code == exitFailed {
		apply := append([]string{"orrery", "job", "apply", "-f", "jobs.yml"}, flags...)
		save := "save the definitions as jobs.yml"
		if strings.Contains(definitions, orrery.Redacted) {
			save = "write the jobs to jobs.yml with orrery job export and the role write, which reveals what is " +
				orrery.Redacted + " here, make the same edits there,"
		}
		text += "\nNothing was changed. To make these changes, the user can " +
			save + " and run: " + shellquote.Join(apply...) + "\n"
	}
	return text, code > exitFailed // exitFailed is an answer, such as an unhealthy cluster
}

// flagsFor returns the flags for the parameters of a call. Each is one word, so a value cannot become another flag.
func (t tool) flagsFor(input map[string]any) (flags []string) {
	for name := range strings.FieldsSeq(t.flags) {
		values, isList := input[name].([]any)
		if !isList && input[name] != nil {
			values = []any{input[name]}
		}
		for _, value := range values {
			if n, ok := value.(float64); ok {
				value = int64(n)
			}
			flags = append(flags, fmt.Sprintf("--%s=%v", name, value))
		}
	}
	return flags
}

// excerpt keeps the first or last [maxAnswer] bytes that are written to it. It is safe for concurrent use.
type excerpt struct {
	tail bool

	mu    sync.Mutex
	kept  []byte
	total int
}

func (e *excerpt) Write(b []byte) (int, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.total += len(b)
	if e.tail {
		e.kept = append(e.kept, b[max(0, len(b)-maxAnswer):]...)
		e.kept = e.kept[max(0, len(e.kept)-maxAnswer):]
	} else {
		e.kept = append(e.kept, b[:min(len(b), maxAnswer-len(e.kept))]...)
	}
	return len(b), nil
}

// text returns valid UTF-8. If something is missing, it drops the partial line and adds the advice.
func (e *excerpt) text(advice string) string {
	e.mu.Lock()
	defer e.mu.Unlock()
	kept := e.kept
	switch first, last := bytes.IndexByte(kept, '\n'), bytes.LastIndexByte(kept, '\n'); {
	case e.total == 0:
		return "(no output)"
	case e.total == len(kept):
		return strings.ToValidUTF8(string(kept), "?")
	case e.tail && first < len(kept)-1:
		kept = kept[first+1:]
	case !e.tail && last > 0:
		kept = kept[:last+1]
	}
	part := "first"
	if e.tail {
		part = "last"
	}
	return fmt.Sprintf("%s\n(the %s %d of %d bytes: %s)\n",
		strings.TrimSuffix(strings.ToValidUTF8(string(kept), "?"), "\n"), part, len(kept), e.total, advice)
}
