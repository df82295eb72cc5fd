package archive

import (
	"net"
	"net/url"
	"path"
	"regexp"
	"strings"

	"github.com/minio/minio-go/v7/pkg/encrypt"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// Location says where an archive is. It holds no credentials.
type Location struct {
	URL      string // s3://BUCKET, s3://BUCKET/PREFIX or file:///FOLDER
	Endpoint string // S3 only: http(s)://HOST[:PORT]; "" means Amazon S3
	Region   string // S3 only; "" means AWS_REGION, or else what the server says

	// Addressing is for S3 only: "path" puts the bucket into the path of a request, and "virtual" before the host name.
	// "" means "virtual" at Amazon, Google and Alibaba, and "path" elsewhere.
	Addressing string

	// SSE is for S3 only: the server-side encryption that each write asks for, "AES256" or "aws:kms". "" leaves that to
	// the bucket. SSEKMSKeyID is the key for "aws:kms"; "" lets the server choose. Reading needs neither.
	SSE, SSEKMSKeyID string
}

// The values of [Location.SSE], as in the header x-amz-server-side-encryption.
const (
	s3Encryption  = "AES256"
	kmsEncryption = "aws:kms"
)

// The values of [Location.Addressing].
const (
	pathAddressing    = "path"
	virtualAddressing = "virtual"
)

// Validate returns an error with code Invalid about a field, named as in the API. It reaches nothing.
func (l Location) Validate() error {
	_, err := l.parse()
	return err
}

// place is a parsed Location: a folder, or all the rest.
type place struct {
	folder string

	bucket, prefix string // prefix is "" or ends in a slash
	host, region   string
	secure         bool
	addressing     string             // "", pathAddressing or virtualAddressing
	encryption     encrypt.ServerSide // of writes; nil: none is asked for
}

// maxAddress leaves half of the 1024 bytes of an S3 key for our own names.
const maxAddress = 512

var regionPattern = regexp.MustCompile(`^[A-Za-z0-9_-]{0,64}$`)

// keyPattern admits the ids, aliases and ARNs of Amazon and the names of other servers, and nothing that a header cannot
// hold.
var keyPattern = regexp.MustCompile(`^[!-~]{0,512}$`)

func (l Location) parse() (place, error) {
	const expected = "expected s3://BUCKET/PREFIX or file:///FOLDER"
	const onlyS3 = "a folder has none: leave it out, or use an s3:// address"
	if l.URL == "" {
		return place{}, check.Missingf("url", "missing: "+expected)
	}
	u, err := parseAddress("url", l.URL, expected)
	switch {
	case err != nil:
		return place{}, err
	case u.Scheme == "s3":
		return l.parseS3(u)
	case u.Scheme != "file":
		return place{}, check.Entryf("url", l.URL, expected)
	case u.Host != "" || !path.IsAbs(u.Path):
		return place{}, check.Entryf(
			"url", l.URL, "expected three slashes and an absolute path, as in file:///mnt/orrery",
		)
	case l.Endpoint != "":
		return place{}, check.Fieldf("endpoint", onlyS3)
	case l.Region != "":
		return place{}, check.Fieldf("region", onlyS3)
	case l.Addressing != "":
		return place{}, check.Fieldf("addressing", onlyS3)
	case l.SSE != "":
		return place{}, check.Fieldf("sse", onlyS3)
	case l.SSEKMSKeyID != "":
		return place{}, check.Fieldf("sse_kms_key_id", onlyS3)
	}
	return place{folder: path.Clean(u.Path)}, nil
}

func (l Location) parseS3(u *url.URL) (place, error) {
	p := place{bucket: u.Host, host: "s3.amazonaws.com", region: l.Region, secure: true, addressing: l.Addressing}
	if s3utils.CheckValidBucketName(p.bucket) != nil || u.Port() != "" {
		return p, check.Entryf("url", l.URL, "invalid bucket name: expected 3 to 63 letters, digits, dots and hyphens; the server's address is the endpoint")
	}
	if prefix := strings.Trim(u.Path, "/"); prefix != "" {
		if checkName(prefix) != nil {
			return p, check.Entryf("url", l.URL, "invalid prefix: no part of it may be empty or begin with a dot")
		}
		p.prefix = prefix + "/"
	}
	if !regionPattern.MatchString(l.Region) {
		return p, check.Entryf("region", l.Region, "expected a name such as eu-central-1")
	}
	var err error
	p.encryption, err = l.parseEncryption()
	if err != nil {
		return p, err
	}
	if l.Endpoint == "" {
		return p, p.checkAddressing(p.host)
	}
	const expected = "expected https://HOST or http://HOST:PORT, without a path"
	e, err := parseAddress("endpoint", l.Endpoint, expected)
	switch {
	case err != nil:
		return p, err
	case e.Scheme != "http" && e.Scheme != "https", e.Hostname() == "", strings.Trim(e.Path, "/") != "":
		return p, check.Entryf("endpoint", l.Endpoint, expected)
	}
	p.host = e.Host
	p.secure = e.Scheme == "https"
	return p, p.checkAddressing(e.Hostname())
}

func (l Location) parseEncryption() (encrypt.ServerSide, error) {
	switch {
	case l.SSE != "" && l.SSE != s3Encryption && l.SSE != kmsEncryption:
		return nil, check.Entryf("sse", l.SSE, "expected %s or %s", s3Encryption, kmsEncryption)
	case !keyPattern.MatchString(l.SSEKMSKeyID):
		return nil, check.Entryf("sse_kms_key_id", l.SSEKMSKeyID, "expected the id, alias or ARN of a key")
	case l.SSE == kmsEncryption:
		return encrypt.NewSSEKMS(l.SSEKMSKeyID, nil)
	case l.SSEKMSKeyID != "":
		return nil, check.Fieldf("sse_kms_key_id", "a key is only for KMS: set sse to %s", kmsEncryption)
	case l.SSE == s3Encryption:
		return encrypt.NewSSE(), nil
	}
	return nil, nil
}

func (p place) checkAddressing(hostname string) error {
	const virtual = "puts the bucket before the host name, "
	switch {
	case p.addressing == "", p.addressing == pathAddressing:
		return nil
	case p.addressing != virtualAddressing:
		return check.Entryf("addressing", p.addressing, "expected path or virtual")
	case net.ParseIP(hostname) != nil:
		return check.Entryf("addressing", p.addressing,
			virtual+"but the endpoint is an IP address: give its host name, or use path")
	case s3utils.CheckValidBucketNameStrict(p.bucket) != nil:
		return check.Entryf("addressing", p.addressing,
			virtual+"which allows only lower-case letters, digits, dots and hyphens: use path for %s", p.bucket)
	}
	return nil
}

// parseAddress never repeats an address that may hold a password.
func parseAddress(field, text, expected string) (*url.URL, error) {
	u, err := url.Parse(text)
	switch {
	case len(text) > maxAddress:
		return nil, check.Fieldf(field, "%d bytes long: expected at most %d", len(text), maxAddress)
	case strings.Contains(text, "@") && (err != nil || u.User != nil || u.Opaque != ""):
		return nil, check.Fieldf(
			field, "must not hold credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY on each server",
		)
	case strings.ContainsAny(text, "?#"):
		return nil, check.Fieldf(field, "must not have a query or a fragment: %s", expected)
	case err != nil:
		return nil, check.Entryf(field, text, "%s", expected)
	}
	return u, nil
}
