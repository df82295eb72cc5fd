//go:build !wasip1

package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/modelcontextprotocol/go-sdk/jsonrpc"
	"github.com/modelcontextprotocol/go-sdk/mcp"
)

// stdio is a transport with one message on each line. It answers a malformed line with an error and continues, whereas
// the SDK's own ends the session.
type stdio struct {
	mcp.Connection // the SDK's, which gets only lines of JSON

	in  io.Reader
	mu  sync.Mutex // one line is written at a time
	out io.Writer
}

// maxMessage bounds a line, in bytes. No assistant's context holds as much.
const maxMessage = 16 << 20

// Connect implements [mcp.Transport].
func (s *stdio) Connect(ctx context.Context) (_ mcp.Connection, err error) {
	r, w := io.Pipe()
	go s.forward(w)
	s.Connection, err = (&mcp.IOTransport{Reader: r, Writer: stdioWriter{s}, MaxLineLength: -1}).Connect(ctx)
	return s, err
}

// forward passes on the lines that are JSON, until the input or the session ends.
func (s *stdio) forward(to *io.PipeWriter) {
	defer to.Close()
	for in := bufio.NewReader(s.in); ; {
		var line []byte
		var err error
		for more := true; more && err == nil; {
			var part []byte
			part, more, err = in.ReadLine()
			if len(line) <= maxMessage {
				line = append(line, part...)
			}
		}
		switch text := bytes.TrimSpace(bytes.TrimPrefix(line, []byte("\ufeff"))); {
		case len(text) == 0:
		case len(line) > maxMessage || !json.Valid(text):
			s.refuse(jsonrpc.CodeParseError, fmt.Sprintf(
				"expected one message in JSON on each line, of at most %d bytes",
				maxMessage,
			))
		default:
			_, err = to.Write(append(text, '\n'))
		}
		if err != nil {
			return
		}
	}
}

// Read returns the next message, and skips JSON that is none.
func (s *stdio) Read(ctx context.Context) (jsonrpc.Message, error) {
	for {
		message, err := s.Connection.Read(ctx)
		if err == nil || ctx.Err() != nil || errors.Is(err, io.EOF) || errors.Is(err, io.ErrClosedPipe) {
			return message, err
		}
		s.refuse(jsonrpc.CodeInvalidRequest, "expected a message of JSON-RPC 2.0: "+err.Error())
	}
}

// refuse answers a line whose id is unknown.
func (s *stdio) refuse(code int64, message string) {
	// The next answer fails too.
	_ = json.NewEncoder(stdioWriter{s}).
		Encode(map[string]any{"jsonrpc": "2.0", "id": nil, "error": jsonrpc.Error{Code: code, Message: message}})
}

// stdioWriter writes whole lines to the output, which stays open.
type stdioWriter struct{ *stdio }

func (w stdioWriter) Write(line []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.out.Write(line)
}

func (stdioWriter) Close() error { return nil }
