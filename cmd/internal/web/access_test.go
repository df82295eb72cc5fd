//go:build linux

package web_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/accessibility"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/browsertest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// pages lists every page, with the data of startCompany.
var pages = map[string]string{
	"now": "", "jobs": "jobs", "job": "jobs/extract", "edit": "jobs/invoices/edit",
	"new": "new", "executions": "executions", "execution": "executions/1",
	"calendar": "calendar", "rehearse": "rehearse", "cluster": "cluster", "scopes": "scopes",
}

const drawn = `document.documentElement.dataset.ready === "yes" && !document.querySelector("main [aria-busy]")`

// faint finds text whose contrast is below WCAG 2's minimum: 4.5 to 1, or 3 to 1 for large text.
const faint = `(() => {
	const canvas = new OffscreenCanvas(1, 1).getContext("2d", { willReadFrequently: true });
	const known = new Map();
	const rgba = (text) => {
		if (!known.has(text)) {
			canvas.clearRect(0, 0, 1, 1);
			canvas.fillStyle = text;
			canvas.fillRect(0, 0, 1, 1);
			known.set(text, [...canvas.getImageData(0, 0, 1, 1).data].map((n) => n / 255));
		}
		return known.get(text);
	};
	const over = (top, below) => [0, 1, 2].map((i) => top[i] * top[3] + below[i] * (1 - top[3])).concat(1);
	const behind = (node) => {
		if (!node) return [1, 1, 1, 1];
		const own = rgba(getComputedStyle(node).backgroundColor);
		return own[3] === 1 ? own : over(own, behind(node.parentElement));
	};
	const light = (c) => c.slice(0, 3).map((n) => (n <= 0.04045 ? n / 12.92 : ((n + 0.055) / 1.055) ** 2.4)).reduce((sum, n, i) => sum + n * [0.2126, 0.7152, 0.0722][i], 0);
	const found = new Set();
	for (const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT); walker.nextNode();) {
		const node = walker.currentNode.parentElement;
		if (!walker.currentNode.nodeValue.trim() || !node.checkVisibility({ visibilityProperty: true }) || node.closest("svg, noscript")) continue;
		const style = getComputedStyle(node);
		const ground = behind(node);
		const [a, b] = [light(over(rgba(style.color), ground)), light(ground)].sort((x, y) => y - x);
		const size = parseFloat(style.fontSize);
		const ratio = (a + 0.05) / (b + 0.05);
		if (ratio < (size >= 24 || (size >= 18.66 && style.fontWeight >= 700) ? 3 : 4.5)) found.add(ratio.toFixed(2) + " " + node.tagName + "." + node.className + ": " + walker.currentNode.nodeValue.trim().slice(0, 40));
	}
	return [...found];
})()`

// TestAccessibility_long: text is readable in both themes, each control has a name, the keyboard reaches all
// controls in order, and nothing is wider than a phone.
func TestAccessibility_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	m := startCompany(t)
	browser := browsertest.Start(t)
	for name, path := range pages {
		t.Run(name, func(t *testing.T) {
			b := browsertest.Open(t, browser, m.page(path), m.url)
			b.Wait(drawn)
			for _, dark := range []bool{false, true} {
				b.Look(1200, 900, dark)
				for _, text := range browsertest.JS[[]string](b, faint) {
					t.Errorf("dark %v: contrast is too low: %s", dark, text)
				}
			}
			for _, nameless := range namelessControls(b) {
				t.Errorf("a control has no name: %s", nameless)
			}
			walksByKeyboard(b)
			browsertest.JS[bool](b, `(document.documentElement.style.setProperty("--soft", "#888"), document.documentElement.style.setProperty("--card", "#999"), true)`)
			if len(browsertest.JS[[]string](b, faint)) == 0 {
				t.Error("grey on grey is not seen to be faint: the test sees nothing")
			}
			b.Look(390, 844, false)
			wide := browsertest.JS[int](
				b, `document.documentElement.scrollWidth - document.documentElement.clientWidth`,
			)
			if wide > 0 {
				t.Errorf("on a phone the page is %d px too wide: %q", wide, browsertest.JS[[]string](b, beyondTheEdge))
			}
		})
	}
}

// namelessControls lists the controls without an accessible name.
func namelessControls(b *browsertest.Tab) (found []string) {
	tree, err := chromedp.Call(b.Ctx, accessibility.GetFullAXTree, accessibility.GetFullAXTreeParams{})
	if err != nil {
		b.T.Fatal(err)
	}
	controls := []string{
		"button", "link", "textbox", "searchbox", "combobox", "checkbox", "radio", "tab", "slider", "dialog",
	}
	for _, node := range tree.Nodes {
		if node.Ignored || node.Role == nil {
			continue
		}
		role := strings.Trim(string(node.Role.Value), `"`)
		if slices.Contains(controls, role) && (node.Name == nil || strings.Trim(string(node.Name.Value), `" `) == "") {
			found = append(found, fmt.Sprintf("%s %v", role, node.Properties))
		}
	}
	return found
}

// judgeEachTab notes in window.walk what is wrong with each control that Tab reaches. It looks at the moment of the
// focus, because a job that runs meanwhile may move or replace the control.
const judgeEachTab = `(() => {
	window.walk = { reached: [], wrong: [], over: false };
	let tabbing = false;
	addEventListener("keydown", () => { tabbing = walk.over = true; });
	addEventListener("focusin", ({ target: at, relatedTarget: from }) => {
		if (!tabbing || walk.reached.includes(at)) return;
		tabbing = walk.over = false;
		const says = at.tagName + " " + (at.getAttribute("aria-label") || at.textContent).trim().slice(0, 40);
		const box = at.getBoundingClientRect();
		if (from && !(from.compareDocumentPosition(at) & Node.DOCUMENT_POSITION_FOLLOWING)) walk.wrong.push(says + " comes too late");
		if (box.width < 1 || box.height < 1) walk.wrong.push(says + " has the focus and is not seen");
		walk.reached.push(at);
	});
	document.activeElement.blur();
	return true;
})()`

// walksByKeyboard goes through the page by Tab.
func walksByKeyboard(b *browsertest.Tab) {
	b.T.Helper()
	browsertest.JS[bool](b, judgeEachTab)
	for range 40 {
		b.Do(chromedp.KeyEvent(kb.Tab))
		if browsertest.JS[bool](b, `walk.over`) {
			break
		}
	}
	for _, wrong := range browsertest.JS[[]string](b, `walk.wrong`) {
		b.T.Error(wrong)
	}
	if n := browsertest.JS[int](b, `walk.reached.length`); n < 8 {
		b.T.Errorf("the keyboard reaches %d controls", n)
	}
}
