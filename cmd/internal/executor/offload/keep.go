package offload

import (
	"context"
	"io"
	"path"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// KeepingRanges returns an archive in which no range replaces another, for the server's end of the relay. It takes a
// read for each range. Packs need none, as they are named by their content.
func KeepingRanges(g *archive.Guard) archive.Bucket { return keeper{g} }

type keeper struct{ *archive.Guard }

func (k keeper) Put(ctx context.Context, name string, body io.ReadSeeker) error {
	folder, file := path.Split(name)
	s, isRange := parseSpan(file)
	if !isRange {
		return k.Guard.Put(ctx, name, body)
	}
	if err := k.Create(ctx, name, body); check.CodeOf(err) != check.Conflict {
		return err
	}
	if _, err := body.Seek(0, io.SeekStart); err != nil {
		return err
	}
	data, err := io.ReadAll(body)
	if err != nil {
		return err
	}
	return k.Guard.Put(ctx, folder+rangeName{s, hashOf(data)}.name(), body)
}
