//go:build linux

package bench

import (
	"context"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// bucketCredentials are variables for members. With static credentials they look for no others.
var bucketCredentials = []string{
	"AWS_ACCESS_KEY_ID=bench",
	"AWS_SECRET_ACCESS_KEY=bench-secret",
	"AWS_SESSION_TOKEN=",
	"AWS_EC2_METADATA_DISABLED=true",
}

// loadArchived measures a load on a new cluster with an archive, which may stop answering once it is set. The row also
// compares the executions per second and the p99 with the latest row without an archive.
func (b *Bench) loadArchived(ctx context.Context, r *Result, t periodicLoad, hangs bool) error {
	s := &bucket{forgetful: true}
	if err := s.start(); err != nil {
		return err
	}
	defer s.server.Close()

	without := r.Rows[len(r.Rows)-1]
	t.label = "the same with an archive"
	if hangs {
		t.label = "with one that hangs"
		without = r.Rows[len(r.Rows)-2]
	}
	t.prepare = func(c *cluster, ctx context.Context) error {
		err := c.setArchive(ctx, s)
		s.hangs.Store(hangs)
		return err
	}
	return b.withCluster(ctx, func(c *cluster) error {
		return c.underLoad(ctx, r, &t, func() error {
			row, err := c.measureLoad(ctx, t)
			if err != nil {
				r.Rows = append(r.Rows, row)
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
			row.addRatio("p99 ÷ without", "p99", without)
			r.Rows = append(r.Rows, row)
			return err
		})
	})
}

// setArchive waits until a new cluster accepts a bucket.
func (c *cluster) setArchive(ctx context.Context, s *bucket) error {
	to := api.ArchiveLocation{URL: "s3://" + bucketName, Endpoint: s.endpoint, Region: "us-east-1"}
	return poll(ctx, func(ctx context.Context) error { return c.call(ctx, c.url(0), "PUT", "/v1/archive", to, nil) })
}
