package call

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"unicode"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	reflectpb "google.golang.org/grpc/reflection/grpc_reflection_v1"
	"google.golang.org/grpc/stats"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/platform"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/tlssession"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// maxMessage bounds one response. It is gRPC's default.
const maxMessage = 4 << 20

// grpcCall contains the parsed options of a gRPC call. Each call has its own connection, and
// requests the method's descriptor again, as the server may have been upgraded.
type grpcCall struct {
	option.Call
	body        string
	jobMetadata metadata.MD // the job's
	allMetadata metadata.MD // including the attempt's identity
	protoset    *descriptorpb.FileDescriptorSet
	security    credentials.TransportCredentials
	expect      option.Codes
	expectText  string
}

var grpcOptions, _ = option.OfExecutor(option.ExecutorGRPC)

// grpcExecutor is the grpc executor. Its calls share TLS sessions. The zero value is ready for use.
type grpcExecutor struct {
	security shared[credentials.TransportCredentials]
}

// plan parses the options of a call.
func (e *grpcExecutor) plan(run *orrerypb.RunAttempt, s *supervisorpb.Settings) (task.Plan, error) {
	o := grpcOptions.Read(run.GetExecutorConfig())
	c := &grpcCall{
		body:       cmp.Or(o.Text("body"), "{}"),
		expect:     o.Statuses("expectCode"),
		expectText: o.Text("expectCode"),
		security:   insecure.NewCredentials(),
	}
	timeout := timeoutOf(run, o)
	headers := o.Headers("headers")
	target := o.Text("url")
	files := task.ReadTLS(o, "tlsNoVerifyPeer", s)
	secure := o.Switch("tlsEnable") || files.IsSet()
	err := o.Err()
	if err == nil {
		c.Call, err = option.ParseCall(target)
		err = optionError("url", err)
	}
	if err == nil {
		c.jobMetadata, err = metadataOf(headers)
		err = optionError("headers", err)
	}
	if err == nil && o.Has("protoset") {
		c.protoset, err = readProtoset(o.Text("protoset"), s.GetRunAs())
		err = optionError("protoset", err)
	}
	if err == nil && secure {
		c.security, err = e.security.of(poolKey{TLS: files, scope: run.GetConfinement().GetScope()}, resumingTLS)
	}
	if err != nil {
		return task.Plan{}, err
	}
	c.allMetadata = metadata.Join(c.jobMetadata, identityMetadata(task.IdentityOf(run), c.jobMetadata))
	return task.Plan{Timeout: timeout, Start: callFunc(c.do).start, CallsBegin: true}, nil
}

// optionError adds the option's name to an error.
func optionError(option string, err error) error {
	if err == nil {
		return nil
	}
	return check.Invalidf("%s: %v", option, err)
}

func resumingTLS(config *tls.Config) credentials.TransportCredentials {
	config.ClientSessionCache = new(tlssession.Cache)
	return credentials.NewTLS(config)
}

// metadataOf decodes the values of names that end in -bin, as gRPC requires.
func metadataOf(headers []option.Pair) (metadata.MD, error) {
	all := metadata.MD{}
	for _, h := range headers {
		name, value := strings.ToLower(h.Name), h.Value
		if strings.HasSuffix(name, "-bin") {
			decoded, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(value, "="))
			if err != nil {
				return nil, fmt.Errorf("%s: expected base64: %w", h.Name, err)
			}
			value = string(decoded)
		}
		all.Append(name, value)
	}
	return all, nil
}

// identityMetadata returns the identity as metadata, except for names that the job sets itself.
// Characters other than ASCII are escaped as in a URL.
func identityMetadata(i task.Identity, own metadata.MD) metadata.MD {
	all := metadata.MD{}
	for name, value := range i.Headers() {
		if name = strings.ToLower(name); len(own[name]) == 0 {
			all.Set(name, url.PathEscape(value))
		}
	}
	return all
}

