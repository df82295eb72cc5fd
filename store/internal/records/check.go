package records

import (
	"fmt"

	"github.com/orrery-scheduler/orrery/internal/codec"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
)

// CheckDecodable returns an error that names a record on which [Decode] would panic, or nil if there is none.
func CheckDecodable(content *kv.Map) (err error) {
	content.View(func(t *kv.Tx) {
		for _, space := range All() {
			if space.Record == nil || err != nil {
				continue
			}
			t.Scan(space.Prefix, "", func(key, value string) bool {
				if cause := codec.UnmarshalString(value, space.Record.ProtoReflect().New().Interface()); cause != nil {
					err = fmt.Errorf("record %q cannot be decoded: %w", key, cause)
				}
				return err == nil
			})
		}
	})
	return err
}
