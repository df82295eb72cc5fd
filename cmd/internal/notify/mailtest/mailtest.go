// Package mailtest is a mail server for tests: it listens on loopback, stores received mail,
// and fails on request.
package mailtest

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"io"
	"mime"
	"mime/quotedprintable"
	"net"
	"net/http/httptest"
	"net/mail"
	"net/textproto"
	"slices"
	"strings"
	"sync"
	"testing"
)

// Letter is a received mail.
type Letter struct {
	To      []string // of the envelope
	Login   string   // "user:password"; "": no login
	Secure  bool     // received over TLS
	Header  mail.Header
	Subject string
	Text    string
}

// Options configure a server.
type Options struct {
	StartTLS bool   // offer it
	TLS      bool   // from the start
	Password string // required password; "": any, or none

	// Replace the answer to a command, such as RCPT, RCPT a@example.org or DATA; "-": never answer.
	Answers map[string]string

	Accept chan bool // mail is only accepted once this is closed; nil: immediately
}

// Server is a mail server.
type Server struct {
	Host  string
	Port  int
	Roots *x509.CertPool // trusted roots for its certificate

	options  Options
	config   *tls.Config
	listener net.Listener
	work     sync.WaitGroup

	mu      sync.Mutex
	letters []Letter
	open    []net.Conn
	closed  bool
}

// New starts a server that stops at the end of the test.
func New(t *testing.T, o Options) *Server {
	t.Helper()
	web := httptest.NewTLSServer(nil) // provides a certificate for 127.0.0.1
	config := &tls.Config{Certificates: web.TLS.Certificates}
	s := &Server{Host: "127.0.0.1", Roots: x509.NewCertPool(), options: o, config: config}
	s.Roots.AddCert(web.Certificate())
	web.Close()
	var err error
	s.listener, err = net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s.Port = s.listener.Addr().(*net.TCPAddr).Port
	s.work.Go(s.accept)
	t.Cleanup(s.Close)
	return s
}

// Close ends all connections.
func (s *Server) Close() {
	_ = s.listener.Close()
	s.mu.Lock()
	s.closed = true
	for _, conn := range s.open {
		_ = conn.Close()
	}
	s.mu.Unlock()
	s.work.Wait()
}

// Letters returns all received mail.
func (s *Server) Letters() []Letter {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.letters)
}

func (s *Server) accept() {
	for {
		conn, err := s.listener.Accept()
		if err != nil {
			return
		}
		s.mu.Lock()
		s.open = append(s.open, conn)
		if s.closed {
			_ = conn.Close()
		}
		s.mu.Unlock()
		s.work.Go(func() {
			defer conn.Close()
			if s.options.TLS {
				conn = tls.Server(conn, s.config)
			}
			(&session{Server: s, conn: conn, letter: Letter{Secure: s.options.TLS}}).talk()
		})
	}
}

// session is one connection.
type session struct {
	*Server
	conn   net.Conn
	text   *textproto.Conn
	letter Letter
}

func (s *session) talk() {
	s.text = textproto.NewConn(s.conn)
	if !s.say("GREETING", "220 ready") {
		return
	}
	for {
		line, err := s.text.ReadLine()
		if err != nil {
			return
		}
		command, rest, _ := strings.Cut(line, " ")
		if !s.obey(strings.ToUpper(command), rest) {
			return
		}
	}
}

// say answers a command, unless the test requests another answer or none.
func (s *session) say(command, answer string) bool {
	if other := s.options.Answers[command]; other != "" {
		answer = other
	}
	if answer == "-" {
		_, _ = io.Copy(io.Discard, s.conn) // until the client gives up
		return false
	}
	return s.text.PrintfLine("%s", answer) == nil
}

func (s *session) obey(command, rest string) bool {
	switch command {
	case "EHLO":
		answer := "250-here\r\n250 AUTH PLAIN"
		if s.options.StartTLS && !s.letter.Secure {
			answer = "250-here\r\n250-STARTTLS\r\n250 AUTH PLAIN"
		}
		return s.say(command, answer)
	case "STARTTLS":
		if !s.say(command, "220 ready for TLS") {
			return false
		}
		s.conn = tls.Server(s.conn, s.config)
		s.text = textproto.NewConn(s.conn)
		s.letter.Secure = true
		return true
	case "AUTH":
		login, _ := base64.StdEncoding.DecodeString(strings.TrimPrefix(rest, "PLAIN "))
		s.letter.Login = strings.ReplaceAll(strings.TrimPrefix(string(login), "\x00"), "\x00", ":")
		_, password, _ := strings.Cut(s.letter.Login, ":")
		if s.options.Password != "" && password != s.options.Password {
			return s.say(command, "535 5.7.8 wrong password")
		}
		return s.say(command, "235 welcome")
	case "RCPT":
		to, _, _ := strings.Cut(strings.TrimPrefix(rest, "TO:<"), ">")
		if s.options.Answers["RCPT "+to] != "" {
			return s.say("RCPT "+to, "")
		}
		s.letter.To = append(s.letter.To, to)
	case "RSET":
		s.letter.To = nil
	case "DATA":
		return s.data()
	case "QUIT":
		_ = s.say(command, "221 bye")
		return false
	}
	return s.say(command, "250 fine")
}

func (s *session) data() bool {
	if s.options.Answers["DATA"] != "" {
		return s.say("DATA", "")
	}
	if !s.say("DATA", "354 send the data") {
		return false
	}
	message, err := mail.ReadMessage(s.text.DotReader())
	if err != nil {
		return false
	}
	var body io.Reader = message.Body
	if message.Header.Get("Content-Transfer-Encoding") == "quoted-printable" {
		body = quotedprintable.NewReader(body)
	}
	text, _ := io.ReadAll(body)
	if s.options.Accept != nil {
		<-s.options.Accept
	}
	letter := s.letter
	letter.Header = message.Header
	letter.Text = strings.ReplaceAll(string(text), "\r\n", "\n")
	letter.Subject, _ = new(mime.WordDecoder).DecodeHeader(message.Header.Get("Subject"))
	s.letter.To = nil
	s.mu.Lock()
	s.letters = append(s.letters, letter)
	s.mu.Unlock()
	return s.say("TEXT", "250 taken")
}
