package gossip

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"
)

// Tags set by gossip, with Dkron's names.
const (
	tagDatacenter = "dc"
	tagRegion     = "region"
	tagServer     = "server"   // "true" on servers
	tagRPC        = "rpc_addr" // host:port
	tagPort       = "port"     // of tagRPC
	tagVersion    = "version"
	tagExpect     = "expect"    // number of servers required for the first election
	tagBootstrap  = "bootstrap" // "1" on a server that expects itself only
)

var reserved = []string{tagDatacenter, tagRegion, tagServer, tagRPC, tagPort, tagVersion, tagExpect, tagBootstrap}

// Prefix of our internal tags, which are never shown.
const internal = "_"

const (
	tagIncarnation = internal + "inc" // base 36
	tagExecutors   = internal + "exec"
	tagSlots       = internal + "slots"
	tagCluster     = internal + "of"
	tagNew         = internal + newTag
	tagLeft        = internal + "left" // the member itself announced that it leaves
)

// newTag marks a member until the others accept its name. Until then, only gossip knows about
// it.
const newTag = "new"

// tagRole is set by users, or defaults to ours. The default is not transmitted: each release
// adds it for other members.
const (
	tagRole     = "role"
	defaultRole = "orrery"
)

// tagsOf splits a member's transmitted tags into visible ones, by which jobs choose members,
// and our internal ones. All tags are interpreted here.
func tagsOf(transmitted map[string]string) (tags, own map[string]string) {
	tags, own = map[string]string{tagRole: defaultRole}, map[string]string{}
	for name, value := range transmitted {
		if key, is := strings.CutPrefix(name, internal); is {
			own[key] = value
		} else {
			tags[name] = value
		}
	}
	return tags, own
}

// maxTags is the maximum size of a member's tags in bytes.
const maxTags = memberlist.MetaMaxSize

// checkUser rejects reserved names in a user's tags.
func checkUser(tags map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(tags)) {
		if slices.Contains(reserved, name) || strings.HasPrefix(name, internal) || name == "" {
			return fmt.Errorf("tag %q: the name is reserved: expected any name except %s that does not begin with %q",
				name, strings.Join(reserved, ", "), internal)
		}
	}
	return nil
}

// own returns the tags derived from the configuration.
func (c Config) own(rpc, port string) map[string]string {
	tags := map[string]string{tagIncarnation: strconv.FormatUint(c.Incarnation, 36), tagNew: "1"}
	set := func(name, value string) {
		if value != "" {
			tags[name] = value
		}
	}
	set(tagDatacenter, c.Datacenter)
	set(tagRegion, c.Region)
	set(tagRPC, rpc)
	set(tagPort, port)
	set(tagVersion, c.Version)
	set(tagExecutors, strings.Join(c.Executors, ","))
	if c.Slots > 0 {
		tags[tagSlots] = strconv.Itoa(c.Slots)
	}
	if c.Server {
		set(tagCluster, c.Cluster)
		tags[tagServer] = "true"
		if c.Expect > 0 {
			tags[tagExpect] = strconv.Itoa(c.Expect)
		}
		if c.Expect == 1 {
			tags[tagBootstrap] = "1"
		}
	}
	return tags
}

// VisibleTags returns the tags by which jobs would choose a member with this configuration, except its addresses. It
// rejects reserved names.
func (c Config) VisibleTags() (map[string]string, error) {
	tags, _ := tagsOf(newTagSet(c.own("", ""), c.Tags).all())
	return tags, checkUser(c.Tags)
}

// Marks returns the keys for [Gossip.SetInternal] for which space is reserved, with values of one byte.
func Marks(server bool) []string {
	if server {
		return []string{"drain", "b", "out"}
	}
	return []string{"drain"}
}

// longestCluster is the length of a cluster's id after a recovery.
const longestCluster = 13

// checkSize checks that tags fit, together with all that the member may add later: otherwise it would
// start, but could not drain, leave or start again. The error names the excess and the largest tags.
func checkSize(tags map[string]string) error {
	server := tags[tagServer] != ""
	most := map[string]string{tagNew: "1", tagLeft: "1"}
	for _, mark := range Marks(server) {
		most[internal+mark] = "1"
	}
	maps.Copy(most, tags)
	if server {
		most[tagCluster] = fmt.Sprintf("%*s", longestCluster, tags[tagCluster])
	}
	over := encodedSize(most) - maxTags
	if over <= 0 {
		return nil
	}
	names := slices.SortedFunc(maps.Keys(tags), func(a, b string) int {
		return cmp.Or(cmp.Compare(len(b)+len(tags[b]), len(a)+len(tags[a])), cmp.Compare(a, b))
	})
	var largest []string
	for _, name := range names[:min(3, len(names))] {
		largest = append(largest, fmt.Sprintf("%s (%d)", name, len(name)+len(tags[name])))
	}
	return fmt.Errorf("the tags of this member are %d bytes too long: want at most %d bytes of names and values, "+
		"including built-in tags; the largest are %s", over, maxTags, strings.Join(largest, ", "))
}