// do calls the method, and writes each response as a line of JSON.
func (c *grpcCall) do(ctx context.Context, out *task.Output) error {
	sends := &grpcSends{method: "/" + c.Service + "/" + c.Method}
	conn, err := grpc.NewClient(c.Address, grpc.WithTransportCredentials(c.security),
		grpc.WithDisableServiceConfig(), grpc.WithDisableRetry(), grpc.WithStatsHandler(sends))
	if err != nil {
		return stepFailed(err, "call %s", c.Address)
	}
	defer conn.Close()
	files, err := c.descriptors(metadata.NewOutgoingContext(ctx, c.jobMetadata), conn)
	if err != nil {
		return err
	}
	method, err := findMethod(files, c.Call)
	if err != nil {
		return err
	}
	types := dynamicpb.NewTypes(files)
	request := dynamicpb.NewMessage(method.Input())
	if err := (protojson.UnmarshalOptions{Resolver: types}).Unmarshal([]byte(c.body), request); err != nil {
		return fmt.Errorf("body: not a valid %s: %s", method.Input().FullName(), protoErrorText(err))
	}

	// This works for all kinds of methods: one request, then responses until the end.
	var server peer.Peer
	stream, err := conn.NewStream(metadata.NewOutgoingContext(ctx, c.allMetadata),
		&grpc.StreamDesc{ServerStreams: true},
		sends.method, grpc.Peer(&server), grpc.MaxCallRecvMsgSize(maxMessage), grpc.PerRPCCredentials(grpcBegin{out}))
	if err == nil {
		err = stream.SendMsg(request)
	}
	for err == nil {
		response := dynamicpb.NewMessage(method.Output())
		if err = stream.RecvMsg(response); err == nil {
			writeResponse(out, protojson.MarshalOptions{Resolver: types}, response)
		}
	}
	if sends.count.Load() > 1 {
		out.Note(spool.Repeated + "the server had not accepted the call")
	}
	if server.Addr == nil {
		return c.connectError(err)
	}
	return c.checkStatus(err, out)
}

// grpcBegin calls [task.Output.Begin]. It poses as credentials, because those are gRPC's only hook that runs after it
// has connected and can still keep the call from being sent.
type grpcBegin struct{ out *task.Output }

// GetRequestMetadata implements [credentials.PerRPCCredentials].
func (b grpcBegin) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	return nil, b.out.Begin()
}

func (grpcBegin) RequireTransportSecurity() bool { return false }

// grpcSends counts how often a method is sent. Even without retries, gRPC repeats a call once if it was never
// written, or if the server says that it has not begun it: with REFUSED_STREAM or GOAWAY.
type grpcSends struct {
	method string
	count  atomic.Int32
}

// HandleRPC implements [stats.Handler].
func (s *grpcSends) HandleRPC(_ context.Context, event stats.RPCStats) {
	if header, ok := event.(*stats.OutHeader); ok && header.FullMethod == s.method {
		s.count.Add(1)
	}
}

func (*grpcSends) TagRPC(ctx context.Context, _ *stats.RPCTagInfo) context.Context   { return ctx }
func (*grpcSends) TagConn(ctx context.Context, _ *stats.ConnTagInfo) context.Context { return ctx }
func (*grpcSends) HandleConn(context.Context, stats.ConnStats)                       {}

// writeResponse writes a response. If it cannot be shown, the call may still succeed.
func writeResponse(out *task.Output, form protojson.MarshalOptions, response proto.Message) {
	text, err := form.Marshal(response)
	var line bytes.Buffer
	if err == nil {
		err = json.Compact(&line, text) // protojson's spacing varies
	}
	if err != nil {
		out.Note("cannot display the response: " + protoErrorText(err))
		return
	}
	line.WriteByte('\n')
	out.Write(spool.Stdout, line.Bytes())
}

// checkStatus reports whether a call that reached its server ended as the job expects. io.EOF means
// OK.
func (c *grpcCall) checkStatus(end error, out *task.Output) error {
	if errors.Is(end, io.EOF) {
		end = nil
	}
	s := status.Convert(end)
	name, text := option.StatusName(int(s.Code())), ""
	if s.Message() != "" {
		text = ": " + s.Message()
	}
	if !c.expect.Has(int(s.Code())) {
		return fmt.Errorf("ended with %s, expected %s%s", name, c.expectText, text)
	}
	if end != nil {
		out.Note("ended with " + name + text)
	}
	return nil
}

// Parts of the errors of gRPC and protobuf.
const (
	transportPhrase = "transport: "
	dialingPhrase   = "Error while dialing: "
	prefacePhrase   = "reading server preface"
	protoPhrase     = "proto:"
)

// dialErrorPhrase matches gRPC's wrapping of connection errors.
var dialErrorPhrase = regexp.MustCompile(`connection error: desc = ("(?:[^"\\]|\\.)*")`)

