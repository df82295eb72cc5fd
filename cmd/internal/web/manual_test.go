//go:build linux

package web_test

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/browsertest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

func TestTheManualIsReadBehindAPrefix_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	agent, _ := url.Parse(start(t).url)
	proxy := httptest.NewServer(http.StripPrefix("/cron", httputil.NewSingleHostReverseProxy(agent)))
	t.Cleanup(proxy.Close)
	root := proxy.URL + "/cron/"
	b := browsertest.Open(t, browsertest.Start(t), root+"ui/#/calendar", root)
	b.Look(1300, 900, false)
	b.Wait(drawn)
	b.Wait(`document.querySelector(".top > a[target]").pathname === "/cron/ui/manual/calendars"`)
	b.Keys("/")
	b.Keys("send failures to slack")
	matches(b, "#hits li", "^Notifications.*manual$")
	inspect(b, "manual-find")
	b.Keys(kb.Enter)
	matches(b, "article h1", "^Notifications$")
	for name, path := range map[string]string{
		"contents": "", "search": "/?q=my+job+hangs", "picture": "/concepts", "tables": "/reference#when",
	} {
		b.Do(chromedp.Navigate(root + "ui/manual" + path))
		b.Says("The manual of Orrery")
		b.Check("the pictures are there", `[...document.images].every((image) => image.naturalWidth > 0)`)
		inspect(b, "manual-"+name)
	}
}
