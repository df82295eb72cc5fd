//go:build linux

package web_test

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/browsertest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

func TestARemoteWorkerFromItsTokenToItsRemoval_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	o := newOffice(t)
	b := o.enter(t, rootToken, "tokens")
	b.Press("New token")
	b.Fill("Name", "berlin")
	selectIn(b, "shop")
	browsertest.JS[bool](b, `(document.querySelector("dialog [value=worker]").click(), true)`)
	b.Fill("Tags", "berlin")
	b.Press("Create")
	b.Says("expected name=value")
	b.Fill("Tags", "site=berlin")
	b.Fill("Forget after", "1h")
	inspect(b, "worker-token-new")
	b.Press("Create")
	b.Says("connect-token-file")
	inspect(b, "worker-token-created")
	token := browsertest.JS[string](b, `document.querySelector("dialog code").textContent`)
	b.Press("Done")

	launch(
		t, "till", "--node-name", "till", "--data-dir", "data", "--connect", o.url,
		"--connect-token", token, "--tag", "note=<i>own</i>",
	)
	o.until("the worker is connected", func() bool {
		return strings.Contains(string(o.ask("GET", "v1/members", "")), `"note"`)
	})
	b.Says("admitted till")
	b.Says("removes workers after 1h away")
	b.Press("Revoke berlin of shop")
	b.Says("on the Cluster page: till.")
	inspect(b, "worker-token-revoke")
	b.Press("Cancel")

	browsertest.JS[string](b, `location.hash = "#/cluster"`)
	b.Says("remote worker for shop")
	b.Says("note=<i>own</i>")
	b.Says("admitted the remote worker till")
	b.Says("from 127.")
	inspect(b, "worker-members")
	confirm := func(action, says string) {
		b.Press(action)
		b.Says(says)
		b.Press(action)
	}
	confirm("Drain till", "jobs that require those tags will wait")
	b.Says("Undrain")
	confirm("Remove till", "This revokes the worker’s key")
	b.Says("its token berlin admits workers until")
	b.Wait(`!document.querySelector(".members [data-key=till]")`)
}