// connectError returns the error of a call that reached no server.
func (c *grpcCall) connectError(err error) error {
	text := status.Convert(err).Message()
	if found := dialErrorPhrase.FindStringSubmatch(text); found != nil {
		if cause, err := strconv.Unquote(found[1]); err == nil {
			text = strings.TrimPrefix(strings.TrimPrefix(cause, transportPhrase), dialingPhrase)
		}
	}
	if strings.Contains(text, prefacePhrase) {
		text += " (if the server uses TLS, set tlsEnable: true)"
	}
	return stepFailed(errors.New(text), "call %s", c.Address)
}

// protoErrorText returns a protobuf error without its prefix, which is followed by varying spaces.
func protoErrorText(err error) string {
	return strings.TrimLeftFunc(strings.TrimPrefix(err.Error(), protoPhrase), unicode.IsSpace)
}

// maxDescriptors bounds the descriptors from one server: a hundred times the usual size.
const maxDescriptors = 16 << 20

// reflectionMethods are the names of the reflection service. Servers from before 2023 only know the
// last one.
var reflectionMethods = []string{
	reflectpb.ServerReflection_ServerReflectionInfo_FullMethodName,
	"/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo",
}

// readProtoset reads a file with the permissions of the user that attempts run as.
func readProtoset(path, runAs string) (*descriptorpb.FileDescriptorSet, error) {
	user, err := platform.UserFor("", runAs)
	if err != nil {
		return nil, err
	}
	var text []byte
	err = user.Do(func() error {
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		defer f.Close()
		text, err = io.ReadAll(io.LimitReader(f, maxDescriptors+1))
		return err
	})
	if err != nil {
		return nil, err
	}
	set := &descriptorpb.FileDescriptorSet{}
	if len(text) > maxDescriptors || proto.Unmarshal(text, set) != nil || len(set.GetFile()) == 0 {
		return nil, fmt.Errorf(
			"%s: expected the output of protoc --include_imports --descriptor_set_out=%s, at most %d MiB",
			path, path, maxDescriptors>>20,
		)
	}
	return set, nil
}

// descriptors returns the descriptors for the service, from the protoset or the server.
func (c *grpcCall) descriptors(ctx context.Context, conn *grpc.ClientConn) (*protoregistry.Files, error) {
	set := c.protoset
	for i := 0; set == nil; i++ {
		found, err := c.fetchDescriptors(ctx, conn, reflectionMethods[i])
		if status.Code(err) == codes.Unimplemented && i+1 < len(reflectionMethods) {
			continue
		}
		if status.Code(err) == codes.Unimplemented {
			return nil, errors.New("the server does not support reflection: enable it, or set protoset")
		}
		if err != nil {
			return nil, err
		}
		set = found
	}
	files, err := protodesc.FileOptions{AllowUnresolvable: true}.NewFiles(set)
	if err != nil {
		return nil, fmt.Errorf("invalid descriptor of %s: %s", c.Service, protoErrorText(err))
	}
	return files, nil
}

// fetchDescriptors requests the descriptors for the service from the server.
func (c *grpcCall) fetchDescriptors(
	ctx context.Context, conn *grpc.ClientConn, method string,
) (*descriptorpb.FileDescriptorSet, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var server peer.Peer
	stream, err := conn.NewStream(ctx,
		&grpc.StreamDesc{ServerStreams: true, ClientStreams: true},
		method,
		grpc.Peer(&server),
		grpc.MaxCallRecvMsgSize(maxMessage),
	)
	r := &reflection{stream: stream}
	var set *descriptorpb.FileDescriptorSet
	if err == nil {
		set, err = r.files(c.Service)
	}
	switch state, ok := status.FromError(err); {
	case !ok || err == nil:
		return set, err
	case server.Addr == nil:
		return nil, c.connectError(err)
	default:
		return nil, fmt.Errorf("reflection request for %s failed: %w", c.Service, state.Err())
	}
}

// reflection is a session with a server's reflection service.
type reflection struct {
	stream grpc.ClientStream
	size   int
}

func (r *reflection) roundTrip(
	request *reflectpb.ServerReflectionRequest,
) (*reflectpb.ServerReflectionResponse, error) {
	if err := r.stream.SendMsg(request); err != nil && !errors.Is(err, io.EOF) {
		// For io.EOF, the response has the reason.
		return nil, err
	}
	response := &reflectpb.ServerReflectionResponse{}
	if err := r.stream.RecvMsg(response); errors.Is(err, io.EOF) {
		return nil, status.Error(codes.Unavailable, "the server closed the stream")
	} else if err != nil {
		return nil, err
	}
	return response, nil
}

