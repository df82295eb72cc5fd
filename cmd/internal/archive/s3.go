package archive

import (
	"cmp"
	"context"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// s3 is a Bucket on an S3-compatible server. It uses only what they all have: single PUTs with checksums
// that are computed beforehand, GETs and listings.
type s3 struct {
	place
	client *minio.Core
	chain  *credentialChain

	// conditional is set once the bucket has demanded If-None-Match. Not all servers accept that header.
	conditional atomic.Bool
}

// s3Tries gets over a dropped connection or a 503. Callers retry for longer.
const s3Tries = 3

var bucketLookups = map[string]minio.BucketLookupType{
	"":                minio.BucketLookupAuto,
	pathAddressing:    minio.BucketLookupPath,
	virtualAddressing: minio.BucketLookupDNS,
}

func newS3(p place, n network.Network) (Bucket, error) {
	transport := &http.Transport{
		Proxy: http.ProxyFromEnvironment,
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			return n.Dial(ctx, address)
		},
		TLSHandshakeTimeout: 10 * time.Second,
		IdleConnTimeout:     30 * time.Second, // nothing else closes them
		MaxIdleConnsPerHost: parallelReads,
		DisableCompression:  true, // objects are read as they were written
	}
	chain := newCredentialChain(transport)
	client, err := minio.NewCore(p.host, &minio.Options{
		Creds:        credentials.New(chain),
		Secure:       p.secure,
		Transport:    transport,
		Region:       cmp.Or(p.region, os.Getenv("AWS_REGION")),
		MaxRetries:   s3Tries,
		BucketLookup: bucketLookups[p.addressing],
	})
	if err != nil {
		return nil, check.Entryf("endpoint", p.host, "%v", err)
	}
	return &s3{place: p, client: client, chain: chain}, nil
}

func (s *s3) credentials() *credentialChain { return s.chain }

func (s *s3) address(name string) string { return "s3://" + s.bucket + "/" + s.prefix + name }

func (s *s3) Put(ctx context.Context, name string, body io.ReadSeeker) error {
	if err := checkName(name); err != nil {
		return err
	}
	conditional := s.conditional.Load()
	err := s.put(ctx, name, body, conditional)
	switch answer := minio.ToErrorResponse(err); {
	case !conditional && answer.Code == minio.AccessDenied:
		// A policy that demands the condition does not say so.
		if s.put(ctx, name, body, true) == nil {
			s.conditional.Store(true)
			return nil
		}
	case conditional && answer.StatusCode == http.StatusPreconditionFailed:
		// The policy may have changed, or cover only some names.
		err = s.put(ctx, name, body, false)
	}
	if err != nil {
		return unlessStored(ctx, s, name, body, s.objectFailure("write", name, err))
	}
	return nil
}

// put returns the library's error.
func (s *s3) put(ctx context.Context, name string, body io.ReadSeeker, onlyIfAbsent bool) error {
	// Buckets with object lock demand the first, and the signature covers the second.
	short, long := md5.New(), sha256.New()
	size, err := copyFromStart(io.MultiWriter(short, long), body)
	if err != nil {
		return err
	}
	if _, err := body.Seek(0, io.SeekStart); err != nil {
		return err
	}
	options := minio.PutObjectOptions{
		ServerSideEncryption: s.encryption,
		DisableContentSha256: true, // only turns off the signing of chunks
	}
	if onlyIfAbsent {
		options.SetMatchETagExcept("*")
	}
	// After an early refusal, the transport may still be sending.
	revocable := &revocableReader{r: body}
	defer revocable.revoke()
	_, err = s.client.PutObject(ctx, s.bucket, s.prefix+name, revocable, size,
		base64.StdEncoding.EncodeToString(short.Sum(nil)), hex.EncodeToString(long.Sum(nil)), options)
	return err
}

func (s *s3) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	return s.get(ctx, name, minio.GetObjectOptions{})
}

func (s *s3) GetRange(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	var part minio.GetObjectOptions
	if err := part.SetRange(offset, offset+length-1); err != nil {
		return nil, check.Invalidf("read %s: %v", s.address(name), err)
	}
	return s.get(ctx, name, part)
}

func (s *s3) get(ctx context.Context, name string, part minio.GetObjectOptions) (io.ReadCloser, error) {
	if err := checkName(name); err != nil {
		return nil, err
	}
	body, _, _, err := s.client.GetObject(ctx, s.bucket, s.prefix+name, part)
	switch {
	case minio.ToErrorResponse(err).StatusCode == http.StatusRequestedRangeNotSatisfiable:
		return http.NoBody, nil
	case minio.ToErrorResponse(err).Code == minio.NoSuchKey:
		return nil, missing(s.address(name))
	case err != nil:
		return nil, s.objectFailure("read", name, err)
	}
	return s3Body{body, s, name}, nil
}

// s3Body marks errors of the connection, so that readers do not take them for damage.
type s3Body struct {
	io.ReadCloser
	s3   *s3
	name string
}

