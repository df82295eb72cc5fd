package peek

import (
	"strings"
	"testing"
)

func TestAMalformedRecordPanics(t *testing.T) {
	for name, record := range map[string]string{
		"a group":                "\x0b\x0c",
		"the end inside a tag":   "\x80",
		"the end inside a value": "\x08\xff",
	} {
		t.Run(name, func(t *testing.T) {
			defer func() {
				if text, _ := recover().(string); !strings.HasPrefix(text, "store: ") {
					t.Errorf("panic %q; want one that begins with the package's name", text)
				}
			}()
			Number(record, 1)
		})
	}
}
