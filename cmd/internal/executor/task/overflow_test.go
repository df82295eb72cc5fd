package task

import (
	"bytes"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

func TestACutShowsNoPartOfASecret(t *testing.T) {
	dir, err := spool.Create(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	dir.Limit(spool.Limits{Attempt: 1000})
	id := execution.AttemptID{Execution: 1, N: 1}
	out := NewOutput(dir, id, nil, map[string]string{"password": "ABCDEF"})
	for range 1000 {
		out.Write(spool.Stdout, []byte(" ABC"))
		out.Write(spool.Stdout, []byte("DEF"))
	}
	out.Flush()
	truncated, _ := out.Close("")
	text, err := dir.Reader().Tail(id, spool.Any, 2000)
	if !truncated || bytes.ContainsAny(text, "ABCDEF") || !bytes.HasSuffix(text, mask) {
		t.Errorf("truncated %v: %q, %v", truncated, text, err)
	}
}
