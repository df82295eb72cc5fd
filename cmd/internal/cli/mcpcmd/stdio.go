package mcpcmd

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

// stdio is an MCP transport over stdin and stdout, with one message on each line. It answers a malformed line with an
// error and continues, whereas the SDK's transport would end the session.
type stdio struct {
	mcp.Connection // the SDK's connection, which receives only the lines that are valid JSON

	in  io.Reader
	mu  sync.Mutex // guards out, so that lines are not interleaved
	out io.Writer
}

// maxMessage limits a line of input, in bytes. It is more than an assistant's context can hold.
const maxMessage = 16 << 20

// Connect implements [mcp.Transport].
func (s *stdio) Connect(ctx context.Context) (_ mcp.Connection, err error) {
	r, w := io.Pipe()
	go s.forward(w)
	s.Connection, err = (&mcp.IOTransport{Reader: r, Writer: stdioWriter{s}, MaxLineLength: -1}).Connect(ctx)
	return s, err
}

// forward copies the input lines that are valid JSON to the SDK, and answers other non-empty lines with a parse error.
// It returns when the input or the session ends.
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

// Read returns the next JSON-RPC message. It answers any other JSON with an error, and reads on.
func (s *stdio) Read(ctx context.Context) (jsonrpc.Message, error) {
	for {
		message, err := s.Connection.Read(ctx)
		if err == nil || ctx.Err() != nil || errors.Is(err, io.EOF) || errors.Is(err, io.ErrClosedPipe) {
			return message, err
		}
		s.refuse(jsonrpc.CodeInvalidRequest, "expected a message of JSON-RPC 2.0: "+err.Error())
	}
}

// refuse sends a JSON-RPC error for a line that could not be read as a request. The id of the response is therefore
// null.
func (s *stdio) refuse(code int64, message string) {
	// A failed write can be ignored here: the SDK notices the broken output when it writes its next response.
	_ = json.NewEncoder(stdioWriter{s}).
		Encode(map[string]any{"jsonrpc": "2.0", "id": nil, "error": jsonrpc.Error{Code: code, Message: message}})
}

// stdioWriter serializes the writes to the transport's output. Closing it leaves the output open.
type stdioWriter struct{ *stdio }

func (w stdioWriter) Write(line []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.out.Write(line)
}

func (stdioWriter) Close() error { return nil }
