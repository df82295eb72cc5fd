package archive

import (
	"bytes"
	"context"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/pace"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// WriteDay is [WriteRows] for all files of a day, but writes its index once. A later WriteRows summarizes it.
func WriteDay(ctx context.Context, b Bucket, folder string, files map[string][]*orrerypb.ArchiveRow) error {
	index := map[string]fileEntry{}
	for name, rows := range files {
		data, entry, err := encodeFile(ctx, rows, pace.Pace{})
		if err == nil {
			err = b.Put(ctx, folder+name, bytes.NewReader(data))
		}
		index[name] = entry
		if err != nil {
			return err
		}
	}
	return writeIndexObject(ctx, b, folder+partName(1), index)
}