// files collects the file of a service and all its imports. Most servers send them together.
// Missing imports are skipped: they only define unused options.
func (r *reflection) files(service string) (*descriptorpb.FileDescriptorSet, error) {
	response, err := r.roundTrip(&reflectpb.ServerReflectionRequest{
		MessageRequest: &reflectpb.ServerReflectionRequest_FileContainingSymbol{FileContainingSymbol: service},
	})
	if err == nil && response.GetErrorResponse() != nil {
		err = r.unknownService(service)
	}
	set, known := &descriptorpb.FileDescriptorSet{}, map[string]bool{} // received or requested files
	for err == nil {
		if err = r.add(set, response, known); err != nil {
			break
		}
		missing := missingImport(set, known)
		if missing == "" {
			return set, nil
		}
		known[missing] = true
		response, err = r.roundTrip(&reflectpb.ServerReflectionRequest{
			MessageRequest: &reflectpb.ServerReflectionRequest_FileByFilename{FileByFilename: missing},
		})
	}
	return nil, err
}

// add adds the new files in a response.
func (r *reflection) add(
	set *descriptorpb.FileDescriptorSet, response *reflectpb.ServerReflectionResponse, known map[string]bool,
) error {
	for _, text := range response.GetFileDescriptorResponse().GetFileDescriptorProto() {
		f := &descriptorpb.FileDescriptorProto{}
		if err := proto.Unmarshal(text, f); err != nil {
			return fmt.Errorf("the server sent an invalid descriptor: %s", protoErrorText(err))
		}
		r.size += len(text)
		if r.size > maxDescriptors {
			return fmt.Errorf("the server's descriptors exceed %d MiB: set protoset", maxDescriptors>>20)
		}
		if !slices.ContainsFunc(set.GetFile(), func(has *descriptorpb.FileDescriptorProto) bool {
			return has.GetName() == f.GetName()
		}) {
			set.File = append(set.File, f)
		}
		known[f.GetName()] = true
	}
	return nil
}

// missingImport returns an import that is not known yet, or "".
func missingImport(set *descriptorpb.FileDescriptorSet, known map[string]bool) string {
	for _, f := range set.GetFile() {
		for _, name := range f.GetDependency() {
			if !known[name] {
				return name
			}
		}
	}
	return ""
}

// unknownService suggests a similar service for one that the server does not have.
func (r *reflection) unknownService(service string) error {
	var known []string
	response, err := r.roundTrip(&reflectpb.ServerReflectionRequest{
		MessageRequest: &reflectpb.ServerReflectionRequest_ListServices{},
	})
	if err == nil {
		for _, s := range response.GetListServicesResponse().GetService() {
			if !strings.HasPrefix(s.GetName(), "grpc.reflection.") {
				known = append(known, s.GetName())
			}
		}
	}
	return notFoundError("service "+service, service, known)
}

// findMethod finds the method to call.
func findMethod(files *protoregistry.Files, call option.Call) (protoreflect.MethodDescriptor, error) {
	found, _ := files.FindDescriptorByName(protoreflect.FullName(call.Service))
	service, ok := found.(protoreflect.ServiceDescriptor)
	var known []string
	if !ok {
		files.RangeFiles(func(f protoreflect.FileDescriptor) bool {
			for i := range f.Services().Len() {
				known = append(known, string(f.Services().Get(i).FullName()))
			}
			return true
		})
		return nil, notFoundError("service "+call.Service, call.Service, known)
	}
	method := service.Methods().ByName(protoreflect.Name(call.Method))
	if method == nil {
		for i := range service.Methods().Len() {
			known = append(known, string(service.Methods().Get(i).Name()))
		}
		return nil, notFoundError("method "+call.Method+" in "+call.Service, call.Method, known)
	}
	return method, nil
}

func notFoundError(what, name string, known []string) error {
	slices.Sort(known)
	if near := check.Nearest(name, known); near != "" {
		return fmt.Errorf("unknown %s; did you mean %s?", what, near)
	}
	if len(known) == 0 {
		return fmt.Errorf("unknown %s", what)
	}
	return fmt.Errorf("unknown %s: expected one of %s", what, strings.Join(known, ", "))
}
