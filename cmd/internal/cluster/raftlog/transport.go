package raftlog

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// transport wraps raft's transport. It records replies, resolves servers through gossip, and
// lets the log inject RPCs into its own raft.
type transport struct {
	*raft.NetworkTransport
	l       *Log
	streams *streams
	rpc     chan raft.RPC
	raft    atomic.Pointer[raft.Raft] // nil during the start
}

func newTransport(l *Log, logger hclog.Logger, timeout time.Duration) *transport {
	w := &transport{l: l, streams: newStreams(l.ctx, l.cfg.Stream, l.serveBootstrap), rpc: make(chan raft.RPC)}
	w.NetworkTransport = raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		ServerAddressProvider: w,
		Logger:                logger,
		Stream:                w.streams,
		MaxPool:               3, // for heartbeats, entries, votes
		// No pipelines: if a follower refuses an entry, for example because its disk is full, a
		// pipeline can deadlock (AppendEntries and decodeResponses wait for each other), which
		// blocks that follower and a shutdown. Raft batches entries anyway, and this way every
		// answer is seen here.
		MaxRPCsInFlight: 1,
		Timeout:         timeout,
	})
	l.all.Go(w.forward)
	return w
}

// forward passes calls from other servers to raft.
func (w *transport) forward() {
	for {
		select {
		case rpc := <-w.NetworkTransport.Consumer():
			w.receive(rpc, w.enqueue)
		case <-w.l.ctx.Done():
			return
		}
	}
}

// SetHeartbeatHandler implements [raft.Transport]: heartbeats bypass Consumer. One of a new term writes to the disk,
// and raft's shutdown does not wait for it.
func (w *transport) SetHeartbeatHandler(handle func(raft.RPC)) {
	w.NetworkTransport.SetHeartbeatHandler(func(rpc raft.RPC) {
		w.l.whileOpen(func() { w.receive(rpc, handle) })
	})
}

// receive passes an RPC to raft, unless this server must reject it.
func (w *transport) receive(rpc raft.RPC, handle func(raft.RPC)) {
	err := errCatchingUp
	if !w.l.abstains(rpc) {
		err = w.l.admit(rpc)
	}
	if err != nil {
		go reject(rpc, err)
		return
	}
	if rpc, passes := w.l.rejectIfUnwritable(rpc); passes {
		w.l.observeLeader(rpc)
		handle(rpc)
	}
}

func (w *transport) enqueue(rpc raft.RPC) {
	select {
	case w.rpc <- rpc:
	case <-w.l.ctx.Done():
	}
}

// inject calls this server's raft like another server would. The answer is ignored.
func (w *transport) inject(command any) {
	w.enqueue(raft.RPC{Command: command, RespChan: make(chan raft.RPCResponse, 1)})
}

// Consumer implements [raft.Transport].
func (w *transport) Consumer() <-chan raft.RPC { return w.rpc }

// LocalAddr implements [raft.Transport].
func (w *transport) LocalAddr() raft.ServerAddress {
	if a := w.l.cfg.Address; a != "" {
		return raft.ServerAddress(a)
	}
	return w.NetworkTransport.LocalAddr()
}

// EncodePeer implements [raft.Transport].
func (w *transport) EncodePeer(id raft.ServerID, address raft.ServerAddress) []byte {
	if string(id) == w.l.cfg.Self {
		return w.l.addressWithID(w.LocalAddr())
	}
	return []byte(address)
}

// DecodePeer implements [raft.Transport].
func (w *transport) DecodePeer(text []byte) raft.ServerAddress {
	address, _, _ := strings.Cut(string(text), idSeparator)
	return raft.ServerAddress(address)
}

// AppendEntries implements [raft.Transport]. Without heartbeats, a leader that is stuck steps down.
func (w *transport) AppendEntries(
	id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	if args.Term == w.l.abandoned.Load() {
		return errAbandoned
	}
	if w.l.hangs() {
		w.l.reportBadWrite(badWrite{term: args.Term, hangs: true})
	}
	sent := time.Now()
	if len(args.Entries) > 0 {
		w.l.entriesSent(id, sent)
	} else if w.l.stuck() {
		return errStuck
	}
	err := w.appendPatiently(id, target, args, resp)
	if err == nil && len(args.Entries) > 0 && (resp.Success || resp.NoRetryBackoff) {
		// The follower accepted them, or lacks earlier entries.
		w.l.entriesAcked(id)
	}
	if err == nil && resp.Term == args.Term {
		w.l.recordAnswer(id, answer{args.Term, sent, resp.LastLog})
	}
	return err
}

// RequestPreVote implements [raft.WithPreVote].
func (w *transport) RequestPreVote(
	id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse,
) (err error) {
	if w.l.wasStuck() {
		return errStuck
	}
	resp.Granted, err = w.l.requestVote(id, args.Term, args.Addr, func(address []byte) (bool, error) {
		own := *args // all calls of an election share args
		own.Addr = address
		err := w.NetworkTransport.RequestPreVote(id, target, &own, resp)
		return resp.Granted, err
	})
	return err
}

