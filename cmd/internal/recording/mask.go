package recording

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"regexp"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// This file masks what jobs run and produce: commands, addresses, headers, output and secrets. Each string keeps its
// length and punctuation, so all offsets stay valid and the actors decide as they did with the original.

// maskedFields lists the message fields to mask; for maps, the values.
var maskedFields = map[protoreflect.FullName]bool{
	"orrery.v1.Job.executor_config":            true,
	"orrery.v1.Processor.config":               true,
	"orrery.v1.RunAttempt.executor_config":     true,
	"orrery.v1.Webhook.url":                    true,
	"orrery.v1.Webhook.headers":                true,
	"orrery.v1.Webhook.payload":                true,
	"orrery.v1.Result.output":                  true,
	"orrery.v1.Parent.output":                  true,
	"orrery.v1.PingRequest.output":             true,
	"orrery.v1.RunAttempt.secrets":             true,
	"orrery.v1.Notification.secrets":           true,
	"orrery.v1.PutSecret.sealed":               true,
	"orrery.v1.SecretRecord.sealed":            true,
	"orrery.v1.SecretView.sealed":              true,
	"orrery.v1.Values.sealed":                  true,
	"orrery.v1.WatchedTrigger.secrets":         true,
	"orrery.v1.Scope.notify":                   true,
	"orrery.v1.Body.content":                   true,
	"orrery.v1.ExpectedCalls.options":          true,
	"orrery.v1.Handed.output":                  true,
	"orrery.v1.Handed.stdout":                  true,
	"orrery.v1.Handed.sealed":                  true,
	"orrery.v1.Parent.stdout":                  true,
	"orrery.v1.Value.value":                    true,
	"orrery.v1.Repair.sealed":                  true,
	"orrery.v1.ExecutionRecord.sealed_results": true,
	"orrery.v1.ExecutionRecord.outputs":        true,
}

// maybeSecretFields lists the message fields whose values are masked only if they look like secrets.
var maybeSecretFields = map[protoreflect.FullName]bool{
	"orrery.v1.Job.metadata": true, "orrery.v1.Job.labels": true,
	"orrery.v1.ListJobsRequest.metadata": true, "orrery.v1.ListJobsRequest.labels": true,
	// They decide whether a run starts.
	"orrery.v1.Values.plain": true, "orrery.v1.Result.results": true, "orrery.v1.Parent.results": true,
	"orrery.v1.Repair.results": true, "orrery.v1.ExecutionRecord.results": true,
}

// publicOptions control how a job runs, not what it does. Masking would make them invalid.
var publicOptions = listPublicOptions()

func listPublicOptions() map[string]bool {
	all := map[string]bool{"cwd": true, "su": true, "mem_limit_kb": true}
	for _, set := range slices.Concat(option.ExecutorSets(), option.ProcessorSets(), option.TriggerSets()) {
		for _, o := range set.Options {
			switch o.Kind {
			case option.KindSwitch, option.KindShell, option.KindDuration, option.KindSize, option.KindNumber,
				option.KindWord, option.KindMethod, option.KindCodes, option.KindStatuses:
				all[o.Name] = true
			}
		}
	}
	return all
}

// A masker masks the bytes of a struct field, which are a string or a message. For a map, name is the key.
type masker func(name string, b []byte)

// maskOption masks all but public options.
func maskOption(name string, b []byte) {
	if !publicOptions[name] {
		mask(b)
	}
}

// maskTrigger is maskOption, but keeps the pattern of files. Decisions match it against paths, which are not masked.
func maskTrigger(name string, b []byte) {
	if name != option.TriggerFile {
		maskOption(name, b)
	}
}

// maskNote masks the metadata and labels that the API redacts for users who may not see secrets.
func maskNote(name string, b []byte) {
	if text := string(b); option.RedactNamed(name, text) != text {
		mask(b)
	}
}

// maskerOf returns the masker for a struct field, or nil.
func maskerOf(in, name string) masker {
	switch in {
	case "orrery.Job":
		switch name {
		case "ExecutorConfig", "Processors", "Notify":
			return maskOption
		case "Metadata", "Labels":
			return maskNote
		}
	case "orrery.Trigger":
		if name == "Options" {
			return maskTrigger
		}
	case "orrery.Result":
		if name == "Output" || name == "Excerpt" {
			return maskOption
		}
		if name == "Results" {
			return maskNote
		}
	case "orrery.Handed":
		return maskOption
	case "orrery.Given":
		if name == "Sealed" {
			return maskOption
		}
		return maskNote
	case "actors.SecretsRead":
		if name == "Sealed" {
			return maskOption
		}
	case "actors.ExecutorBoot":
		if name == "Records" {
			return func(_ string, b []byte) { maskProto(b, (*orrerypb.NotedAttempt)(nil).ProtoReflect().Descriptor()) }
		}
	case "store.Committed":
		if name == "Entry" {
			return func(_ string, b []byte) { maskProto(b, (*orrerypb.Entry)(nil).ProtoReflect().Descriptor()) }
		}
	}
	return nil
}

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

