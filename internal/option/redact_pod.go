package option

import "github.com/kballard/go-shellquote"

// A pod template is redacted value by value, so that it stays JSON.

// isPodTemplate reports whether an option is one. A plugin may have another option of that name.
func isPodTemplate(name, text string) bool { return name == "pod" && checkPod(text) == nil }

// redactPod hides variables as in the option env, and arguments as in a command.
func redactPod(text string) string {
	return editPod(text, func(part *podPart) {
		if part.text() != "" {
			part.replace(redactPodText(part))
		}
		parts, words := part.commandLine()
		for i, word := range redactWords(words) {
			if word != words[i] {
				parts[i].replace(word)
			}
		}
	})
}

// namingKeys look secret, but their values are names.
var namingKeys = setOf("key secretName topologyKey")

func redactPodText(p *podPart) string {
	name := p.parent.at("name").text()
	switch {
	case p.key == "value" && p.parent.isItemOf("env"):
		return redactVariable(name, p.text())
	case p.key == "value": // of a header, for one
		return RedactNamed(name, p.text())
	case LooksSecret(p.key) && !namingKeys[p.key]:
		return Hide(p.text())
	}
	return redactCommand(p.text())
}

// redactWords hides the arguments that are secret because of those before them, as in --password x.
func redactWords(words []string) []string {
	if len(words) < 2 {
		return words
	}
	shown, err := shellquote.Split(redactCommand(joinWords(words)))
	if err == nil && len(shown) == len(words) {
		return shown
	}
	shown = nil // a marker has replaced a quote, so the secret's position is unknown
	for _, word := range words {
		shown = append(shown, Hide(word))
	}
	return shown
}

// hidePodArguments hides all commands, as the options args and entrypoint are hidden from readers.
func hidePodArguments(text string) string {
	return editPod(text, func(part *podPart) {
		if part.isItemOf("command") || part.isItemOf("args") {
			part.replace(Hide(part.text()))
		}
	})
}

// editPod lets edit change each part of a template. If none changes, the text keeps its spelling.
func editPod(text string, edit func(*podPart)) string {
	pod := readPod(text)
	before, _ := CompactJSON(pod.value) // cannot fail for what was decoded
	for part := range pod.descendants() {
		edit(part)
	}
	after, _ := CompactJSON(pod.value)
	if after == before {
		return text
	}
	return after
}
