//go:build unix

package demo

import (
	"bytes"
	"context"
	"crypto/rand"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
)

//go:embed company.yml
var company []byte

// nights is the length of the history. With one failure, each job still has the five successes that finish_by needs.
const nights = 7

// openCompany applies the company's definitions and runs its past. It returns the key of the webhook.
func (c *cluster) openCompany(ctx context.Context) (key string, err error) {
	address := c.serving.Load().http
	server, err := client.New(client.Config{Address: address, Patience: startTimeout, Latest: true})
	if err != nil {
		return "", err
	}
	key = rand.Text()
	if err := server.SetSecret(ctx, "deploy-key", api.SecretValue{Value: key}); err != nil {
		return "", fmt.Errorf("store the webhook's key: %w", err)
	}
	apply := exec.CommandContext(ctx, c.program, "job", "apply", "-f", "-", "--addr", address)
	apply.Stdin = bytes.NewReader(company)
	c.confine(apply)
	if said, err := apply.CombinedOutput(); err != nil {
		return "", fmt.Errorf("apply the jobs: %w: %s", err, bytes.TrimSpace(said))
	}
	if err := c.runPast(ctx, server); err != nil {
		return "", fmt.Errorf("run the last nights: %w", err)
	}
	return key, nil
}

// runPast backfills the nightly chain up to its next due time. In the last night, match-payments fails once.
func (c *cluster) runPast(ctx context.Context, server *client.Client) error {
	next, err := server.Next(ctx, "export-orders", 1)
	if err != nil {
		return err
	} else if len(next) == 0 {
		return errors.New("export-orders has no due time")
	}
	tonight, err := time.Parse(time.DateOnly, next[0].Date)
	if err != nil {
		return err
	}
	before := func(days int) string { return tonight.AddDate(0, 0, -days).Format(time.DateOnly) }
	if err := os.WriteFile(filepath.Join(c.dir, "bank-outage-"+before(1)), nil, 0o600); err != nil {
		return err
	}
	if _, err := server.Backfill(ctx, api.Backfill{
		Jobs: []string{"export-orders", "fetch-rates"},
		From: before(nights),
		To:   before(1),
	}, false); err != nil {
		return err
	}
	for _, job := range []string{"backup-orders", "stock-sync", "search-index", "clean-sessions"} {
		if _, err := server.Run(ctx, job); err != nil {
			return err
		}
	}
	return poll(ctx, func() error {
		b, err := server.BackfillOf(ctx, "export-orders")
		if err == nil && (b.Open || b.Waiting+b.Running > 0) {
			return errors.New("the backfill has not ended")
		}
		return err
	})
}