// mask replaces letters with x and digits with 1, as port 0 would be invalid.
func mask(b []byte) {
	for _, at := range action.FindAllIndex(b, -1) {
		for _, text := range quoted.FindAllSubmatchIndex(b[at[0]:at[1]], -1) {
			if from, to := max(text[2], text[4]), max(text[3], text[5]); from >= 0 {
				mask(b[at[0]+from : at[0]+to])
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

// maskProto masks the fields of an encoded message in place. Unreadable data is left unchanged.
func maskProto(b []byte, desc protoreflect.MessageDescriptor) {
	for len(b) > 0 {
		number, kind, n := protowire.ConsumeTag(b)
		if n < 0 {
			return
		}
		b = b[n:]
		field := desc.Fields().ByNumber(number)
		if kind != protowire.BytesType || field == nil {
			if n = protowire.ConsumeFieldValue(number, kind, b); n < 0 {
				return
			}
			b = b[n:]
			continue
		}
		value, n := protowire.ConsumeBytes(b)
		if n < 0 {
			return
		}
		b = b[n:]
		switch {
		case field.FullName() == "orrery.v1.JobTrigger.options":
			maskPair(value, maskTrigger)
		case maskedFields[field.FullName()] && field.IsMap():
			maskPair(value, maskOption)
		case maybeSecretFields[field.FullName()]:
			maskPair(value, maskNote)
		case maskedFields[field.FullName()]:
			mask(value)
		case field.Message() != nil:
			maskProto(value, field.Message())
		}
	}
}

// maskPair masks the value of a map entry.
func maskPair(b []byte, maskValue masker) {
	var key []byte
	for len(b) > 0 {
		number, kind, n := protowire.ConsumeTag(b)
		if n < 0 || kind != protowire.BytesType {
			return
		}
		text, m := protowire.ConsumeBytes(b[n:])
		if m < 0 {
			return
		}
		b = b[n+m:]
		if number == 1 {
			key = text
		} else {
			maskValue(string(key), text)
		}
	}
}

// Copy writes a part to w, masked if requested. A truncated last frame is omitted.
func (p *Part) Copy(w io.Writer, masked bool) (err error) {
	defer recoverCorrupt(&err)
	if !masked || p.Header.Masked {
		out := p.Header.encode()
		for _, f := range p.frames {
			if _, err := w.Write(out); err != nil {
				return err
			}
			out = f.whole
		}
		_, err := w.Write(out)
		return err
	}
	h := p.Header
	h.Masked = true
	if _, err := w.Write(h.encode()); err != nil {
		return err
	}
	written, err := p.layout()
	if err != nil {
		return err
	}
	m := maskWriter{to: w, layout: written, restored: map[uint64][]frame{}}
	for _, f := range p.frames {
		if err := m.frame(f); err != nil {
			return err
		}
	}
	return nil
}

// recoverCorrupt turns a corruptError panic into an error.
func recoverCorrupt(err *error) {
	if bug := recover(); bug != nil {
		b, ok := bug.(corruptError)
		if !ok {
			panic(bug)
		}
		*err = b
	}
}

// maskWriter masks and copies the frames of a part.
type maskWriter struct {
	to       io.Writer
	layout   *layout
	state    []frame            // pieces in the checkpoint
	restored map[uint64][]frame // pieces of restored snapshots, by step
}

func (m *maskWriter) frame(f frame) error {
	switch f.kind {
	case frameState:
		m.state = append(m.state, f)
		return nil
	case frameComplete:
		if err := m.rewrite(m.state, frameState, nil); err != nil {
			return err
		}
		m.state = nil
		return m.write(f.kind, nil)
	}
	body, err := f.body()
	if err != nil {
		return err
	}
	r := reader{in: body, layout: m.layout, masks: true}
	switch f.kind {
	case frameRestored:
		step := r.number()
		m.restored[step] = append(m.restored[step], f)
		return nil
	case frameActor:
		r.number()
		r.state()
	case frameSteps:
		for s := (stepReader{reader: r}); len(s.in) > 0; {
			if err := m.step(s.step()); err != nil {
				return err
			}
		}
	}
	return m.write(f.kind, body)
}

func (m *maskWriter) write(kind byte, body []byte) error {
	_, err := m.to.Write(appendFrame(nil, kind, body, nil))
	return err
}

// step masks a step in place.
func (m *maskWriter) step(s *recordedStep) error {
	for r := (reader{in: s.effects, layout: m.layout}); len(r.in) > 0; {
		r.act(func(sum []byte) { clear(sum) })
	}
	if s.content != nil {
		r := reader{in: s.content, layout: m.layout, masks: true}
		r.message()
	}
	pieces := m.restored[s.n]
	delete(m.restored, s.n)
	return m.rewrite(pieces, frameRestored, appendNumber(nil, s.n))
}

// rewrite masks a state stored in frames, and writes it to new frames that start with head.
func (m *maskWriter) rewrite(pieces []frame, kind byte, head []byte) error {
	if len(pieces) == 0 {
		return nil
	}
	to := bufio.NewWriterSize(pieceWriter{m, kind, head}, pieceSize)
	if err := store.Rewrite(to, &frameReader{pieces: pieces, head: len(head) > 0}, maskProto); err != nil {
		return err
	}
	return to.Flush()
}

// pieceWriter writes each piece as a frame.
type pieceWriter struct {
	maskWriter *maskWriter
	kind       byte
	head       []byte
}

func (p pieceWriter) Write(b []byte) (int, error) {
	return len(b), p.maskWriter.write(p.kind, append(slices.Clone(p.head), b...))
}

// frameReader reads concatenated frames, decompressing each on demand.
type frameReader struct {
	pieces []frame
	head   bool // each starts with a number
	at     bytes.Reader
}

func (u *frameReader) Read(b []byte) (int, error) {
	for {
		n, err := u.at.Read(b)
		if !errors.Is(err, io.EOF) || len(u.pieces) == 0 {
			return n, err
		}
		body, err := u.pieces[0].body()
		if err != nil {
			return 0, err
		}
		r := reader{in: body}
		if u.head {
			r.number()
		}
		u.at.Reset(r.in)
		u.pieces = u.pieces[1:]
	}
}
