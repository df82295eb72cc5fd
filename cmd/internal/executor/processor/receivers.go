package processor

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha512"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/fluent/fluent-logger-golang/fluent"
	"github.com/tinylib/msgp/msgp"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/syslog"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// maxSyslogText bounds the text of one message; longer text continues in the next. With its
// header, it fits the usual default limit of 8 KiB.
const maxSyslogText = 7 << 10

// syslogReceiver sends each line as a message: in RFC 5424 format over the network, and in the
// traditional format to the local syslog.
type syslogReceiver struct {
	address  *url.URL // nil: the local one
	files    task.TLS
	facility int
	tag      string // "": the job's name
	framing  string // lines or octets; "": as usual for the address
}

func newSyslog(o *option.Values, files task.TLS) Receiver {
	facility := slices.Index(option.SyslogFacilities, o.Word("facility"))
	return &syslogReceiver{
		address:  addressOf(o),
		files:    files,
		facility: max(0, facility),
		tag:      o.Text("tag"),
		framing:  o.Word("framing"),
	}
}

// framed frames a message for a stream.
func (r *syslogReceiver) framed(message []byte) []byte {
	return syslog.Frame(message, r.address, r.framing)
}

func (r *syslogReceiver) String() string {
	if r.address == nil {
		return "the member's syslog"
	}
	return "syslog at " + r.address.Redacted()
}

// LocalSyslog lists the usual sockets of a local syslog or journal. Only tests change it.
var LocalSyslog = []string{"/dev/log", "/var/run/syslog", "/var/run/log"}

func (r *syslogReceiver) connect(ctx context.Context) (net.Conn, error) {
	if r.address != nil {
		return dialReceiver(ctx, r.address, r.files, syslog.Port(r.address))
	}
	var all []error
	for _, path := range LocalSyslog {
		for _, network := range []string{"unixgram", "unix"} {
			conn, err := (&net.Dialer{}).DialContext(ctx, network, path)
			if err == nil {
				return conn, nil
			}
			all = append(all, err)
		}
	}
	return nil, fmt.Errorf("this machine has no syslog: %w", all[0])
}

// send writes all lines in one piece to a stream, or one datagram each.
func (r *syslogReceiver) send(conn net.Conn, o attemptOutput) error {
	var stream bytes.Buffer
	for _, line := range o.lines {
		for text := range chunks(bytes.TrimRight(line.text, "\r\n"), maxSyslogText) {
			message := r.message(o, line.at, text)
			switch conn.LocalAddr().Network() {
			case "unix":
				stream.Write(append(message, '\n'))
			case "tcp":
				stream.Write(r.framed(message))
			default:
				if _, err := conn.Write(message); err != nil {
					return err
				}
			}
		}
	}
	if stream.Len() == 0 {
		return nil
	}
	if _, err := conn.Write(stream.Bytes()); err != nil {
		return errors.Join(err, closeAndConfirm(conn, io.Discard)) // which returns the cause
	}
	return closeAndConfirm(conn, io.Discard)
}

func (r *syslogReceiver) message(o attemptOutput, at time.Time, text []byte) []byte {
	h := syslog.Header{
		Facility: r.facility,
		Severity: syslog.Info,
		At:       at,
		App:      cmp.Or(r.tag, o.job),
		Process:  o.attempt.String(),
	}
	if !o.result.Succeeded {
		h.Severity = syslog.Error
	}
	if r.address == nil {
		return fmt.Appendf(nil, "<%d>%s %s[%s]: %s",
			h.Priority(), at.Local().Format(time.Stamp), syslog.Field(h.App, 48), h.Process, text)
	}
	return h.Message(text)
}

// chunks splits text into parts of at most n bytes, between characters if possible. Empty text
// is one part.
func chunks(text []byte, n int) func(yield func([]byte) bool) {
	return func(yield func([]byte) bool) {
		for len(text) > n {
			end := n
			for end > n-utf8.UTFMax && !utf8.RuneStart(text[end]) {
				end--
			}
			if !yield(text[:end]) {
				return
			}
			text = text[end:]
		}
		yield(text)
	}
}

// fluentReceiver sends the whole output as one record of the forward protocol, with Dkron's
// names for common fields.
type fluentReceiver struct {
	address *url.URL
	files   task.TLS
	tag     string // "": orrery. and the job's name
	ack     bool
	keyFile string // contains the shared key; "": none
}

func newFluent(o *option.Values, files task.TLS) Receiver {
	r := &fluentReceiver{
		address: addressOf(o),
		files:   files,
		tag:     cmp.Or(o.Text("tag"), os.Getenv("FLUENTBIT_TAG")),
		ack:     o.Switch("requestAck"),
		keyFile: o.Text("sharedKeyFile"),
	}
	if r.address == nil {
		r.address = &url.URL{
			Scheme: "tcp",
			Host: net.JoinHostPort(
				cmp.Or(os.Getenv("FLUENTBIT_HOST"), "127.0.0.1"),
				cmp.Or(os.Getenv("FLUENTBIT_PORT"), fluentPort),
			),
		}
	}
	return r
}

