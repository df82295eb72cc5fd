package config

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/knadh/koanf/providers/confmap"
	"github.com/knadh/koanf/v2"
	"github.com/spf13/pflag"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/proxy"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
)

// Source specifies where a configuration comes from. Each Load reads the environment and the file again, as
// needed for SIGHUP.
type Source struct {
	Flags   *pflag.FlagSet // defined by [Flags] and parsed; nil: none
	Environ []string       // in the format of os.Environ
	Folders []string       // searched for a configuration file; nil: the default folders
}

// Problem is a mistake in a configuration.
type Problem struct {
	Key   string // "" if it concerns no particular key
	Value string // as given; "" for none and for secrets
	Where string // flag, variable or file:line:column; "" for defaults
	Text  string // what is wrong and what is accepted
}

func (p Problem) Error() string {
	text := p.Key
	if p.Value != "" {
		text += " " + p.Value
	}
	if text != "" {
		text += ": "
	}
	text += p.Text
	if p.Where != "" {
		text += " (" + p.Where + ")"
	}
	return text
}

// Problems lists all mistakes, in the order of the keys.
type Problems []Problem

func (p Problems) Error() string {
	lines := make([]string, len(p))
	for i, problem := range p {
		lines[i] = problem.Error()
	}
	return strings.Join(lines, "\n")
}

// Load reads a configuration. Flags take precedence over environment variables, then systemd credentials
// (for secrets), the file and the defaults. Tags from all sources are merged. The returned notices describe
// valid but possibly surprising settings. The error is of type [Problems]; if it is not nil, the
// configuration is unusable.
func Load(from Source) (Config, []string, error) {
	l := &loader{source: from, given: koanf.New(delimiter), where: map[string]string{}}
	l.readFiles()
	l.readCredentials()
	l.readEnvironment("DKRON_")
	l.readEnvironment("ORRERY_")
	l.readFlags()
	cfg := l.finish()
	if len(l.problems) > 0 {
		return cfg, l.notices, append(l.problems, l.rangeProblems(cfg)...)
	}
	l.noticeIgnored()
	l.noticeLoopback(cfg)
	l.notices = append(l.notices, proxy.Warnings(from.lookup)...)
	if cfg.IsRemote() {
		l.noticeRemote(cfg)
	}
	if wrong := l.withSources(cfg.check(&checks{})); len(wrong) > 0 {
		return cfg, l.notices, wrong
	}
	return cfg, l.notices, nil
}

// rangeProblems returns the values out of range in a configuration that could only be parsed in part.
// It leaves out missing and contradictory values, which may only be consequences.
func (l *loader) rangeProblems(cfg Config) Problems {
	return slices.DeleteFunc(
		l.withSources(cfg.check(&checks{partial: true})),
		func(p Problem) bool { return p.Where == "" },
	)
}

// delimiter separates the levels of keys for koanf. Tag names never contain it.
const delimiter = "\x00"

type loader struct {
	source   Source
	given    *koanf.Koanf
	where    map[string]string // source of each key
	plugins  string            // plugins/ next to the file; "": there is no file
	dkron    bool              // part of the configuration was written for Dkron
	notices  []string
	problems Problems
}

func (l *loader) problem(key, where, text string) {
	l.problems = append(l.problems, Problem{Key: key, Where: where, Text: text})
}

func (l *loader) notice(format string, args ...any) {
	l.notices = append(l.notices, fmt.Sprintf(format, args...))
}

func (l *loader) unknown(name, where string) {
	text := "unknown key"
	if near := nearest(name); near != "" {
		text += "; did you mean " + near + "?"
	}
	if l.dkron { // the file
		l.notice("%s is ignored: %s (%s)", name, text, where)
		return
	}
	l.problem(name, where, text)
}

// set parses the value of a key in one source.
func (l *loader) set(values map[string]any, k key, texts []string, where string) {
	value, err := k.parse(texts)
	if err != nil && k.ignored == "" { // the values of ignored keys are not used anyway
		l.problem(k.name, where, err.Error())
		return
	}
	if tags, ok := values[k.name].(map[string]any); ok { // the file has both tag and tags
		maps.Copy(tags, value.(map[string]any))
		return
	}
	values[k.name] = value
	l.where[k.name] = where
}

// merge adds the values of a source, which override those of earlier ones.
func (l *loader) merge(values map[string]any) {
	l.rename(values)
	_ = l.given.Load(confmap.Provider(values, ""), nil) // never fails for a map
}

func (l *loader) readFiles() {
	path := l.source.configFlag()
	if path == "" {
		var hidden []string
		if path, hidden = l.source.findFile(); path == "" {
			return
		}
		for _, other := range hidden {
			l.notice("%s is ignored, because %s takes precedence", other, path)
		}
	}
	if base := strings.ToLower(filepath.Base(path)); strings.HasPrefix(base, "dkron.") {
		l.notice("%s: used as the configuration; rename it to %s once you have left Dkron",
			path, strings.Replace(base, "dkron.", "orrery.", 1))
		l.dkron = true
		defer l.fromDkron()
	}
	l.readFile(path)
	l.plugins = filepath.Join(filepath.Dir(path), "plugins")
}

