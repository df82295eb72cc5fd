package mcpcmd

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
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// tool describes how one command is offered to assistants. The descriptions of the tool and of its flags come from the
// command's help.
type tool struct {
	name        string
	command     string // the command line to run, with the flags that are always set
	jobHelp     string // describes the parameter "job", the command's argument; "" if there is none
	flags       string // the flags offered as parameters; none may name a file on this machine
	stdinFlag   string // the file flag that gets the parameter "definitions" through stdin, or ""
	required    string // the parameter that a call must have, or ""
	shortenHint string // the advice that follows a truncated answer
	tail        bool   // a long answer keeps its end instead of its start
}

var tools = []tool{
	{name: "status", command: "status", shortenHint: "ask jobs or why for details"},
	{
		name:        "jobs",
		command:     "job list",
		flags:       "search status scope disabled sort desc",
		shortenHint: "set search, status or scope",
	},
	{
		name:        "job",
		command:     "job export",
		flags:       "keys",
		jobHelp:     "name of the job",
		required:    "job",
		shortenHint: "the user can print all of it with orrery job export",
	},
	{
		name:        "why",
		command:     "execution why",
		jobHelp:     "name of a job, or ID of an execution or of one of its items",
		flags:       "due",
		required:    "job",
		shortenHint: "set job to the ID of one execution",
	},
	{
		name:        "items",
		command:     "execution items",
		jobHelp:     "name of a job, or ID of an execution",
		flags:       "state",
		required:    "job",
		shortenHint: "set state",
	},
	{
		name:        "bookings",
		command:     "booking list",
		jobHelp:     "name of the job",
		flags:       "failed held limit",
		required:    "job",
		shortenHint: "lower limit",
	},
	{
		name:        "logs",
		command:     "logs",
		jobHelp:     "name of a job, or a pattern such as backup-*; default: all jobs",
		flags:       "failed item since until during limit grep tail timestamps ids",
		shortenHint: "set job, failed, since or limit",
		tail:        true,
	},
	{
		name:        "next",
		command:     "job next",
		jobHelp:     "name of a job; or set schedule",
		flags:       "count schedule timezone after",
		shortenHint: "lower count",
	},
	{
		name:        "rehearse",
		command:     "rehearse --remote",
		flags:       "day from for timezone without fault",
		stdinFlag:   "with",
		shortenHint: "shorten for",
	},
	{
		name:        "plan",
		command:     "job plan --diff",
		flags:       "scope prune keys",
		stdinFlag:   "file",
		required:    "definitions",
		shortenHint: "send fewer definitions",
	},
}

const (
	maxAnswer   = 8 << 10         // in bytes; about 2,000 tokens, so an assistant's context holds many answers
	toolTimeout = 2 * time.Minute // most assistants give up sooner
)

// describe returns the tool's description and the JSON schema of its parameters.
func (t tool) describe(root *cobra.Command) *mcp.Tool {
	cmd, _, _ := root.Find(strings.Fields(t.command))
	parameters := map[string]any{}
	if t.jobHelp != "" {
		parameters["job"] = map[string]any{"type": "string", "description": t.jobHelp}
	}
	if t.stdinFlag != "" {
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
			"required":             strings.Fields(t.required),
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

// call runs the tool's command in read-only mode, and returns its stdout and stderr, truncated to [maxAnswer] bytes.
// input must match the tool's schema.
func (t tool) call(ctx context.Context, run Runner, to client.Config, input map[string]any) (text string, failed bool) {
	ctx, cancel := context.WithTimeout(ctx, toolTimeout)
	defer cancel()
	flags := t.flagsFor(input)
	args := append(strings.Fields(t.command), "--read-only",
		"--plain-http", // the address has passed that check
		"--addr="+to.Address, "--token="+to.Token, "--ca-file="+to.CAFile,
		"--insecure-skip-verify="+strconv.FormatBool(to.SkipVerify), "--patience="+to.Patience.String())
	args = append(args, flags...)
	definitions, _ := input["definitions"].(string)
	if definitions != "" {
		args = append(args, "--"+t.stdinFlag+"=-")
	}
	if job, _ := input["job"].(string); job != "" {
		args = append(args, "--", job)
	}
	out := &excerpt{tail: t.tail}
	err := run(ctx, args, strings.NewReader(definitions), out)
	code := exit.Report(err, out)
	text = out.text(t.shortenHint)
	if t.name == "plan" && code == exit.Failed {
		apply := append([]string{"orrery", "job", "apply", "-f", "jobs.yml"}, flags...)
		save := "save the definitions as jobs.yml"
		if strings.Contains(definitions, option.Redacted) {
			save = "write the jobs to jobs.yml with orrery job export and the role write, which reveals what is " +
				option.Redacted + " here, make the same edits there,"
		}
		text += "\nNothing was changed. To make these changes, the user can " +
			save + " and run: " + shellquote.Join(apply...) + "\n"
	}
	// Exit code 1 is a valid answer and not a failure of the tool: it reports an unhealthy cluster, or a plan with
	// changes.
	return text, code > exit.Failed
}

// flagsFor converts the parameters of a tool call to flags. Each is a single argument of the form --name=value, so that
// a value can never be taken for another flag.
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

// text returns the kept output as valid UTF-8. If the output was truncated, it drops the line that was cut, and appends
// a note with advice on how to get a shorter answer.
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
	return fmt.Sprintf("%s\n(truncated to the %s %d of %d bytes: %s)\n",
		strings.TrimSuffix(strings.ToValidUTF8(string(kept), "?"), "\n"), part, len(kept), e.total, advice)
}
