package option

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

// secretOptions is a program that takes secrets in options whose names do not suggest it.
type secretOptions struct {
	after    string // only after this word, as in docker login
	short    string // option letters
	long     []string
	attached bool // a short option's value is attached, as in mysql -pX; otherwise it may be the next word
	starts   bool // it starts another program, whose options follow
}

var (
	registry       = secretOptions{after: "login", short: "p"}
	mysql          = secretOptions{short: "p", attached: true}
	secretPrograms = map[string]secretOptions{
		"curl": {short: "duUFbE", long: []string{
			"--data", "--data-ascii", "--data-binary", "--data-raw", "--data-urlencode", "--json",
			"--form", "--form-string", "--user", "--proxy-user", "--cert", "--url-query",
		}},
		"wget":          {long: []string{"--post-data", "--body-data"}},
		"http":          {short: "a"},
		"https":         {short: "a"},
		"docker":        registry,
		"podman":        registry,
		"nerdctl":       registry,
		"buildah":       registry,
		"helm":          registry,
		"oc":            registry,
		"az":            registry,
		"mysql":         mysql,
		"mysqldump":     mysql,
		"mysqladmin":    mysql,
		"mariadb":       mysql,
		"mariadb-dump":  mysql,
		"mariadb-admin": mysql,
		"7z":            mysql,
		"7za":           mysql,
		"sshpass":       {short: "p", starts: true},
		"mongosh":       {short: "p"},
		"mongo":         {short: "p"},
		"mongodump":     {short: "p"},
		"redis-cli":     {short: "a"},
		"sqlcmd":        {short: "P"},
		"bcp":           {short: "P"},
		"ldapsearch":    {short: "w"},
		"ldapmodify":    {short: "w"},
		"ipmitool":      {short: "P"},
		"zip":           {short: "P"},
		"unzip":         {short: "P"},
		"lftp":          {short: "u"},
		"smbclient":     {short: "U"},
	}

	// printers print their arguments, perhaps to a program that reads a password.
	printers = []string{"echo", "printf", "<<<"}

	// passwordReaders read a password from their input.
	passwordReaders = []string{"su", "kinit", "cryptsetup", "passwd", "chpasswd", "smbpasswd"}

	suspects = append(slices.Clone(printers), slices.Sorted(maps.Keys(secretPrograms))...)
)

var (
	shellWord = regexp.MustCompile(
		`(?s)<<<|\|&?|[;&()\n]+|(?:` + reference + `|'[^']*'|"(?:\\.|[^"\\])*"|\\.|[^\s"'\\|&;()<>])+`,
	)
	variable = regexp.MustCompile(`^["']?\$(?:$|\w+["']?$|\{[^}]*\}["']?$|\()`)
	within   = regexp.MustCompile(`[\w+.-]+://(?:` + reference + `|[^\s"'<>|;()\\])+`)
)

// redactCommand is redactWithin for a command line: it also hides values that are secret by
// their position, as in sshpass -pX, echo X | sudo -S, or the path of a URL.
func redactCommand(text string) string {
	if strings.Contains(text, "://") {
		text = within.ReplaceAllStringFunc(text, RedactURL)
	}
	if slices.ContainsFunc(suspects, func(name string) bool { return strings.Contains(text, name) }) {
		text = redactArguments(text)
	}
	return redactWithin(text)
}

// redactArguments hides arguments that are secret by their position.
func redactArguments(text string) string {
	var shown strings.Builder
	end := 0
	for _, at := range secretArguments(text) {
		shown.WriteString(text[end:at[0]])
		shown.WriteString(Hide(text[at[0]:at[1]]))
		end = at[1]
	}
	return shown.String() + text[end:]
}

// simpleCommand is the parser's state for one command of a pipeline or list.
type simpleCommand struct {
	name       string // the last known program; earlier ones launch it, as sudo does
	words      []string
	printed    [][2]int // arguments that it prints
	input      [][2]int // its input, from <<< or the previous command
	asks       bool     // it reads a password from its input
	waits      bool     // the next word is a secret
	hereString bool     // the next word is its input
}

// secretArguments returns the byte ranges of secrets in order, without overlaps.
func secretArguments(text string) (all [][2]int) {
	var c simpleCommand
	over := func() {
		if c.asks {
			all = append(all, c.input...)
		}
	}
	for _, at := range shellWord.FindAllStringIndex(text, -1) {
		word := text[at[0]:at[1]]
		switch {
		case word == "<<<":
			c.hereString = true
		case word[0] == '|':
			over()
			c = simpleCommand{input: c.printed}
		case strings.Trim(word, ";&()\n") == "":
			over()
			c = simpleCommand{}
		case strings.ContainsAny(word[:1], `"'`) && strings.ContainsAny(word, " \n") &&
			!c.waits && c.name != "echo" && c.name != "printf" && !c.hereString:
			// Perhaps a command, as in sh -c '…'.
			for _, inner := range secretArguments(word[1 : len(word)-1]) {
				all = append(all, [2]int{at[0] + 1 + inner[0], at[0] + 1 + inner[1]})
			}
		default:
			if from := c.take(word, at[0]); from >= 0 && from < at[1] && !variable.MatchString(text[from:at[1]]) {
				all = append(all, [2]int{from, at[1]})
			}
		}
	}
	over()
	slices.SortFunc(all, func(x, y [2]int) int { return x[0] - y[0] })
	return slices.CompactFunc(all, func(next, before [2]int) bool { return next[0] < before[1] })
}

// take reads the next word, which starts at offset at. It returns the offset of a secret that
// extends to the end of the word, or -1.
func (c *simpleCommand) take(word string, at int) int {
	here := [2]int{at, at + len(word)}
	switch {
	case c.waits:
		c.waits = false
		return at
	case c.hereString:
		c.hereString = false
		if !variable.MatchString(word) {
			c.input = append(c.input, here)
		}
		return -1
	}
	c.words = append(c.words, word)
	name := path.Base(word)
	if word[0] != '-' {
		if _, known := secretPrograms[name]; known || (c.name == "" && slices.Contains(printers, name)) {
			c.name = name
			return -1
		}
		if secretPrograms[c.name].starts {
			c.name = ""
		}
		c.asks = c.asks || slices.Contains(passwordReaders, name)
		if slices.Contains(printers, c.name) && !variable.MatchString(word) {
			c.printed = append(c.printed, here)
		}
		return -1
	}
	sudoReadsStdin := slices.Contains(c.words, "sudo") && len(word) > 1 && word[1] != '-' && strings.Contains(word, "S")
	c.asks = c.asks || LooksSecret(word) || sudoReadsStdin
	t, known := secretPrograms[c.name]
	if !known || (t.after != "" && !slices.Contains(c.words, t.after)) {
		return -1
	}
	if strings.HasPrefix(word, "--") {
		option, _, hasValue := strings.Cut(word, "=")
		switch {
		case !slices.Contains(t.long, option):
		case hasValue:
			return at + len(option) + 1
		default:
			c.waits = true
		}
		return -1
	}
	letter := strings.IndexAny(word, t.short)
	switch {
	case letter < 1 || (letter > 1 && !isFlags(word[1:letter])):
	case letter+1 < len(word):
		return at + letter + 1
	default:
		c.waits = !t.attached
	}
	return -1
}

// isFlags reports whether letters before an option in the same word can be options without
// values, as in curl -sSu me:pw.
func isFlags(letters string) bool {
	return len(letters) <= 4 && strings.Trim(letters, "sSfLkvigN#") == ""
}