// configFlag returns the file named by --config or ORRERY_CONFIG.
func (s Source) configFlag() string {
	if s.Flags != nil {
		if path, _ := s.Flags.GetString("config"); path != "" {
			return path
		}
	}
	return s.lookup("ORRERY_CONFIG")
}

// lookup returns an environment variable.
func (s Source) lookup(name string) string {
	for _, entry := range slices.Backward(s.Environ) {
		if value, ok := strings.CutPrefix(entry, name+"="); ok {
			return value
		}
	}
	return ""
}

func (l *loader) readEnvironment(prefix string) {
	values := map[string]any{}
	var used []string
	for _, entry := range l.source.Environ {
		variable, text, _ := strings.Cut(entry, "=")
		rest, ok := strings.CutPrefix(variable, prefix)
		if !ok || text == "" { // shells and compose files use empty variables for unset ones
			continue
		}
		name := strings.ReplaceAll(strings.ToLower(rest), "_", "-")
		k, ok := lookup(name)
		if !ok {
			// Kubernetes sets variables such as ORRERY_SERVICE_HOST, so an unknown variable is not an
			// error.
			if near := nearest(name); near != "" {
				l.notice("%s: unknown key; did you mean %s%s?", variable, prefix, variableName(near))
			}
			continue
		}
		l.set(values, k, k.split(text), variable)
		used = append(used, variable)
	}
	if prefix == "DKRON_" && len(used) > 0 {
		l.dkron = true
		l.notice("%s: read like ORRERY_… variables; change the prefix to ORRERY_ once you have left Dkron",
			strings.Join(used, ", "))
	}
	l.merge(values)
}

func variableName(key string) string { return strings.ToUpper(strings.ReplaceAll(key, "-", "_")) }

func (l *loader) readFlags() {
	if l.source.Flags == nil {
		return
	}
	values := map[string]any{}
	l.source.Flags.Visit(func(f *pflag.Flag) {
		if value, ok := f.Value.(*flagValue); ok {
			l.set(values, value.key, value.texts, "--"+f.Name)
			if value.key.revealsSecret(value.String()) {
				l.notice(
					"--%s: visible to all users of this machine in the process list: use a file or ORRERY_%s instead",
					f.Name, variableName(value.key.name),
				)
			}
		}
	})
	l.merge(values)
}

// finish combines the given values with the defaults.
func (l *loader) finish() Config {
	all := koanf.New(delimiter)
	dev := l.given.Bool("dev")
	presets := map[string]any{}
	for _, k := range keys {
		switch {
		case dev && k.dev != nil:
			presets[k.name] = k.dev
		case k.preset != nil:
			presets[k.name] = k.preset
		}
	}
	var cfg Config
	err := errors.Join(all.Load(confmap.Provider(presets, ""), nil), all.Merge(l.given), all.Unmarshal("", &cfg))
	if err != nil {
		l.problem("", "", err.Error()) // a key has another type than its field
	}
	if info, err := os.Stat(l.plugins); err == nil && info.IsDir() {
		cfg.PluginDirs = append(cfg.PluginDirs, l.plugins)
	}
	l.readSecret(&cfg)
	l.resolveKubeconfig(&cfg)
	l.ownTags(&cfg)
	if l.dkron && !cfg.Server && cfg.BootstrapExpect > 0 {
		l.notice("bootstrap-expect is ignored: this member is not a server")
		cfg.BootstrapExpect = 0
	}
	cfg.LogLevel = strings.ToLower(cfg.LogLevel)
	cfg.LogLevel = cmp.Or(dkronLevels[cfg.LogLevel], cfg.LogLevel)
	if !l.given.Exists("http-addr") && !dev && !cfg.IsRemote() {
		l.chooseHTTPAddr(&cfg)
	}
	if cfg.DataDir == "" && !dev {
		l.chooseDataDir(&cfg)
	}
	if filled, err := Address(cfg.HTTPAddr, defaultHTTPPort); err == nil { // Check reports the error
		cfg.HTTPAddr = filled
	}
	return cfg
}

const defaultHTTPPort = 8080

// chooseHTTPAddr leaves the API on loopback unless it has a certificate, since tokens would cross the network in plain
// text, or is open anyway.
func (l *loader) chooseHTTPAddr(cfg *Config) {
	hasTokens := len(cfg.APITokens) > 0 || cfg.APITokenFile != ""
	switch {
	case cfg.TLSHTTPCertFile != "", cfg.isOpen() && !hasTokens:
		cfg.HTTPAddr = ":" + strconv.Itoa(defaultHTTPPort)
	case hasTokens:
		l.notice("http-addr: the API listens only on %s; to reach it from other machines, set tls-http-cert-file, "+
			"or http-addr for plain HTTP", loopback)
	}
}

