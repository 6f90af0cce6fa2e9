package s3

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strings"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/quorate/quorate/core/parse"
)

// maxCredentialsBytes bounds a file with keys or a token.
const maxCredentialsBytes = 4 << 20

// chooseCredentials returns the first source that is configured, and its name. There is no chain: a source that fails
// is an error, and never leads to another identity or to the metadata service.
func chooseCredentials(endpoint *url.URL, cfg Config) (*credentials.Credentials, string, error) {
	id, secret, tokenFile := cfg.Getenv("AWS_ACCESS_KEY_ID"), cfg.Getenv("AWS_SECRET_ACCESS_KEY"), cfg.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE")
	switch {
	case cfg.CredentialsFile != "":
		file := keyFile(cfg.CredentialsFile)
		_, err := file.Retrieve()
		return credentials.New(file), cfg.CredentialsFile, err
	case id != "" && secret != "":
		return credentials.NewStaticV4(id, secret, cfg.Getenv("AWS_SESSION_TOKEN")), "the environment", nil
	case id != "" || secret != "":
		return nil, "", errors.New("set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or neither")
	case tokenFile != "":
		identity := &credentials.STSWebIdentity{STSEndpoint: tokenService(endpoint, cfg), RoleARN: cfg.Getenv("AWS_ROLE_ARN")}
		identity.GetWebIDTokenExpiry = func() (*credentials.WebIdentityToken, error) {
			token, err := parse.ReadTextFile(tokenFile, maxCredentialsBytes)
			return &credentials.WebIdentityToken{Token: strings.TrimSpace(string(token))}, err
		}
		return credentials.New(&renewed{source: identity, service: "the token service (STS) at " + identity.STSEndpoint}), "the web identity", nil
	case cfg.InstanceCredentials:
		return credentials.New(&renewed{source: &credentials.IAM{}, service: "the instance's metadata service"}), "the instance's role", nil
	}
	return nil, "", errors.New("no credentials: set tiering/credentials_file, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, AWS_WEB_IDENTITY_TOKEN_FILE, or tiering/instance_credentials")
}

// tokenService returns where a web identity is exchanged for keys. A token for another service never goes to Amazon.
func tokenService(endpoint *url.URL, cfg Config) string {
	region := cmp.Or(cfg.Region, s3utils.GetRegionFromURL(*endpoint))
	switch explicit := cfg.Getenv("AWS_ENDPOINT_URL_STS"); {
	case explicit != "":
		return explicit
	case !s3utils.IsAmazonEndpoint(*endpoint):
		return endpoint.String()
	case region == "":
		return credentials.DefaultSTSRoleEndpoint
	case strings.HasPrefix(region, "cn-"):
		return "https://sts." + region + ".amazonaws.com.cn"
	}
	return "https://sts." + region + ".amazonaws.com"
}

// trailingComment needs a space before it, because a secret may contain # or ;.
var trailingComment = regexp.MustCompile(`([^=\s\p{Zs}])[\s\p{Zs}]+[#;].*`)

// keyFile provides the default profile of a credentials file. It is read for each request, so that keys can be rotated.
// The library's own reader would also run programs that the file names.
type keyFile string

func (keyFile) IsExpired() bool { return true }

func (f keyFile) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	return f.Retrieve()
}

func (f keyFile) Retrieve() (credentials.Value, error) {
	content, err := parse.ReadTextFile(string(f), maxCredentialsBytes)
	if err != nil {
		return credentials.Value{}, fmt.Errorf("read credentials: %w", err)
	}
	values, inDefault := map[string]string{}, true
	for line := range strings.Lines(string(content)) {
		if line = strings.TrimSpace(trailingComment.ReplaceAllString(line, "$1")); strings.HasPrefix(line, "[") {
			inDefault = line == "[default]"
		} else if key, value, ok := strings.Cut(line, "="); ok && inDefault {
			values[strings.ToLower(strings.TrimSpace(key))] = strings.Trim(strings.TrimSpace(value), `"'`)
		}
	}
	v := credentials.Value{
		AccessKeyID: values["aws_access_key_id"], SecretAccessKey: values["aws_secret_access_key"],
		SessionToken: values["aws_session_token"], SignerType: credentials.SignatureV4,
	}
	if v.AccessKeyID == "" || v.SecretAccessKey == "" {
		return credentials.Value{}, fmt.Errorf("%s needs the lines aws_access_key_id=KEY and aws_secret_access_key=SECRET, at the top or under [default]", f)
	}
	return v, nil
}