// encodedSize returns the size of tags as serf sends them: a byte, and a msgpack map.
func encodedSize(tags map[string]string) int {
	var b bytes.Buffer
	if err := codec.NewEncoder(&b, &codec.MsgpackHandle{}).Encode(tags); err != nil {
		panic("gossip: a map of strings cannot be encoded: " + err.Error())
	}
	return 1 + b.Len()
}

// incarnationOf returns the incarnation in a member's transmitted tags, or 0.
func incarnationOf(meta []byte) uint64 {
	n, _ := strconv.ParseUint(tagsIn(meta)[tagIncarnation], 36, 64)
	return n
}

// tagsIn decodes transmitted tags, or returns nil.
func tagsIn(meta []byte) (tags map[string]string) {
	if len(meta) == 0 || codec.NewDecoderBytes(meta[1:], &codec.MsgpackHandle{}).Decode(&tags) != nil {
		return nil
	}
	return tags
}

// tagSet holds this member's tags: the built-in ones, from the configuration or the agent, and
// the user's.
type tagSet struct {
	mu   sync.Mutex
	own  map[string]string
	user map[string]string

	applying chan struct{} // holds one token while they are sent
	applied  map[string]string
}

func newTagSet(own, user map[string]string) *tagSet {
	t := &tagSet{own: own, user: maps.Clone(user), applying: make(chan struct{}, 1)}
	t.applied = t.all()
	return t
}

// all returns all tags as sent to others.
func (t *tagSet) all() map[string]string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.with(t.user)
}

// builtin returns the visible tags that do not come from the user.
func (t *tagSet) builtin() map[string]string {
	t.mu.Lock()
	defer t.mu.Unlock()
	tags, _ := tagsOf(t.with(nil))
	return tags
}

// with merges user's tags with the built-in ones. The lock must be held.
func (t *tagSet) with(user map[string]string) map[string]string {
	all := make(map[string]string, len(t.own)+len(user))
	maps.Copy(all, user)
	maps.Copy(all, t.own)
	return all
}

// check checks new tags of the user.
func (t *tagSet) check(user map[string]string) error {
	if err := checkUser(user); err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return checkSize(t.with(user))
}

func (t *tagSet) setUser(user map[string]string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.user = maps.Clone(user)
}

// set sets one of our own tags; "" deletes it.
func (t *tagSet) set(name, value string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if value == "" {
		delete(t.own, name)
	} else {
		t.own[name] = value
	}
}

// get returns one of our own tags.
func (t *tagSet) get(name string) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.own[name]
}

// take deletes one of our own tags, and reports whether it existed.
func (t *tagSet) take(name string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	_, had := t.own[name]
	delete(t.own, name)
	return had
}

// apply sends the current tags to others, if they changed. It waits until at least one member has
// the tags, at most for serf's BroadcastTimeout.
func (t *tagSet) apply(s *serf.Serf) error {
	t.applying <- struct{}{}
	defer func() { <-t.applying }()
	all := t.all()
	if maps.Equal(all, t.applied) {
		return nil
	}
	if err := checkSize(all); err != nil {
		return err
	}
	t.applied = all
	return s.SetTags(all)
}

// CheckTags checks new tags of the user.
func (g *Gossip) CheckTags(tags map[string]string) error { return g.tags.check(g.userTags(tags)) }

// SetTags changes the user's tags. It does not block. If CheckTags rejects them, it
// logs an error and changes nothing. They may include the member's built-in tags, as returned
// in [Info.Tags].
func (g *Gossip) SetTags(tags map[string]string) {
	user := g.userTags(tags)
	if err := g.tags.check(user); err != nil {
		g.cfg.Log.Error("cannot change this member's tags", "error", err)
		return
	}
	g.tags.setUser(user)
	wake(g.retag)
}

// CheckExecutors checks that the names of the executors fit into the tags.
func (g *Gossip) CheckExecutors(names []string) error {
	all := g.tags.all()
	all[tagExecutors] = strings.Join(names, ",")
	return checkSize(all)
}

// SetExecutors announces the executors that the member offers. It does not block.
func (g *Gossip) SetExecutors(names []string) {
	g.tags.set(tagExecutors, strings.Join(names, ","))
	wake(g.retag)
}

// SetInternal sets a tag for the agent's own use, which users do not see; see [Info.Internal].
// "" deletes it. It does not block. Space is only reserved for the keys in [Marks].
func (g *Gossip) SetInternal(key, value string) {
	g.tags.set(internal+key, value)
	wake(g.retag)
}

// userTags removes the member's built-in tags.
func (g *Gossip) userTags(tags map[string]string) map[string]string {
	own, user := g.tags.builtin(), maps.Clone(tags)
	maps.DeleteFunc(user, func(name, value string) bool { known, is := own[name]; return is && value == known })
	return user
}

// tagLoop sends new tags to others.
func (g *Gossip) tagLoop() {
	for {
		select {
		case <-g.retag:
			if err := g.tags.apply(g.serf); err != nil && g.ctx.Err() == nil {
				g.cfg.Log.Warn("gossip: new tags may not have reached the others yet", "error", err)
			}
		case <-g.ctx.Done():
			return
		}
	}
}
