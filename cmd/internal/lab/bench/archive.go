//go:build linux

package bench

import (
	"context"
	"encoding/xml"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// environment returns the variables of started members. With static credentials they look for no others.
func (b *Bench) environment() []string {
	if !b.opts.Archive {
		return nil
	}
	return []string{
		"AWS_ACCESS_KEY_ID=bench",
		"AWS_SECRET_ACCESS_KEY=bench-secret",
		"AWS_SESSION_TOKEN=",
		"AWS_EC2_METADATA_DISABLED=true",
	}
}

// loadArchived measures a load on a new cluster with an archive, which may stop answering once it is set. The row also
// compares the executions per second with the latest row without an archive.
func (b *Bench) loadArchived(ctx context.Context, r *Result, t periodicLoad, hangs bool) error {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	s := &bucket{objects: map[string][]byte{}}
	server := &http.Server{Handler: s, ReadHeaderTimeout: stepTimeout}
	go func() { _ = server.Serve(listener) }() // until Close
	defer server.Close()

	without := r.Rows[len(r.Rows)-1]
	t.label = "the same with an archive"
	if hangs {
		t.label = "with one that hangs"
		without = r.Rows[len(r.Rows)-2]
	}
	t.prepare = func(c *cluster, ctx context.Context) error {
		to := api.ArchiveLocation{
			URL:      "s3://" + bucketName,
			Endpoint: "http://" + listener.Addr().String(),
			Region:   "us-east-1",
		}
		err := poll(ctx, func(ctx context.Context) error {
			return c.call(ctx, c.url(0), "PUT", "/v1/archive", to, nil)
		})
		s.hangs.Store(hangs)
		return err
	}
	return b.withCluster(ctx, func(c *cluster) error {
		return c.underLoad(ctx, r, &t, func() error {
			row, err := c.measureLoad(ctx, t)
			if err != nil {
				return err
			}
			var a api.Archive
			err = c.call(context.WithoutCancel(ctx), c.url(0), "GET", "/v1/archive", nil, &a)
			if plain := without.Figures[0].Value; plain > 0 {
				row.Figures = append(row.Figures, Figure{"of those without", 100 * row.Figures[0].Value / plain, "%"})
			}
			row.Figures = append(row.Figures,
				count("files", int(s.files.Load())),
				count("rows waiting", int(a.Waiting)),
			)
			r.Rows = append(r.Rows, row)
			return err
		})
	})
}

const bucketName = "bench"

// bucket is as much of S3 as writing an archive needs. It checks no signatures, and keeps only small objects.
type bucket struct {
	hangs atomic.Bool
	files atomic.Int64 // of executions

	mu      sync.Mutex
	objects map[string][]byte
}

// maxObjectKept covers test objects and indexes, which the cluster reads back.
const maxObjectKept = 4 << 20

func (s *bucket) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(io.LimitReader(r.Body, maxObjectKept+1))
	_, _ = io.Copy(io.Discard, r.Body)
	if err != nil || s.hangs.Load() {
		<-r.Context().Done()
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	key := strings.TrimPrefix(strings.TrimPrefix(r.URL.Path, "/"+bucketName), "/")
	object, exists := s.objects[key]
	w.Header().Set("ETag", `"0"`)
	switch {
	case r.Method == http.MethodPut && strings.HasSuffix(key, ".jsonl.gz"):
		s.files.Add(1)
	case r.Method == http.MethodPut && len(body) <= maxObjectKept:
		s.objects[key] = body
	case r.Method == http.MethodPut:
	case key == "":
		s.list(w, r.URL.Query().Get("prefix"))
	case exists:
		w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
		_, _ = w.Write(object)
	default:
		http.Error(w, "<Error><Code>NoSuchKey</Code></Error>", http.StatusNotFound)
	}
}

// list lists the objects directly in a folder.
func (s *bucket) list(w io.Writer, folder string) {
	type entry struct {
		Key  string
		Size int
	}
	var result struct {
		XMLName  xml.Name `xml:"ListBucketResult"`
		Contents []entry
	}
	for key, object := range s.objects {
		if name, ok := strings.CutPrefix(key, folder); ok && !strings.Contains(name, "/") {
			result.Contents = append(result.Contents, entry{key, len(object)})
		}
	}
	_ = xml.NewEncoder(w).Encode(result) // fails only if the member disconnected
}
