package source

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// requestTimeout bounds each request. It leaves time for a pause that the source's quotas impose.
const requestTimeout = 30 * time.Second

// Client reads one source. It is safe for concurrent use.
type Client struct{ conn Conn }

// Open returns a client for one of this broker's sources, which the caller must close.
func Open(sources map[string]Config, name string, broker int32) (*Client, error) {
	cfg, ok := sources[name]
	if !ok {
		return nil, fmt.Errorf("broker %d has no source %q: add mirror/sources/%[2]s to its config file, and restart it", broker, name)
	}
	conn, err := cfg.Connect()
	if err != nil {
		return nil, fmt.Errorf("connect to source %s: %w", name, err)
	}
	return &Client{conn}, nil
}

// Close closes the connections.
func (c *Client) Close() { c.conn.Close() }

func ask[Response kmsg.Response](ctx context.Context, c *Client, broker int32, req kmsg.Request) (Response, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	resp, err := c.conn.Request(ctx, broker, req)
	if err != nil {
		err = fmt.Errorf("%s at the source: %w", kmsg.NameForKey(req.Key()), err)
	}
	typed, _ := resp.(Response)
	return typed, err
}

// lacksAPI reports whether the source is known to be too old for a request.
func (c *Client) lacksAPI(ctx context.Context, key kmsg.Key) bool {
	resp, err := c.versions(ctx)
	return err == nil && !offers(resp, key, 0)
}

func (c *Client) versions(ctx context.Context) (*kmsg.ApiVersionsResponse, error) {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "quorate-mirror", "1"
	resp, err := ask[*kmsg.ApiVersionsResponse](ctx, c, AnyBroker, req)
	if err != nil {
		return nil, err
	}
	return resp, ErrorFor(resp.ErrorCode, "Describe", "the list of versions")
}

// DeniedError names a permission that the login lacks at the source.
type DeniedError struct{ Permission string }

func (e *DeniedError) Error() string { return "the login at the source lacks " + e.Permission }

// ErrorFor returns the error for a code in the answer about a resource, such as "topic orders". operation is the
// permission that the request needs.
func ErrorFor(code int16, operation, resource string) error {
	switch err := kerr.ErrorForCode(code); {
	case err == nil:
		return nil
	case errors.Is(err, kerr.TopicAuthorizationFailed), errors.Is(err, kerr.GroupAuthorizationFailed), errors.Is(err, kerr.ClusterAuthorizationFailed):
		return &DeniedError{operation + " on " + resource}
	default:
		return fmt.Errorf("%s at the source: %w", resource, err)
	}
}

var errNoAnswer = errors.New("the source has left it out of its answer")
