package notify

import (
	"mime"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/job"
)

// Messages quote what jobs print and what callers send. No chat may take that for markup: a value could then put a
// disguised link into a request for approval.

// slackEscapes escapes Slack's special characters, so that a job's output cannot mention users.
var slackEscapes = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")

func slack(_ Service, m message) job.Webhook {
	sign := ":red_circle:"
	if m.good {
		sign = ":large_green_circle:"
	}
	if m.asks {
		sign = ":raised_hand:"
	}
	// Escaping makes a text up to five times longer.
	text := slackEscapes.Replace(m.title + "\n" + m.truncated(slackText/2))
	return payload(map[string]any{"text": sign + " " + cut(text, slackText), "mrkdwn": false, "unfurl_links": false})
}

// discordEscapes escapes Discord's Markdown in a title.
var discordEscapes = strings.NewReplacer(
	`\`, `\\`, "*", `\*`, "_", `\_`, "~", `\~`, "`", "\\`", "|", `\|`, "[", `\[`, "<", `\<`, "://", `\://`,
)

// discord puts the body into a block of code, in which Discord shows neither markup nor links.
func discord(_ Service, m message) job.Webhook {
	const fence = "```"
	head, foot := discordEscapes.Replace(m.title)+"\n"+fence+"\n", "\n"+fence+"\n"+m.link
	m.link = ""
	body := strings.ReplaceAll(m.truncated(discordText-len(head)-len(foot)), "`", "'")
	return payload(map[string]any{
		"content":          strings.TrimSpace(head + body + foot),
		"allowed_mentions": map[string]any{"parse": []string{}}, // a job's output must not mention users
	})
}

func teams(_ Service, m message) job.Webhook {
	colour := "Attention"
	if m.good {
		colour = "Good"
	}
	if m.asks {
		colour = "Accent"
	}
	link := m.link
	m.link = ""
	card := map[string]any{
		"$schema": "http://adaptivecards.io/schemas/adaptive-card.json", "type": "AdaptiveCard", "version": "1.4",
		"body": append([]any{teamsBlock("Default", map[string]any{"text": m.title, "weight": "Bolder", "color": colour})},
			teamsLines(m.truncated(teamsText/4))...),
	}
	if link != "" {
		card["actions"] = []any{map[string]any{"type": "Action.OpenUrl", "title": "Open", "url": link}}
	}
	return payload(map[string]any{"type": "message", "attachments": []any{
		map[string]any{"contentType": "application/vnd.microsoft.card.adaptive", "content": card},
	}})
}

// teamsBlock returns a block with one run of text. Unlike a TextBlock, it has no Markdown.
func teamsBlock(spacing string, run map[string]any) any {
	run["type"] = "TextRun"
	return map[string]any{"type": "RichTextBlock", "spacing": spacing, "inlines": []any{run}}
}

// maxTeamsLines keeps the blocks of a card within its size. Further lines share the last block.
const maxTeamsLines = 100

// teamsLines returns a block for each line, since not every client breaks the lines within one.
func teamsLines(text string) (blocks []any) {
	spacing := "Default"
	for _, line := range strings.SplitN(text, "\n", maxTeamsLines) {
		if strings.TrimSpace(line) == "" {
			spacing = "Default"
			continue
		}
		blocks = append(blocks, teamsBlock(spacing, map[string]any{"text": line}))
		spacing = "None"
	}
	return blocks
}

func ntfy(s Service, m message) job.Webhook {
	h := job.Webhook{Headers: map[string]string{
		"Content-Type": "text/plain; charset=utf-8",
		"Title":        mime.BEncoding.Encode("utf-8", m.title),
		"Tags":         "rotating_light",
		"Priority":     "high",
	}}
	if m.asks {
		h.Headers["Tags"] = "raised_hand"
	} else if m.good {
		h.Headers["Tags"] = "white_check_mark"
		h.Headers["Priority"] = "default"
	}
	if m.link != "" {
		h.Headers["Click"] = m.link
	}
	h.Payload = m.truncated(ntfyText)
	return s.withBearer(h)
}
