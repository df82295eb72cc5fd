//go:build linux

package web_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/browsertest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

func TestTheManualIsReadBehindAPrefix_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	m := start(t)
	agent, _ := url.Parse(m.url)
	proxy := httptest.NewServer(http.StripPrefix("/cron", httputil.NewSingleHostReverseProxy(agent)))
	t.Cleanup(proxy.Close)
	root := proxy.URL + "/cron/"
	b := browsertest.Open(t, browsertest.Start(t), root+"ui/#/calendar", root)
	b.Look(1300, 900, false)
	b.Wait(drawn)
	opens := func(title string) { // Wait does not outlast a page
		m.until(title+" is open", func() bool {
			now, _ := chromedp.Run(b.Ctx, chromedp.Evaluate[string](`document.readyState + " " + document.title`))
			return strings.HasPrefix(now, "complete "+title)
		})
	}
	help := browsertest.JS[string](b, `document.querySelector(".top > a[target]").href`)
	b.Keys("/")
	b.Fill("Find", "send failures to slack")
	matches(b, "#hits li", "^Notifications.*manual$")
	inspect(b, "manual-find")
	b.Do(chromedp.KeyEvent(kb.Enter))
	opens("Notifications")
	browsertest.JS[string](b, fmt.Sprintf("location.href = %q", help))
	opens("Calendars")
	for name, path := range map[string]string{
		"contents": "", "search": "/?q=my+job+hangs", "picture": "/concepts", "tables": "/reference#when",
	} {
		b.Do(chromedp.Navigate(root + "ui/manual" + path))
		b.Says("The manual of Orrery")
		b.Check("the pictures are there", `[...document.images].every((image) => image.naturalWidth > 0)`)
		inspect(b, "manual-"+name)
	}
}
