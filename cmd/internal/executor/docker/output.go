package docker

import (
	"archive/tar"
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
)

// attach returns the output of a container that is about to start, and sends its input. Unlike the
// log, it is exact, and works with every logging driver.
func (c *container) attach(payload []byte) (io.ReadCloser, error) {
	query := fmt.Sprintf("/attach?stream=true&stdout=true&stderr=true&stdin=%t", payload != nil)
	stream, err := c.open(c.Termed, "POST", c.path+query, http.Header{
		"Connection": {"Upgrade"},
		"Upgrade":    {"tcp"},
	}, nil)
	if err != nil || payload == nil {
		return stream, err
	}
	input, ok := stream.(interface {
		io.Writer
		CloseWrite() error
	})
	if !ok {
		stream.Close()
		return nil, errors.New("the engine accepts no standard input")
	}
	go func() {
		_, _ = input.Write(payload) // the container need not read everything
		_ = input.CloseWrite()
	}()
	return stream, nil
}

// openLog returns the container's output from its beginning. What is already stored will be skipped.
func (c *container) openLog(follow bool) (io.ReadCloser, error) {
	log, err := c.get(fmt.Sprintf("/logs?stdout=true&stderr=true&follow=%t", follow))
	if err == nil {
		c.out.Rewind()
	}
	return log, err
}

// drainTimeout is how long the attached output may stay open after the container has ended.
const drainTimeout = 10 * time.Second

// wait copies output until the container ends or the engine goes away. It reports whether the
// container was watched from its start to its end, so that no output is missing.
func (c *container) wait(attached io.ReadCloser) (watched bool) {
	output, err := attached, error(nil)
	if output == nil {
		if output, err = c.openLog(true); err != nil {
			output = http.NoBody
		}
	}
	copied := make(chan bool, 1)
	go func() { copied <- c.copyOutput(output) }()
	if err = c.call(context.Background(), "POST", c.path+"/wait", nil, &struct{}{}); err != nil || attached == nil {
		output.Close()
	}
	defer time.AfterFunc(drainTimeout, func() { output.Close() }).Stop()
	return <-copied && attached != nil && err == nil
}

// copyOutput copies and closes a stream of frames, each with its stream (1 byte of 4) and length (4
// bytes). It reports whether the stream ended between frames.
func (c *container) copyOutput(frames io.ReadCloser) bool {
	defer frames.Close()
	r := bufio.NewReader(frames)
	for {
		var header [8]byte
		if _, err := io.ReadFull(r, header[:]); err != nil {
			return err == io.EOF
		}
		to := io.Discard
		if stream := spool.Stream(header[0]); !c.unmasked && (stream == spool.Stdout || stream == spool.Stderr) {
			to = c.out.Writer(stream)
		}
		if _, err := io.CopyN(to, r, int64(binary.BigEndian.Uint32(header[4:]))); err != nil {
			return false
		}
	}
}

// resultsFile is $ORRERY_RESULTS. It is in the container's own file system, since the engine may
// not see the supervisor's.
const resultsFile = "/.orrery/results"

// prepareResults creates the folder of resultsFile. If that fails, only jobs that write results fail.
func (c *container) prepareResults() {
	_ = c.copyIn(tar.Header{Typeflag: tar.TypeDir, Name: path.Dir(resultsFile)[1:], Mode: 0o777}, nil)
}

// copyIn creates a file or a folder in the container. Its name is relative to the root.
func (c *container) copyIn(header tar.Header, content []byte) error {
	header.Size = int64(len(content))
	var archive bytes.Buffer
	w := tar.NewWriter(&archive) // a buffer never fails
	_ = w.WriteHeader(&header)
	_, _ = w.Write(content)
	_ = w.Close()
	answer, err := c.open(c.Termed, "PUT", c.path+"/archive?path=/", nil, archive.Bytes())
	if err != nil {
		return err
	}
	return answer.Close()
}

// readResults reads resultsFile from an ended container.
func (c *container) readResults() (map[string]string, error) {
	answer, err := c.get("/archive?path=" + resultsFile)
	switch {
	case statusOf(err) == http.StatusNotFound:
		return nil, nil
	case err != nil:
		return task.ReadResults(nil, c.resultsLimit, err)
	}
	defer answer.Close()
	archive := tar.NewReader(answer)
	file, err := archive.Next()
	switch {
	case c.unmasked:
		err = errUnmasked
	case err == nil && file.Typeflag != tar.TypeReg:
		err = errors.New("not a regular file")
	}
	return task.ReadResults(archive, c.resultsLimit, err)
}

// secretsLabel says where the secrets are in a container's environment, so that the next supervisor
// can mask them. Secrets are never written to the journal, but the engine keeps that environment.
const secretsLabel = "orrery.secrets"

// place is a secret's position in the line NAME=value of a variable. The zero value stands for a
// secret that the container got only on standard input.
type place struct {
	Name     string
	From, To int
}

var errUnmasked = errors.New("the supervisor was restarted, and can no longer mask the secret in payload")

// locateSecrets returns the value of secretsLabel.
func locateSecrets(secrets map[string]string, j parsedJob) string {
	places := []place{}
next:
	for _, secret := range secrets {
		for _, line := range j.Env {
			if at := strings.Index(line, secret); at >= 0 {
				places = append(places, place{line[:strings.IndexByte(line, '=')], at, at + len(secret)})
				continue next
			}
		}
		if bytes.Contains(j.payload, []byte(secret)) {
			places = append(places, place{})
		}
	}
	label, _ := json.Marshal(places) // cannot fail
	return string(label)
}

// recoverSecrets returns the secrets that a label points to, and whether the attempt has no others.
func recoverSecrets(label string, env []string) (secrets map[string]string, complete bool) {
	var places []place
	err := json.Unmarshal([]byte(label), &places)
	secrets = map[string]string{}
	for i, p := range places {
		for _, line := range env {
			if strings.HasPrefix(line, p.Name+"=") && 0 <= p.From && p.From <= p.To && p.To <= len(line) {
				secrets[fmt.Sprint(i)] = line[p.From:p.To]
			}
		}
	}
	return secrets, err == nil && len(secrets) == len(places)
}
