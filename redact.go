package orrery

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

// Redacted replaces text that may be a secret. Definitions that contain it in place of a secret
// are rejected: see [Job.CheckShown].
const Redacted = "[redacted]"

const secretWords = `pass|pwd|secret|token|key|auth|credential|cookie|signature|session|dsn`

var (
	secretive = strings.Split(secretWords, "|")
	shortName = regexp.MustCompile(`(?:^|[_.-])pw(?:$|[_.-])`)
	harmless  = regexp.MustCompile(`author(?:s|ed)?(?:$|[^a-z])|keyword|keyboard|monkey|passenger|compass`)
)

// LooksSecret reports whether a name suggests a secret value. It only knows common names: a
// password called x is shown.
func LooksSecret(name string) bool {
	name = strings.ToLower(name)
	return hasSecretWord(name) && hasSecretWord(harmless.ReplaceAllString(name, " ")) || strings.Contains(name, "pw") && shortName.MatchString(name)
}

// hasSecretWord is fast: lists call it for every text of every job.
func hasSecretWord(lower string) bool {
	return slices.ContainsFunc(secretive, func(word string) bool { return strings.Contains(lower, word) })
}

// Redacted returns the job without anything that looks like a secret, for logs and plans.
// References to secrets of the cluster stay. j is not modified. See also [Job.ForReaders].
func (j Job) Redacted() Job {
	j.ExecutorConfig = RedactOptions(j.ExecutorConfig)
	j.Metadata, j.Labels = mapValues(j.Metadata, RedactNamed), mapValues(j.Labels, RedactNamed)
	processors := maps.Clone(j.Processors)
	for name, options := range processors {
		processors[name] = RedactOptions(options)
	}
	j.Processors = processors
	j.Triggers = mapTriggers(j.Triggers, redactOption)
	j.Notify.Before, j.Notify.After = j.Notify.Before.redacted(), j.Notify.After.redacted()
	return j
}

func (h Webhook) redacted() Webhook {
	return Webhook{URL: RedactURL(h.URL), Headers: mapValues(h.Headers, RedactNamed), Payload: hide(h.Payload)}
}

// RedactOptions is like [Job.Redacted], for the options of any executor or processor. Variables
// and headers stay parseable.
func RedactOptions(options map[string]string) map[string]string {
	return mapValues(options, redactOption)
}

// probeMarker replaces the Redacted marker while a definition is checked. No definition contains it.
const probeMarker = "0redacted0redacted0"

// CheckShown rejects a definition that was read without permission to see its secrets: writing
// it would destroy them. The error has code Invalid and names the first such text.
func (j Job) CheckShown() error {
	// If other text in place of the marker would be redacted, the marker hides a secret.
	marked := false
	unmark := func(_, value string) string {
		marked = marked || strings.Contains(value, Redacted)
		return strings.ReplaceAll(value, Redacted, probeMarker)
	}
	j.ExecutorConfig, j.Metadata, j.Labels = mapValues(j.ExecutorConfig, unmark), mapValues(j.Metadata, unmark), mapValues(j.Labels, unmark)
	j.Processors, j.Triggers = maps.Clone(j.Processors), mapTriggers(j.Triggers, unmark)
	for name, options := range j.Processors {
		j.Processors[name] = mapValues(options, unmark)
	}
	for _, h := range []*Webhook{&j.Notify.Before, &j.Notify.After} {
		*h = Webhook{URL: unmark("", h.URL), Headers: mapValues(h.Headers, unmark), Payload: unmark("", h.Payload)}
	}
	if !marked {
		return nil
	}
	shown := j.ForReaders().texts()
	for i, t := range j.texts() {
		if strings.Count(t.text, probeMarker) > strings.Count(shown[i].text, probeMarker) {
			return Invalidf("%s: contains %s instead of a secret, because the job was read without the write scope; read it with that scope, or fill in the value", t.name(), Redacted)
		}
	}
	return nil
}

// contents are options with the content of a request or the input of a command.
var contents = []string{"payload", "body", "message", "data", "attributes", "message.body", "message.base64Body"}

var (
	isAddress = regexp.MustCompile(`^\s*[\w+.-]+://\S+$`)
	isList    = regexp.MustCompile(`^(\s*[\w+.-]+://[^,]+,)+\s*[\w+.-]+://[^,]+$`) // of addresses
)

