//go:build unix

package demo

import (
	"bytes"
	"context"
	"crypto/rand"
	_ "embed"
	"fmt"
	"os/exec"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

var (
	//go:embed company.yml
	company []byte

	//go:embed scopes.yml
	scopes []byte
)

// The company's day, in hours: its night has ended, and the next one will not repair it while the user looks around.
const (
	dayBegins = 7
	dayEnds   = 23
)

// companyTime returns now in a zone where it is day, which becomes the cluster's.
func companyTime(now time.Time) (time.Time, error) {
	for _, name := range []string{"Europe/Berlin", "America/Los_Angeles"} {
		zone, err := schedule.LoadZone(name)
		if err != nil {
			return now, err
		}
		now = now.In(zone)
		if now.Hour() >= dayBegins && now.Hour() < dayEnds {
			break
		}
	}
	return now, nil
}

// openCompany restores the company's past, and applies its other definitions. It returns the key of the webhook.
func (c *cluster) openCompany(ctx context.Context, snapshot []byte) (key string, err error) {
	address := c.serving.Load().http
	server, err := client.New(client.Config{Address: address, Token: c.token, Patience: startTimeout, Latest: true})
	if err != nil {
		return "", err
	}
	if err := server.RestoreSnapshot(ctx, bytes.NewReader(snapshot), api.RestoreOptions{RunMissed: true}); err != nil {
		return "", fmt.Errorf("restore the last nights: %w", err)
	}
	key = rand.Text()
	if err := server.SetSecret(ctx, "deploy-key", api.SecretValue{Value: key}); err != nil {
		return "", fmt.Errorf("store the webhook's key: %w", err)
	}
	apply := exec.CommandContext(ctx, c.program, "job", "apply", "-f", "-", "--addr", address)
	apply.Stdin = bytes.NewReader(slices.Concat(scopes, company))
	c.confine(apply)
	apply.Env = append(apply.Env, "ORRERY_TOKEN="+c.token)
	if said, err := apply.CombinedOutput(); err != nil {
		return "", fmt.Errorf("apply the jobs: %w: %s", err, bytes.TrimSpace(said))
	}
	return key, nil
}
