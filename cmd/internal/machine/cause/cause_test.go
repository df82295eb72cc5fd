package cause

import (
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"testing"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
)

func TestOnlyTheCauseRemains(t *testing.T) {
	ofFile := fmt.Errorf("load: %w", &fs.PathError{Op: "open", Path: "/etc/token", Err: fs.ErrPermission})
	ofCall := fmt.Errorf("send: %w", &url.Error{Op: "Post", URL: "https://chat/key", Err: io.EOF})
	for name, c := range map[string]struct{ got, want error }{
		"a path":         {WithoutPath(ofFile), fs.ErrPermission},
		"a URL":          {WithoutURL(ofCall), io.EOF},
		"no path":        {WithoutPath(ofCall), ofCall},
		"no URL":         {WithoutURL(ofFile), ofFile},
		"no error":       {WithoutPath(nil), nil},
		"no failed call": {WithoutURL(nil), nil},
	} {
		if c.got != c.want {
			t.Errorf("%s: got %v, want %v", name, c.got, c.want)
		}
	}
}