func redactOption(name, value string) string {
	switch kind := kindNamed(name); {
	case kind == OptionVariables:
		return redactPairs(value, parseVariables, variablesText, redactVariable)
	case kind == OptionHeaders:
		return redactPairs(value, parseHeaders, headersText, RedactNamed)
	case slices.Contains(contents, name), name == optionUUID, name == "login", LooksSecret(name) && kind != OptionPath && kind != OptionSwitch:
		return hide(value)
	case kind == OptionURL && isList.MatchString(value):
		return mapParts(value, RedactURL)
	case kind == OptionURL, strings.Contains(value, "://") && isAddress.MatchString(value):
		return RedactURL(value)
	}
	return redactCommand(value)
}

// mapParts changes each part of a comma-separated list.
func mapParts(list string, change func(string) string) string {
	parts := strings.Split(list, ",")
	for i, part := range parts {
		parts[i] = change(part)
	}
	return strings.Join(parts, ",")
}

// redactPairs hides the values of variables or headers, and all of a text that cannot be
// parsed.
func redactPairs(text string, parse func(string) ([]Pair, error), write func(any) (string, error), redact func(name, value string) string) string {
	all, err := parse(text)
	if err != nil {
		return hide(text)
	}
	var shown []any
	changed := false
	for _, p := range all {
		value := redact(p.Name, p.Value)
		changed = changed || value != p.Value
		shown = append(shown, map[string]any{p.Name: value})
	}
	if !changed {
		return text
	}
	if text, err = write(shown); err != nil {
		return Redacted
	}
	return text
}

// plainValue matches values too short or common to be secret.
var plainValue = regexp.MustCompile(`^(?:-?\d{0,4}|true|false|yes|no|on|off)$`)

// redactVariable hides all but the plainest values, as variables may have any name.
func redactVariable(name, value string) string {
	if plainValue.MatchString(value) && !LooksSecret(name) {
		return value
	}
	return hide(value)
}

// RedactNamed returns the value of a header, metadata entry or label as shown to clients that
// may not see secrets. Most values are not secret.
func RedactNamed(name, value string) string {
	if LooksSecret(name) {
		return hide(value)
	}
	return redactWithin(value)
}

const (
	reference = `\{\{-?\s*(?:(?:secret|param) \\?"` + secretName + `\\?"|\.\w+)\s*-?\}\}`
	oneValue  = `("[^"]*"|'[^']*'|(?:` + reference + `|[^\s"'&;|])+)`
)

// shownWithin matches the parts of a hidden text that are shown: references, template fields,
// and the word in a header that names the authentication scheme.
var shownWithin = regexp.MustCompile(`^\s*(?i:bearer|basic|token)\s+|` + reference)

// hide replaces a text except for its references.
func hide(text string) string {
	if text == "" || secretWhole.MatchString(text) {
		return text
	}
	if marked := strings.ReplaceAll(text, probeMarker, Redacted); marked != text && hide(marked) != marked {
		return text // the user's own text contains the mark
	}
	var shown strings.Builder
	part := func(text string) {
		if strings.TrimSpace(text) != "" {
			text = Redacted
		}
		shown.WriteString(text)
	}
	end, refers := 0, false
	for _, at := range shownWithin.FindAllStringIndex(text, -1) {
		part(text[end:at[0]])
		shown.WriteString(text[at[0]:at[1]])
		end, refers = at[1], refers || text[at[1]-1] == '}'
	}
	if !refers {
		return Redacted
	}
	part(text[end:])
	return shown.String()
}

var (
	urlUser    = regexp.MustCompile(`//((?:` + reference + `|[^/@?#\s"'])*)@`)
	urlQuery   = regexp.MustCompile(`[?&](?:[^=&#]*=)?((?:` + reference + `|[^&#])+)`)
	urlSegment = regexp.MustCompile(`/([\w:.~%+=-]{16,})`)
	plainWords = regexp.MustCompile(`^[a-z._-]+$`)
)

// RedactURL hides the user, password, query values and token-like path segments of an address.
// Many webhook addresses contain such tokens.
func RedactURL(address string) string {
	if secretWhole.MatchString(address) {
		return address
	}
	if call, err := ParseCall(address); err == nil && strings.Contains(call.Service, ".") {
		return address // a gRPC call, whose method is not secret
	}
	path, query := address, ""
	if at := strings.IndexByte(address, '?'); at >= 0 {
		path, query = address[:at], address[at:]
	}
	path = hideGroup(urlUser, path, always)
	host := strings.Index(path, "://") + len("://") // any position will do for an address without a scheme, or a path
	if slash := strings.IndexByte(path[min(host, len(path)):], '/'); slash >= 0 {
		host += slash
		path = path[:host] + hideGroup(urlSegment, path[host:], func(_, segment string) bool { return !plainWords.MatchString(segment) })
	}
	return path + hideGroup(urlQuery, query, always)
}