func (b s3Body) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err != nil && err != io.EOF {
		err = b.s3.failure("read", b.name, err)
	}
	return n, err
}

func (s *s3) List(ctx context.Context, folder string) (found []Object, _ error) {
	if err := checkFolder(folder); err != nil {
		return nil, err
	}
	for o := range s.client.ListObjectsIter(ctx, s.bucket, minio.ListObjectsOptions{Prefix: s.prefix + folder}) {
		switch name := strings.TrimPrefix(o.Key, s.prefix+folder); {
		case o.Err != nil:
			return nil, s.failure("list", folder, o.Err)
		case len(found) == MaxListed:
			return nil, s.failure("list", folder, errTooMany)
		case name != "" && name[0] != '.':
			found = append(found, Object{name, o.Size})
		}
	}
	if err := ctx.Err(); err != nil { // the library ends the listing silently
		return nil, s.failure("list", folder, err)
	}
	return sorted(found), nil
}

// s3Advice says what to do about the codes that a wrong set-up causes.
var s3Advice = map[string]string{
	"NoSuchBucket":                 "the bucket does not exist: create it, or check its name and the endpoint",
	"InvalidAccessKeyId":           "the server does not know the access key: check AWS_ACCESS_KEY_ID or the profile, and the endpoint",
	"SignatureDoesNotMatch":        "the signature does not match: check AWS_SECRET_ACCESS_KEY and the region",
	"AuthorizationHeaderMalformed": "the signature is refused: check the region",
	"RequestTimeTooSkewed":         "this machine's clock differs too much from the server's",
	"SecondLevelDomainForbidden":   "the server wants the bucket in the host name: set the addressing to virtual",
	"QuotaExceeded":                "the bucket is full",
	"InvalidObjectState":           "the object is in cold storage: restore it first",
}

// refusingStatuses are those with which servers deny one object, unless the code is one of generalCodes.
var (
	refusingStatuses = []int{
		http.StatusBadRequest, // as for an object whose key of encryption is disabled
		http.StatusForbidden, http.StatusMethodNotAllowed, http.StatusConflict, http.StatusPreconditionFailed,
	}
	generalCodes = []string{
		"InvalidAccessKeyId", "SignatureDoesNotMatch", "AuthorizationHeaderMalformed", "RequestTimeTooSkewed",
		"ExpiredToken", "InvalidToken", "QuotaExceeded", "RequestTimeout",
	}
)

// objectFailure is failure for a request about one object.
func (s *s3) objectFailure(verb, name string, err error) error {
	answer := minio.ToErrorResponse(err)
	if slices.Contains(refusingStatuses, answer.StatusCode) && !slices.Contains(generalCodes, answer.Code) {
		return Refused(s.failure(verb, name, err))
	}
	return s.failure(verb, name, err)
}

func (s *s3) failure(verb, name string, err error) error {
	if call, ok := errors.AsType[*url.Error](err); ok {
		err = fmt.Errorf("%s: %w", s.host, call.Err)
	}
	switch answer := minio.ToErrorResponse(err); {
	case answer.Code == minio.AccessDenied:
		return check.Errorf(check.Unavailable, "%s %s: access denied: %s (%s)",
			verb, s.address(name), cmp.Or(reasonIn(answer), accessAdvice(verb)), answer.Code)
	case s3Advice[answer.Code] != "":
		advice := s3Advice[answer.Code]
		if reason := reasonIn(answer); reason != "" {
			advice += "; " + reason
		}
		return check.Errorf(check.Unavailable, "%s %s: %s (%s)", verb, s.address(name), advice, answer.Code)
	case answer.StatusCode != 0: // perhaps a web page
		return check.Errorf(check.Unavailable, "%s %s: %s answers %d %s: %.400q", verb, s.address(name), s.host,
			answer.StatusCode, http.StatusText(answer.StatusCode), cmp.Or(answer.Message, answer.Code))
	}
	return failure(verb, s.address(name), err)
}

// bareDenialPhrase is what servers say that give no reason, and the library for an answer without a body.
const bareDenialPhrase = "Access Denied"

// reasonIn quotes the reason that a server gives for a refusal, or returns "". Amazon's names the missing right after
// the caller's ARN.
func reasonIn(answer minio.ErrorResponse) string {
	if slices.Contains([]string{"", answer.Code, bareDenialPhrase, bareDenialPhrase + "."}, answer.Message) {
		return ""
	}
	return fmt.Sprintf("the server says %.400q", answer.Message)
}

// accessAdvice names what a denial without a reason may mean.
func accessAdvice(verb string) string {
	const rights = "the credentials need s3:PutObject, s3:GetObject and s3:ListBucket"
	const withKMS = rights + ", and with a KMS key kms:GenerateDataKey and kms:Decrypt"
	switch verb {
	case "write":
		return withKMS + "; if the bucket's policy demands encryption, check --sse and --sse-kms-key-id"
	case "read":
		return withKMS
	}
	return rights
}