// RequestVote implements [raft.Transport].
func (w *transport) RequestVote(
	id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse,
) (err error) {
	resp.Granted, err = w.l.requestVote(id, args.Term, args.Addr, func(address []byte) (bool, error) {
		own := *args
		own.Addr = address
		err := w.NetworkTransport.RequestVote(id, target, &own, resp)
		return resp.Granted, err
	})
	return err
}

// InstallSnapshot implements [raft.Transport]. A snapshot that does not advance counts like unanswered entries. That of
// a restore is exempt: all followers store it at once, and a step down would end the restore.
func (w *transport) InstallSnapshot(
	id raft.ServerID,
	target raft.ServerAddress,
	args *raft.InstallSnapshotRequest,
	resp *raft.InstallSnapshotResponse,
	data io.Reader,
) error {
	if w.l.withholdsState.Load() {
		return errWithheld
	}
	if !w.l.replacing.Load() {
		w.l.entriesSent(id, time.Now())
		data = &snapshotProgress{Reader: data, l: w.l, to: id}
	}
	err := w.NetworkTransport.InstallSnapshot(id, target, args, resp, data)
	if err == nil && resp.Success {
		w.l.entriesAcked(id)
	}
	return err
}

// Buffers take the beginning of a snapshot even if no packet gets through. They are full within bufferedWithin, and
// hold less than maxBuffered, which is twice Linux's largest default for a socket.
const (
	bufferedWithin = time.Second
	maxBuffered    = 8 << 20
)

// snapshotProgress is a snapshot on its way to a follower. Once more is read from it than buffers explain, each read
// counts as an answer, so a long transfer does not make the leader [Log.stuck]. Nor does the time that the follower then
// needs to load it.
type snapshotProgress struct {
	io.Reader
	l  *Log
	to raft.ServerID

	began time.Time // of the first read
	bytes int64     // read so far
}

func (p *snapshotProgress) Read(b []byte) (int, error) {
	if p.began.IsZero() {
		p.began = time.Now()
	}
	advances := p.bytes > maxBuffered || time.Since(p.began) > bufferedWithin
	n, err := p.Reader.Read(b)
	p.bytes += int64(n)
	if advances {
		p.l.entriesAcked(p.to)
	}
	if advances && err == nil {
		p.l.entriesSent(p.to, time.Now())
	}
	return n, err
}

// TimeoutNow implements [raft.Transport]. The leader accepts no entries until it returns, so it
// waits at most one election timeout.
func (w *transport) TimeoutNow(
	id raft.ServerID, target raft.ServerAddress, args *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse,
) error {
	type result struct {
		resp raft.TimeoutNowResponse
		err  error
	}
	done := make(chan result, 1)
	go func() {
		var r result
		r.err = w.NetworkTransport.TimeoutNow(id, target, args, &r.resp)
		done <- r
	}()
	select {
	case r := <-done:
		*resp = r.resp
		return r.err
	case <-time.After(raftConfig(w.l.cfg).ElectionTimeout):
		return errSilent
	}
}

// Close implements [raft.WithClose].
func (w *transport) Close() error {
	w.streams.closeAll()
	w.CloseStreams()
	return w.NetworkTransport.Close()
}

var (
	errNoAddress = errors.New("its address is unknown")
	errSilent    = errors.New("it does not answer")
	errStuck     = errors.New(
		"a majority answers heartbeats but accepts no entries: does the network drop large packets?",
	)
)

// ServerAddr implements [raft.ServerAddressProvider]. It finds a server whose address has
// changed before the log records that: otherwise no leader could be elected to record it.
func (w *transport) ServerAddr(id raft.ServerID) (raft.ServerAddress, error) {
	if string(id) == w.l.cfg.Self {
		return w.LocalAddr(), nil
	}
	address := w.l.gossipAddress(id)
	if address == "" {
		address = w.configuredAddress(id)
	}
	switch {
	case address == "":
		return "", errNoAddress
	case w.l.cfg.Named:
		return raft.ServerAddress(id) + "@" + address, nil
	}
	return address, nil
}

// gossipAddress returns the address of a server according to gossip, or "".
func (l *Log) gossipAddress(id raft.ServerID) raft.ServerAddress {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.servers {
		if s.Name == string(id) {
			return raft.ServerAddress(s.Address)
		}
	}
	return ""
}

// configuredAddress returns a server's address in the raft configuration, or "".
func (w *transport) configuredAddress(id raft.ServerID) raft.ServerAddress {
	r := w.raft.Load()
	if r == nil {
		return ""
	}
	for _, s := range r.GetConfiguration().Configuration().Servers {
		if s.ID == id {
			return s.Address
		}
	}
	return ""
}

// returnPoll is how often the leader checks whether an unreachable server has answered a heartbeat.
// It is about the interval of heartbeats.
const returnPoll = 50 * time.Millisecond

