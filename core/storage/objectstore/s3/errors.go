package s3

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/minio/minio-go/v7"

	"github.com/quorate/quorate/core/storage/objectstore"
)

// An action is a kind of request, with the permissions that it needs.
type action struct{ verb, permissions string }

var (
	reading  = action{"read", "s3:GetObject"}
	writing  = action{"write", "s3:PutObject"}
	listing  = action{"list", "s3:ListBucket"}
	deleting = action{"delete", "s3:DeleteObject"}
	aborting = action{"abort uploads in", "s3:ListBucketMultipartUploads and s3:AbortMultipartUpload"}
)

func codeOf(err error) string {
	response, _ := errors.AsType[minio.ErrorResponse](err)
	if isForeign(response) {
		return ""
	}
	return response.Code
}

// isForeign reports whether a 404 came without the error document of S3. The library then makes up a code.
func isForeign(r minio.ErrorResponse) bool {
	return r.StatusCode == http.StatusNotFound && r.XMLName.Local == ""
}

// explain adds the object and the remedy to an error, which may be nil.
func (s *Store) explain(a action, name string, err error) error {
	if err == nil {
		return nil
	}
	if response, ok := errors.AsType[minio.ErrorResponse](err); ok {
		err = s.refusal(a, response)
	} else if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		err = fmt.Errorf("%w; name the authority in tiering/ca", err)
	}
	return fmt.Errorf("%s s3://%s/%s%s: %w", a.verb, s.bucket, s.prefix, name, err)
}

func (s *Store) refusal(a action, r minio.ErrorResponse) error {
	if isForeign(r) {
		return fmt.Errorf("%s answers 404, but not as an S3 service does; check tiering/endpoint and any proxy", s.client.EndpointURL().Host)
	}
	switch r.Code {
	case "NoSuchKey":
		return objectstore.ErrNotFound
	case "InvalidRange":
		return io.ErrUnexpectedEOF
	case "InvalidObjectState":
		return fmt.Errorf("%s: %w", r.Code, objectstore.ErrArchived)
	case "NoSuchBucket":
		return fmt.Errorf("%s has no bucket %s; create it, or correct tiering/url", s.client.EndpointURL().Host, s.bucket)
	case "InvalidAccessKeyId":
		return fmt.Errorf("%s does not know the access key from %s; correct the key or tiering/endpoint", s.client.EndpointURL().Host, s.keySource)
	case "SignatureDoesNotMatch":
		return fmt.Errorf("the secret key from %s is wrong", s.keySource)
	case "ExpiredToken", "InvalidToken":
		return fmt.Errorf("the session token from %s is not valid; renew it", s.keySource)
	case "AccessDenied":
		said := strings.TrimSuffix(r.Message, ".")
		if strings.Contains(said, "kms:") || strings.Contains(said, "KMS") {
			return fmt.Errorf("access denied (%s); grant kms:GenerateDataKey and kms:Decrypt to the key from %s", said, s.keySource)
		}
		return fmt.Errorf("access denied (%s); check the bucket's name, and grant %s to the key from %s", said, a.permissions, s.keySource)
	case "AuthorizationHeaderMalformed", "InvalidRegion", "PermanentRedirect":
		return fmt.Errorf("%s; correct tiering/region", strings.TrimSuffix(r.Message, "."))
	case "PathStyleDomainForbidden", "SecondLevelDomainForbidden":
		return fmt.Errorf("%s; set tiering/virtual_hosted", strings.TrimSuffix(r.Message, "."))
	case "RequestTimeTooSkewed":
		return errors.New("this machine's clock differs too much from that of the service; synchronize it")
	}
	return fmt.Errorf("%s: %w", r.Code, r)
}