const fluentPort = "24224"

func (r *fluentReceiver) String() string { return "Fluentd at " + r.address.Redacted() }

func (r *fluentReceiver) connect(ctx context.Context) (net.Conn, error) {
	return dialReceiver(ctx, r.address, r.files, fluentPort)
}

func (r *fluentReceiver) send(conn net.Conn, o attemptOutput) error {
	var text strings.Builder
	for _, line := range o.lines {
		text.Write(line.text)
	}
	host, _ := os.Hostname()
	in := msgp.NewReader(conn)
	if r.keyFile != "" {
		key, err := r.key()
		if err == nil {
			err = handshake(conn, in, host, key)
		}
		if err != nil {
			return err
		}
	}
	m := fluent.MessageExt{
		Tag:    cmp.Or(r.tag, "orrery."+o.job),
		Time:   fluent.EventTime(o.result.Finished),
		Option: map[string]string{},
		Record: map[string]any{
			"host": host, "job_name": o.job, "message": strings.ToValidUTF8(text.String(), "\uFFFD"),
			"execution": uint64(o.attempt.Execution), "attempt": o.attempt.String(), "success": o.result.Succeeded,
		},
	}
	if r.ack {
		m.Option["chunk"] = rand.Text()
	}
	data, err := m.MarshalMsg(nil)
	if err != nil {
		return err
	}
	if _, err := conn.Write(data); err != nil {
		return err
	}
	if !r.ack {
		var last bytes.Buffer
		err := closeAndConfirm(conn, &last)
		if last.Len() == 0 {
			return err
		}
		return errKeyRequired
	}
	if kind, _ := in.NextType(); kind == msgp.ArrayType {
		return errKeyRequired
	}
	var ack fluent.AckResp
	if err := ack.DecodeMsg(in); err != nil {
		return fmt.Errorf("the receiver did not acknowledge the record: %w", err)
	}
	if ack.Ack != m.Option["chunk"] {
		return errors.New("the receiver acknowledged a different record")
	}
	return nil
}

// errKeyRequired means that the receiver spoke first, which only one with a shared key does.
var errKeyRequired = errors.New("the receiver requires a shared key: set sharedKeyFile")

// maxKeyFile is the size of the largest file with a shared key.
const maxKeyFile = 64 << 10

// key reads the shared key, which may end with a line end.
func (r *fluentReceiver) key() (key string, err error) {
	err = r.files.AsUser(func() error {
		data, err := text.ReadFile(r.keyFile, maxKeyFile)
		key = strings.TrimRight(string(data), "\r\n")
		return err
	})
	if err == nil && key == "" {
		err = fmt.Errorf("%s is empty", r.keyFile)
	}
	if err != nil {
		return "", fmt.Errorf("sharedKeyFile: %w", err)
	}
	return key, nil
}

// handshake proves to a receiver that we know its key, and verifies that it does too:
//
//	server: HELO, {nonce}
//	client: PING, host, salt, digest of both with the nonce and the key, no user
//	server: PONG, accepted, reason if not, host, digest
func handshake(conn net.Conn, in *msgp.Reader, host, key string) error {
	helo, err := readHandshake(in, "HELO", 2)
	if err != nil {
		return err
	}
	options, _ := helo[1].(map[string]any)
	nonce, salt := asString(options["nonce"]), rand.Text()
	digest := func(host string) string {
		sum := sha512.Sum512([]byte(salt + host + nonce + key))
		return hex.EncodeToString(sum[:])
	}
	ping := msgp.AppendArrayHeader(nil, 6)
	for _, field := range []string{"PING", host, salt, digest(host), "", ""} {
		ping = msgp.AppendString(ping, field)
	}
	if _, err := conn.Write(ping); err != nil {
		return err
	}
	pong, err := readHandshake(in, "PONG", 5)
	switch {
	case err != nil:
		return err
	case pong[1] != true:
		return fmt.Errorf("the receiver rejected the shared key: %s", asString(pong[2]))
	case asString(pong[4]) != digest(asString(pong[3])):
		return errors.New("the receiver failed to prove that it knows the shared key")
	}
	return nil
}

// readHandshake reads one message of the handshake.
func readHandshake(in *msgp.Reader, name string, length int) ([]any, error) {
	message, err := in.ReadIntf()
	if err != nil {
		return nil, fmt.Errorf("no %s from the receiver, which may not use a shared key: %w", name, err)
	}
	fields, _ := message.([]any)
	if len(fields) < length || asString(fields[0]) != name {
		return nil, fmt.Errorf("unexpected message from the receiver: expected %s", name)
	}
	return fields, nil
}

// asString returns a msgpack str or bin value; receivers use either.
func asString(v any) string {
	if data, is := v.([]byte); is {
		return string(data)
	}
	s, _ := v.(string)
	return s
}
