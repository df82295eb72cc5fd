package archive

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

// credentialChain asks the AWS variables, the AWS files and the machine's role. The library's own chain
// continues without credentials, and so hides why access is denied.
type credentialChain struct {
	sources []credentials.Provider
	current credentials.Provider // nil until one has answered
	until   time.Time            // when to ask again, so that a rotated file needs no restart
}

const (
	// roleTimeout is short, as most machines have no metadata service, and `archive set` waits for it.
	roleTimeout = 2 * time.Second
	// credentialsFor is how long credentials are used at most before their source is asked again.
	credentialsFor = 5 * time.Minute
)

func newCredentialChain(transport http.RoundTripper) *credentialChain {
	c := &credentialChain{sources: []credentials.Provider{&credentials.EnvAWS{}, &credentials.FileAWSCredentials{}}}
	role := &credentials.IAM{Client: &http.Client{Transport: transport, Timeout: roleTimeout}}
	if os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE")+os.Getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI")+
		os.Getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI") == "" {
		if strings.EqualFold(os.Getenv("AWS_EC2_METADATA_DISABLED"), "true") {
			return c
		}
		role.Endpoint = os.Getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT")
	}
	c.sources = append(c.sources, role)
	return c
}

func (c *credentialChain) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	var causes string
	for _, source := range c.sources {
		value, err := source.RetrieveWithCredContext(cc)
		if err == nil && value.AccessKeyID != "" && value.SecretAccessKey != "" {
			c.current, c.until = source, time.Now().Add(credentialsFor)
			return value, nil
		}
		switch _, file := source.(*credentials.FileAWSCredentials); {
		case err == nil, file && errors.Is(err, fs.ErrNotExist):
		case file: // the parser's message may quote a line with a key
			causes += "; the AWS files have no usable profile"
		default:
			causes += fmt.Sprintf("; asking for a role: %v", err)
		}
	}
	return credentials.Value{}, fmt.Errorf("no credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY or AWS_SHARED_CREDENTIALS_FILE for the agent, or give its machine a role%s", causes)
}

func (c *credentialChain) Retrieve() (credentials.Value, error) {
	return c.RetrieveWithCredContext(nil)
}

func (c *credentialChain) IsExpired() bool {
	return c.current == nil || c.current.IsExpired() || time.Now().After(c.until)
}
