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

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// This file masks what jobs do and produce: commands, addresses, headers, output, secrets. Each
// text keeps its length and punctuation, so all offsets stay valid, and the actors decide as
// they did with the original.

// hidden lists the message fields to mask; for maps, the values.
var hidden = map[protoreflect.FullName]bool{
	"orrery.v1.Job.executor_config": true, "orrery.v1.Processor.config": true, "orrery.v1.RunAttempt.executor_config": true,
	"orrery.v1.Webhook.url": true, "orrery.v1.Webhook.headers": true, "orrery.v1.Webhook.payload": true,
	"orrery.v1.Result.output": true, "orrery.v1.Parent.output": true,
	"orrery.v1.RunAttempt.secrets": true, "orrery.v1.Notification.secrets": true, "orrery.v1.PutSecret.sealed": true, "orrery.v1.SecretRecord.sealed": true,
	"orrery.v1.SecretView.sealed": true,
}

// notes are the message fields whose values are masked only if readers may not see them.
var notes = map[protoreflect.FullName]bool{
	"orrery.v1.Job.metadata": true, "orrery.v1.Job.labels": true,
	"orrery.v1.ListJobsRequest.metadata": true, "orrery.v1.ListJobsRequest.labels": true,
}

// open are options that say how a job runs, not what it does. Masked, they would be invalid.
var open = openOptions()

func openOptions() map[string]bool {
	all := map[string]bool{"cwd": true, "su": true, "mem_limit_kb": true}
	for _, set := range slices.Concat(orrery.ExecutorSets(), orrery.ProcessorSets()) {
		for _, o := range set.Options {
			switch o.Kind {
			case orrery.OptionSwitch, orrery.OptionShell, orrery.OptionDuration, orrery.OptionSize, orrery.OptionNumber,
				orrery.OptionWord, orrery.OptionMethod, orrery.OptionCodes, orrery.OptionStatuses:
				all[o.Name] = true
			}
		}
	}
	return all
}

// cover masks the bytes of a struct field, as a text or as a message. In a map, name is the key.
type cover func(name string, b []byte)

// maskOption masks all but open options.
func maskOption(name string, b []byte) {
	if !open[name] {
		mask(b)
	}
}

// maskNote masks metadata and labels by the rule of the API for those who may not see secrets.
func maskNote(name string, b []byte) {
	if text := string(b); orrery.RedactNamed(name, text) != text {
		mask(b)
	}
}

// coverOf returns how to mask a field of a type, or nil.
func coverOf(in, name string) cover {
	switch in {
	case "orrery.Job":
		switch name {
		case "ExecutorConfig", "Processors", "Notify":
			return maskOption
		case "Metadata", "Labels":
			return maskNote
		}
	case "orrery.Result":
		if name == "Output" {
			return maskOption
		}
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

// kept matches the parts of a text that affect decisions: references to secrets, the scheme of
// an address, templates, and what follows certain special characters.
var kept = regexp.MustCompile(`\{\{[^{}]*\}\}|^\s*secret://.*|\b(?:https?|wss?|amqps?|nats|tls|tcp|udp)://|\b(?:true|false|null)\b|\\u....|\\.|%..|\(\?.`)

// action is a template's, and quoted what it names: the secret, or else a text.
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
	stay := kept.FindAllIndex(b, -1)
	for i, c := range b {
		for len(stay) > 0 && i >= stay[0][1] {
			stay = stay[1:]
		}
		switch {
		case len(stay) > 0 && i >= stay[0][0]:
		case '0' <= c && c <= '9':
			b[i] = '1'
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', c >= 0x80:
			b[i] = 'x'
		}
	}
}

// maskProto masks the fields of an encoded message in place. Unreadable data is left unchanged.
func maskProto(b []byte, is protoreflect.MessageDescriptor) {
	for len(b) > 0 {
		number, kind, n := protowire.ConsumeTag(b)
		if n < 0 {
			return
		}
		b = b[n:]
		field := is.Fields().ByNumber(number)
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
		case hidden[field.FullName()] && field.IsMap():
			maskPair(value, maskOption)
		case notes[field.FullName()]:
			maskPair(value, maskNote)
		case hidden[field.FullName()]:
			mask(value)
		case field.Message() != nil:
			maskProto(value, field.Message())
		}
	}
}

// maskPair masks the value of a map entry.
func maskPair(b []byte, cover cover) {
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
			cover(string(key), text)
		}
	}
}

// Copy writes a part, masked if requested, without a truncated end.
func (p *Part) Copy(w io.Writer, masked bool) (err error) {
	defer caught(&err)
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
	m := masking{to: w, layout: written, restored: map[uint64][]frame{}}
	for _, f := range p.frames {
		if err := m.frame(f); err != nil {
			return err
		}
	}
	return nil
}

// caught converts a panic about damage to an error.
func caught(err *error) {
	if bug := recover(); bug != nil {
		b, ok := bug.(broken)
		if !ok {
			panic(bug)
		}
		*err = b
	}
}

// masking copies the frames of a part.
type masking struct {
	to       io.Writer
	layout   *layout
	state    []frame            // pieces in the checkpoint
	restored map[uint64][]frame // pieces of states from the log, by step
}

func (m *masking) frame(f frame) error {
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

func (m *masking) write(kind byte, body []byte) error {
	_, err := m.to.Write(appendFrame(nil, kind, body, nil))
	return err
}

// step masks a step in place.
func (m *masking) step(s *taken) error {
	for r := (reader{in: s.said, layout: m.layout}); len(r.in) > 0; {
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

// rewrite masks a state stored in frames, and writes it to new frames that begin with head.
func (m *masking) rewrite(pieces []frame, kind byte, head []byte) error {
	if len(pieces) == 0 {
		return nil
	}
	to := bufio.NewWriterSize(piecesOf{m, kind, head}, pieceSize)
	if err := store.Rewrite(to, &unpacking{pieces: pieces, head: len(head) > 0}, maskProto); err != nil {
		return err
	}
	return to.Flush()
}

// piecesOf writes each piece as a frame.
type piecesOf struct {
	masking *masking
	kind    byte
	head    []byte
}

func (p piecesOf) Write(b []byte) (int, error) {
	return len(b), p.masking.write(p.kind, append(slices.Clone(p.head), b...))
}

// unpacking reads concatenated frames, decompressing each on demand.
type unpacking struct {
	pieces []frame
	head   bool // each begins with a number
	at     bytes.Reader
}

func (u *unpacking) Read(b []byte) (int, error) {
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