func always(string, string) bool { return true }

var (
	assigned   = regexp.MustCompile(`(?i)(?:^|[^\w.-])(?:-[\w-]*(?:` + secretWords + `)[\w-]*\s+|[\w.-]*(?:` + secretWords + `)[\w.-]*=)` + oneValue)
	quotedPair = regexp.MustCompile(`(?is)["'][\w.-]*(?:` + secretWords + `|pw|pin)[\w.-]*\\*["']\s*:\s*(` + reference + `|\[[^\]]*\]|\{[^}]*\}|\\+"(?:[^"\\]|\\+[^"\\])*\\+"|"(?:\\.|[^"\\])*"|'[^']*'|[^\s,}\]"']+)`)
	headerPair = regexp.MustCompile(`(?i)[\w-]*(?:` + secretWords + `)[\w-]*:\s+((?:` + reference + `|[^"'\n])+)`)
)

var (
	privateKey = regexp.MustCompile(`(?s)-----BEGIN [A-Z0-9 ]*PRIVATE KEY(?: BLOCK)?-----(.+?)(?:-----END|$)`)
	isHook     = regexp.MustCompile(`(?i)hook|/services/T|/bot\d+:`)
)

// redactWithin hides secrets in any text: users and passwords in addresses, the hooks of chat
// services, private keys, and values that follow a secret's name, as in PGPASSWORD=x, --token x,
// Authorization: x or "password": "x".
func redactWithin(text string) string {
	if strings.Contains(text, "://") {
		text = within.ReplaceAllStringFunc(text, func(address string) string {
			if isHook.MatchString(address) {
				return RedactURL(address)
			}
			return address
		})
	}
	if strings.Contains(text, "PRIVATE KEY") {
		text = hideGroup(privateKey, text, always)
	}
	if strings.Contains(text, "@") {
		text = hideGroup(urlUser, text, always)
	}
	if !hasSecretWord(strings.ToLower(text)) {
		return text
	}
	text = hideGroup(assigned, text, func(name, value string) bool {
		value = strings.Trim(value, `"'`)
		return LooksSecret(name) && value != "" && !strings.ContainsRune("$/-", rune(value[0])) // a variable, a path, the next option
	})
	text = hideGroup(quotedPair, text, func(name, value string) bool { return LooksSecret(name) && !plainValue.MatchString(value) })
	return hideGroup(headerPair, text, func(name, _ string) bool { return LooksSecret(name) })
}

// hideGroup hides the group of each match if wanted returns true for the text before it and the
// group.
func hideGroup(r *regexp.Regexp, text string, wanted func(before, group string) bool) string {
	var shown strings.Builder
	end := 0
	for _, at := range r.FindAllStringSubmatchIndex(text, -1) {
		if from, to := at[2], at[3]; from < to && wanted(text[at[0]:from], text[from:to]) {
			shown.WriteString(text[end:from])
			shown.WriteString(hide(text[from:to]))
			end = to
		}
	}
	return shown.String() + text[end:]
}

// mapValues returns a map with changed values, or the same map if none differs.
func mapValues(values map[string]string, change func(name, value string) string) map[string]string {
	var changed map[string]string
	for name, value := range values {
		other := change(name, value)
		if other != value && changed == nil {
			changed = maps.Clone(values)
		}
		if other != value {
			changed[name] = other
		}
	}
	if changed == nil {
		return values
	}
	return changed
}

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
			"--data", "--data-ascii", "--data-binary", "--data-raw", "--data-urlencode", "--json", "--form", "--form-string", "--user", "--proxy-user", "--cert", "--url-query",
		}},
		"wget": {long: []string{"--post-data", "--body-data"}}, "http": {short: "a"}, "https": {short: "a"},
		"docker": registry, "podman": registry, "nerdctl": registry, "buildah": registry, "helm": registry, "oc": registry, "az": registry,
		"mysql": mysql, "mysqldump": mysql, "mysqladmin": mysql, "mariadb": mysql, "mariadb-dump": mysql, "mariadb-admin": mysql, "7z": mysql, "7za": mysql,
		"sshpass": {short: "p", starts: true}, "mongosh": {short: "p"}, "mongo": {short: "p"}, "mongodump": {short: "p"}, "redis-cli": {short: "a"}, "sqlcmd": {short: "P"}, "bcp": {short: "P"},
		"ldapsearch": {short: "w"}, "ldapmodify": {short: "w"}, "ipmitool": {short: "P"}, "zip": {short: "P"}, "unzip": {short: "P"}, "lftp": {short: "u"}, "smbclient": {short: "U"},
	}

	// printers print their arguments, perhaps to a program that reads a password.
	printers = []string{"echo", "printf", "<<<"}

	// passwordReaders read a password from their input.
	passwordReaders = []string{"su", "kinit", "cryptsetup", "passwd", "chpasswd", "smbpasswd"}

	suspects = append(slices.Clone(printers), slices.Sorted(maps.Keys(secretPrograms))...)
)