// noticeIgnored lists the keys without effect in one notice.
func (l *loader) noticeIgnored() {
	var parts []string
	for _, why := range []string{ignoredStats, ignoredRetries} {
		var names []string
		for _, k := range keys {
			if k.ignored == why && l.given.Exists(k.name) {
				names = append(names, k.name)
			}
		}
		if len(names) > 0 {
			parts = append(parts, strings.Join(names, ", ")+" ("+why+")")
		}
	}
	if len(parts) > 0 {
		l.notice("these keys have no effect: %s", strings.Join(parts, "; "))
	}
}

// withSources adds the source to each problem.
func (l *loader) withSources(problems Problems) Problems {
	for i, p := range problems {
		problems[i].Where = l.where[p.Key]
	}
	return problems
}

// noticeLoopback warns if a member that only its own machine can reach is configured for a cluster.
func (l *loader) noticeLoopback(cfg Config) {
	key := "bind-addr"
	if !isLoopback(cfg.BindAddr) {
		key = "advertise-addr"
	}
	// If another address is advertised, a proxy may forward to loopback.
	address := cmp.Or(cfg.AdvertiseAddr, cfg.BindAddr)
	if !isLoopback(address) {
		return
	}
	joins := slices.Concat(cfg.Join, cfg.RetryJoin)
	if slices.ContainsFunc(joins, func(to string) bool { return !isLoopback(to) }) ||
		(len(joins) == 0 && cfg.BootstrapExpect > 1) {
		l.notice("%s %s (%s) is a loopback address, so members on other machines cannot reach this one: "+
			`set it to an address of this machine, or to "{{ GetPrivateIP }}:%d"`,
			key, address, cmp.Or(l.where[key], "the default"), GossipPort)
	}
}

// isLoopback reports whether a host, with or without a port, is a loopback address.
func isLoopback(address string) bool {
	if host, _, err := net.SplitHostPort(address); err == nil {
		address = host
	}
	ip, _ := netip.ParseAddr(strings.Trim(address, "[]"))
	return ip.IsLoopback() || strings.EqualFold(address, "localhost")
}

// maxSecret is the maximum size of a secret file in bytes; the longest contain webhook headers.
const maxSecret = 64 << 10

// readCredentials reads systemd credentials named after their keys, such as
// LoadCredential=encrypt:/etc/orrery/encrypt.
func (l *loader) readCredentials() {
	folder := l.source.lookup("CREDENTIALS_DIRECTORY")
	if folder == "" {
		return
	}
	values := map[string]any{}
	for _, k := range keys {
		path := filepath.Join(folder, k.name)
		if _, err := os.Stat(path); err != nil || !k.secret {
			continue
		}
		data, err := text.ReadFile(path, maxSecret)
		if err != nil {
			l.problem(k.name, path, fmt.Sprintf("cannot be read: %v", ExplainDenied(err)))
			continue
		}
		l.set(values, k, k.split(string(data)), path)
	}
	l.merge(values)
}

// readSecret sets encrypt to the content of encrypt-file.
func (l *loader) readSecret(cfg *Config) {
	if cfg.EncryptFile == "" {
		return
	}
	if cfg.Encrypt != "" {
		l.problem(
			"encrypt-file",
			l.where["encrypt-file"],
			fmt.Sprintf("encrypt is also set (%s): expected only one of them", l.where["encrypt"]),
		)
		return
	}
	data, err := text.ReadFile(cfg.EncryptFile, maxSecret)
	if err == nil && strings.TrimSpace(string(data)) == "" {
		err = fmt.Errorf("%s is empty: expected a key printed by orrery keygen", cfg.EncryptFile)
	}
	if err != nil {
		l.problem("encrypt-file", l.where["encrypt-file"], fmt.Sprintf("cannot be read: %v", ExplainDenied(err)))
		return
	}
	cfg.Encrypt = text.Unquoted(string(data))
	l.where["encrypt"] = cfg.EncryptFile
	l.noticeReaders(cfg.EncryptFile)
}

// noticeReaders warns about a file with a secret that other users can read.
func (l *loader) noticeReaders(path string) {
	if info, err := os.Stat(path); err == nil && info.Mode().Perm()&0o004 != 0 {
		l.notice("%s contains a secret that all users of this machine can read: run chmod o-r %s", path, path)
	}
}

// SecretVariables returns the names of the variables in environ that contain secrets of the agent.
func SecretVariables(environ []string) (names []string) {
	for _, entry := range environ {
		variable, _, _ := strings.Cut(entry, "=")
		for _, prefix := range []string{"ORRERY_", "DKRON_"} {
			name, ours := strings.CutPrefix(variable, prefix)
			k, _ := lookup(strings.ReplaceAll(name, "_", "-"))
			if ours && (k.secret || slices.Contains(clientSecrets, name)) {
				names = append(names, variable)
			}
		}
	}
	return names
}

// clientSecrets are secrets of the client commands, which may be in the same environment.
var clientSecrets = []string{"TOKEN", "ID_TOKEN"}
