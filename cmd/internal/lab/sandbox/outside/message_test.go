package outside

import (
	"bufio"
	"io"
	"net/http"
	"testing"
	"time"
)

// hear feeds a message to a new parser in pieces of the given sizes, followed by EOF. It returns the body or the error.
func hear(data, sizes []byte) (body string, err error) {
	m := parseMessages(maxAnswer, func(from *bufio.Reader) (io.Reader, int64, error) {
		r, err := http.ReadResponse(from, nil)
		if err != nil {
			return nil, 0, err
		}
		return r.Body, r.ContentLength, nil
	}, func(whole []byte) { body = string(whole) })
	defer m.stop()
	err = errMore
	for i := 0; len(data) > 0 && err == errMore; i++ {
		n := len(data)
		if len(sizes) > 0 {
			n = min(n, 1+int(sizes[i%len(sizes)]))
		}
		err = m.take(data[:n])
		data = data[n:]
	}
	if err == errMore {
		err = m.end()
	}
	return body, err
}

// A message parses the same in pieces as in one piece.
func FuzzResponse(f *testing.F) {
	for _, text := range []string{
		"HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhello",
		"HTTP/1.0 200 OK\n\nhello",
		"HTTP/1.1 204 No\r\n\r\n",
		"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3;x\r\nhel\r\n2 \r\nlo\r\n0\r\nX: y\r\n\r\n",
		"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nffffffffffffffff\r\n",
		"HTTP/1.1 200\r\nContent-Length: -1\r\n\r\n",
		"\r\n\r\n",
	} {
		f.Add([]byte(text), []byte{0})
		f.Add([]byte(text), []byte{3, 1})
	}
	f.Fuzz(func(t *testing.T, data, sizes []byte) {
		got, err := hear(data, sizes)
		if atOnce, errAtOnce := hear(data, nil); got != atOnce || (err == nil) != (errAtOnce == nil) {
			t.Fatalf("in pieces %q, %v; in one piece %q, %v", got, err, atOnce, errAtOnce)
		}
	})
}

// A receiver survives arbitrary requests.
func FuzzRequest(f *testing.F) {
	for _, text := range []string{
		post("/a", "42-after", 7, "x") + post("/b", "42-before", 8, ""),
		"GET / HTTP/1.1\r\nHost: x\r\n\r\n",
		"POST /\r\n\r\n",
		"POST /a HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\n0\r\n\r\n",
		"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n",
	} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		d := newInbox(t, 200)
		p := d.dial()
		p.send(string(data))
		d.Pass(time.Second)
		p.Close()
		d.Pass(time.Minute)
		if len(d.open) > 0 {
			t.Fatalf("%d connections are left", len(d.open))
		}
	})
}
