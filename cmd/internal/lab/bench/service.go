//go:build linux

package bench

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"time"
)

// behavior is how a [service] treats calls, as a verb for the name of a row.
type behavior string

const (
	answers behavior = "answers"
	fails   behavior = "fails" // with 500
	hangs   behavior = "hangs" // until the caller gives up
)

// service is a server for jobs whose calls are not counted. To the cluster it is another host than the [receiver].
type service struct {
	*http.Server
	url string
}

// serve starts a service on loopback. The caller must close it.
func serve(ctx context.Context, does behavior) (service, error) {
	var config net.ListenConfig
	l, err := config.Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return service{}, fmt.Errorf("listen for the calls of jobs: %w", err)
	}
	handle := func(w http.ResponseWriter, r *http.Request) {
		switch does {
		case fails:
			w.WriteHeader(http.StatusInternalServerError)
		case hangs:
			<-r.Context().Done()
		}
	}
	s := service{
		Server: &http.Server{Handler: http.HandlerFunc(handle), ReadHeaderTimeout: time.Minute},
		url:    fmt.Sprintf("http://%s/", l.Addr()),
	}
	go s.Serve(l) // returns an error when closed
	return s, nil
}

// callTimeout is how long the jobs of a service wait for it.
const callTimeout = 10 * time.Second

// job returns a job without a schedule that calls the service.
func (s service) job(int) jobJSON {
	return jobJSON{
		"schedule":        "@manually",
		"executor":        "http",
		"executor_config": map[string]string{"method": "GET", "url": s.url, "timeout": callTimeout.String()},
	}
}

// withService runs part of a measurement on a new cluster, with a new service.
func (b *Bench) withService(ctx context.Context, does behavior, part func(*cluster, service) error) error {
	s, err := serve(ctx, does)
	if err != nil {
		return err
	}
	defer s.Close()
	return b.withCluster(ctx, func(c *cluster) error { return part(c, s) })
}