// isHeartbeat distinguishes raft's heartbeats from the calls that replicate its log.
func isHeartbeat(args *raft.AppendEntriesRequest) bool {
	return len(args.Entries) == 0 && args.PrevLogEntry == 0 && args.LeaderCommitIndex == 0
}

// appendPatiently makes the call, and keeps failures from lengthening raft's pauses: see awaitReturn. A server whose
// disk hangs does answer heartbeats, so the call to such a server is repeated instead.
func (w *transport) appendPatiently(
	id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	for {
		err := w.NetworkTransport.AppendEntries(id, target, args, resp)
		if err == nil || isHeartbeat(args) {
			return err
		}
		w.awaitReturn(id, args)
		if !strings.HasSuffix(err.Error(), hangsPhrase) {
			return err
		}
		open := w.l.sleep(retestAfter)
		if !open || !w.replicatesTo(id, args.Term) {
			return err
		}
	}
}

// replicatesTo reports whether this server still leads in term, and another server is still in the configuration.
func (w *transport) replicatesTo(id raft.ServerID, term uint64) bool {
	r := w.raft.Load()
	return r != nil && w.l.leads() && r.CurrentTerm() == term &&
		slices.ContainsFunc(r.GetConfiguration().Configuration().Servers, func(s raft.Server) bool { return s.ID == id })
}

// awaitReturn holds back a failed call to a server until the server answers a heartbeat, is
// removed, or the term's leadership ends. Raft doubles its pause after each such failure, up to 10
// s, and heartbeats do not shorten it. A server that returned would get no entries for that long,
// and nothing would be committed if the majority needed it.
//
// Raft sends the server no entries meanwhile. Those that wait behind the call count as unanswered.
func (w *transport) awaitReturn(id raft.ServerID, call *raft.AppendEntriesRequest) {
	failed, r := time.Now(), w.raft.Load()
	for w.replicatesTo(id, call.Term) && !w.l.answeredSince(id, failed) {
		if r.LastIndex() > call.PrevLogEntry {
			w.l.entriesSent(id, time.Now())
		}
		if !w.l.sleep(returnPoll) {
			return
		}
	}
}

// answeredSince reports whether a server has answered a call that was made after t.
func (l *Log) answeredSince(id raft.ServerID, t time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.answers[id].sent.After(t)
}

// streams is a stream layer whose calls end with the log: raft waits for pending calls, and the
// other side may never answer. Connections that begin with a brace carry a bootstrapRequest.
type streams struct {
	raft.StreamLayer
	ctx    context.Context
	answer func(from io.Reader, c net.Conn) // serves a bootstrapRequest

	mu   sync.Mutex
	open map[*stream]struct{} // those dialed
}

// stream is a connection that removes itself from the list when closed.
type stream struct {
	net.Conn
	of *streams
}

func newStreams(ctx context.Context, layer raft.StreamLayer, answer func(io.Reader, net.Conn)) *streams {
	return &streams{StreamLayer: layer, ctx: ctx, answer: answer, open: map[*stream]struct{}{}}
}

// Accept implements [raft.StreamLayer].
func (s *streams) Accept() (net.Conn, error) {
	c, err := s.StreamLayer.Accept()
	if err != nil {
		return nil, err
	}
	return &accepted{Conn: c, of: s}, nil
}

// accepted is a connection of which raft sees only its own calls.
type accepted struct {
	net.Conn
	of    *streams
	known bool // the first byte was inspected
}

func (c *accepted) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if c.known || n == 0 {
		return n, err
	}
	c.known = true
	if b[0] != '{' {
		return n, err
	}
	c.of.answer(io.MultiReader(bytes.NewReader(bytes.Clone(b[:n])), c.Conn), c.Conn)
	return 0, io.EOF
}

// Dial implements [raft.StreamLayer].
func (s *streams) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	type dialed struct {
		conn net.Conn
		err  error
	}
	done := make(chan dialed, 1)
	go func() {
		conn, err := s.StreamLayer.Dial(address, timeout)
		done <- dialed{conn, err}
	}()
	select {
	case d := <-done:
		if d.err != nil {
			return nil, d.err
		}
		return s.add(d.conn)
	case <-s.ctx.Done():
		go func() {
			if d := <-done; d.err == nil {
				_ = d.conn.Close()
			}
		}()
		return nil, net.ErrClosed
	}
}

func (s *streams) add(conn net.Conn) (net.Conn, error) {
	c := &stream{conn, s}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open == nil {
		_ = conn.Close()
		return nil, net.ErrClosed
	}
	s.open[c] = struct{}{}
	return c, nil
}

// Close implements [net.Conn].
func (c *stream) Close() error {
	c.of.mu.Lock()
	delete(c.of.open, c)
	c.of.mu.Unlock()
	return c.Conn.Close()
}

// closeAll closes all dialed connections, including later ones.
func (s *streams) closeAll() {
	s.mu.Lock()
	open := s.open
	s.open = nil
	s.mu.Unlock()
	for c := range open {
		_ = c.Conn.Close()
	}
}