var (
	shellWord = regexp.MustCompile(`(?s)<<<|\|&?|[;&()\n]+|(?:` + reference + `|'[^']*'|"(?:\\.|[^"\\])*"|\\.|[^\s"'\\|&;()<>])+`)
	variable  = regexp.MustCompile(`^["']?\$(?:$|\w+["']?$|\{[^}]*\}["']?$|\()`)
	within    = regexp.MustCompile(`[\w+.-]+://(?:` + reference + `|[^\s"'<>|;()\\])+`)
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
		shown.WriteString(hide(text[at[0]:at[1]]))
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
		case strings.ContainsAny(word[:1], `"'`) && strings.ContainsAny(word, " \n") && !c.waits && c.name != "echo" && c.name != "printf" && !c.hereString: // perhaps a command, as in sh -c '…'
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
		if _, known := secretPrograms[name]; known || c.name == "" && slices.Contains(printers, name) {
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
	c.asks = c.asks || LooksSecret(word) || slices.Contains(c.words, "sudo") && word[1:] != "" && word[1] != '-' && strings.Contains(word, "S")
	t, known := secretPrograms[c.name]
	if !known || t.after != "" && !slices.Contains(c.words, t.after) {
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
	case letter < 1 || letter > 1 && !isFlags(word[1:letter]):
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

// A password in a command can look like any other word. So clients that may not write jobs see
// only the parts of a command that are known to be harmless.

// ForReaders returns the job as shown to clients that may not write it: like [Job.Redacted], and
// without the arguments of its command that are not known to be harmless. j is not modified.
func (j Job) ForReaders() Job {
	j = j.Redacted()
	j.ExecutorConfig = mapValues(j.ExecutorConfig, hideArguments)
	return j
}

// OptionForReaders is like [Job.ForReaders], for the value of one option of any executor.
func OptionForReaders(name, value string) string {
	return hideArguments(name, redactOption(name, value))
}

func hideArguments(option, value string) string {
	if kindNamed(option) != OptionCommand {
		return value
	}
	var shown strings.Builder
	program, heredoc, hidden := true, false, false // hidden: the previous word was hidden
	for rest := value; rest != ""; {
		var space, word string
		space, word, rest = nextWord(rest)
		if strings.Contains(strings.ReplaceAll(space, "\\\n", ""), "\n") {
			program, hidden = true, false
			if heredoc && word != "" { // its lines are not commands
				return shown.String() + space + hideWord(word+rest)
			}
		}
		if strings.HasPrefix(word, "#") {
			comment, _, _ := strings.Cut(word+rest, "\n")
			word, rest = comment, (word + rest)[len(comment):]
		}
		heredoc = heredoc || strings.Contains(strings.ReplaceAll(word, "<<<", ""), "<<")
		word, ends := strings.CutSuffix(word, ";")
		safe := safeWord(word, program)
		if !hidden || safe != Redacted { // one marker covers several words
			shown.WriteString(space + safe)
		}
		if hidden = safe == Redacted && !ends; ends {
			shown.WriteByte(';')
		}
		program = ends && !strings.HasSuffix(word, `\`) || separators[word] || program && (wrappers[word] || variableSet.MatchString(word))
	}
	return shown.String()
}

// nextWord splits off white space and the word after it. An unclosed quote or bracket reaches to
// the end.
func nextWord(text string) (space, word, rest string) {
	from := 0
	for from < len(text) && (strings.IndexByte(" \t\r\n", text[from]) >= 0 || strings.HasPrefix(text[from:], "\\\n")) {
		from++
	}
	quote, depth := byte(0), 0
	for i := from; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\' && quote != '\'':
			i++
		case quote != 0:
			if c == quote {
				quote = 0
			}
		case c == '\'' || c == '"' || c == '`':
			quote = c
		case c == '(':
			depth++
		case c == ')' && depth > 0:
			depth--
		case depth == 0 && strings.IndexByte(" \t\r\n", c) >= 0:
			return text[:from], text[from:i], text[i:]
		}
	}
	return text[:from], text[from:], ""
}

func setOf(words string) map[string]bool {
	set := map[string]bool{}
	for word := range strings.FieldsSeq(words) {
		set[word] = true
	}
	return set
}

var (
	// separators and wrappers are followed by the name of a program.
	separators = setOf(`| |& || && &`)
	wrappers   = setOf(`sudo env exec nice nohup time chronic if then elif else while until do ! {`)

	// commonWords are subcommands, options and shell syntax that are not plausible passwords.
	commonWords = setOf(`[ ] [[ ]] = != } . .. - -- * true false yes no on off in all
		add apply artisan backup build check clean cleanup compose copy create daily delete down dump exec export fetch forget
		get hourly image import install list login migrate monthly mtime mmin name now prune pull purge push refresh reload remove renew
		report restart restore rm rollout rotate run send start status stop sync system type up update upgrade vacuum verify weekly
		GET HEAD POST PUT PATCH DELETE`)

	programName = regexp.MustCompile(`^[\w./~+-]+$`)
	variableSet = regexp.MustCompile(`^[A-Za-z_]\w*=`)
	redirection = regexp.MustCompile(`^[0-9&]?(?:>>?|<{1,3})&?`)
	longOption  = regexp.MustCompile(`^--[a-z][a-z0-9-]*(?:=|$)`)
	shortOption = regexp.MustCompile(`^-[A-Za-z]{1,4}$`)
	origin      = regexp.MustCompile(`^[a-z][a-z0-9+.-]*://(?:` + regexp.QuoteMeta(Redacted) + `@)?[a-z0-9.-]+(?::\d{1,5})?(?:/|$)`)

	// harmlessValue matches a variable, a letter, a small number with a unit, and a path or script of plain words.
	harmlessValue = regexp.MustCompile(`^(?:\$(?:[A-Z_][A-Z0-9_]*|\{\w+\}|[0-9@?])|[a-z]|[+-]?\d{1,3}[smhdkKMG%]?|` +
		`(?:~|\.\.?|\$[A-Z_]+)?(?:/[a-z_.*-]*(?:\d{1,2}[a-z_.*-]*)?)+|[a-z_/-]+\.(?:sh|py|rb|pl|php|js|jar|sql|ya?ml|json|conf|service))$`)
)

// safeWord returns the harmless part of a word, and the marker for the rest.
func safeWord(word string, program bool) string {
	if word == "" || separators[word] || commonWords[word] || program && (wrappers[word] || programName.MatchString(word) && word[0] != '-' && word != probeMarker) {
		return word
	}
	head := redirection.FindString(word) + longOption.FindString(word)
	switch {
	case program && variableSet.MatchString(word):
		head = variableSet.FindString(word)
	case head != "" || len(word) < 2 || word[0] != '-' || harmlessValue.MatchString(word):
	case shortOption.MatchString(word) || commonWords[word[1:]]:
		return word
	case shortOption.MatchString(word[:2]): // its value may be attached
		return word[:2] + hideWord(word[2:])
	}
	return head + safeValue(word[len(head):])
}

func safeValue(value string) string {
	quote, inner := "", value
	if n := len(value); n >= 2 && (value[0] == '"' || value[0] == '\'') && value[n-1] == value[0] {
		quote, inner = value[:1], value[1:n-1]
	}
	if inner == "" || commonWords[inner] || harmlessValue.MatchString(inner) {
		return value
	}
	if host := origin.FindString(inner); host == inner {
		return value
	} else if host != "" {
		return quote + host + hideWord(inner[len(host):]) + quote
	}
	return hideWord(value)
}

// hideWord returns the marker. During CheckShown it keeps words that merely contain the marker.
func hideWord(word string) string {
	if word != probeMarker && strings.Contains(word, probeMarker) {
		return word
	}
	return Redacted
}
