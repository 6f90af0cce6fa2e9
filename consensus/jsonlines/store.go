package jsonlines

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/stored"
)

type storeRequest struct {
	header
	Options   Values  `json:"options,omitzero"`
	Key       string  `json:"key,omitzero"`
	Prefix    string  `json:"prefix,omitzero"`
	Value     []byte  `json:"value,omitzero"`
	Version   *string `json:"version,omitzero"`
	TimeoutMs int64   `json:"timeout_ms"`
}

type storeAnswer struct {
	N         uint64   `json:"n"`
	Value     []byte   `json:"value"`
	Version   *string  `json:"version"`
	Keys      []string `json:"keys"`
	Error     *string  `json:"error"`
	Permanent *bool    `json:"permanent"`
}

// results lists the fields of each request's successful answer.
var results = map[string][]string{"get": {"value", "version"}, "put": {"version"}, "list": {"keys"}}

// Driver returns the driver of a program of KindStore. Each of its connections is a process.
func (p *Program) Driver() stored.Driver[Values] {
	return stored.Driver[Values]{
		Name: p.hello.Name, Version: p.hello.Version, MaxValueBytes: int(*p.hello.MaxValueBytes), Options: p.settings, Connect: p.connect,
	}
}

func (p *Program) connect(ctx context.Context, options Values) (stored.Store, error) {
	c, err := p.unconnected(ctx)
	if err != nil {
		return nil, err
	}
	s := &store{child: c, patience: cmp.Or(p.cfg.Patience, storePatience)}
	if _, err := s.call(ctx, "connect", storeRequest{Options: options}); err != nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.spare = c // for the next attempt
		return nil, err
	}
	return s, nil
}

// unconnected takes the spare child, or starts another.
func (p *Program) unconnected(ctx context.Context) (*child, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if c := p.spare; c != nil {
		p.spare = nil
		return c, nil
	}
	c, _, err := greet(ctx, p.cfg)
	if err == nil {
		p.children = append(p.children, c)
	}
	return c, err
}

// store implements stored.Store.
type store struct {
	child    *child
	patience time.Duration
}

func (s *store) Get(ctx context.Context, key string) ([]byte, string, error) {
	a, err := s.call(ctx, "get", storeRequest{Key: key})
	if err != nil {
		return nil, "", err
	}
	return a.Value, *a.Version, nil
}

func (s *store) Put(ctx context.Context, key string, value []byte, version string) (string, error) {
	a, err := s.call(ctx, "put", storeRequest{Key: key, Value: value, Version: &version})
	if err != nil {
		return "", err
	}
	return *a.Version, nil
}

func (s *store) Delete(ctx context.Context, key string) error {
	_, err := s.call(ctx, "delete", storeRequest{Key: key})
	return err
}

func (s *store) List(ctx context.Context, prefix string) ([]string, error) {
	a, err := s.call(ctx, "list", storeRequest{Prefix: prefix})
	return a.Keys, err
}

func (s *store) call(ctx context.Context, name string, r storeRequest) (storeAnswer, error) {
	timeout := s.patience / 2
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline))
	}
	r.Request, r.TimeoutMs = name, max(timeout.Milliseconds(), 1)
	var a storeAnswer
	line, err := s.child.call(ctx, &r, s.patience)
	if err != nil {
		return a, err
	}
	if err := a.read(name, line); err != nil {
		err = s.child.mistake(name, line, err)
		s.child.fail(err)
		return a, err
	}
	switch {
	case a.Error == nil:
		return a, nil
	case *a.Error == "missing":
		return a, stored.ErrMissing
	case *a.Error == "conflict":
		return a, stored.ErrConflict
	case a.Permanent != nil && *a.Permanent:
		return a, fmt.Errorf("%w: %s", consensus.ErrInvalidArgument, *a.Error)
	}
	return a, errors.New(*a.Error)
}

func (a *storeAnswer) read(request string, line []byte) error {
	if err := decode(line, a); err != nil {
		return err
	}
	required, optional := results[request], []string(nil)
	if a.Error != nil {
		required = nil
		if request == "connect" {
			optional = []string{"permanent"}
		}
	}
	fields := []field{{"value", a.Value != nil}, {"version", a.Version != nil}, {"keys", a.Keys != nil}, {"permanent", a.Permanent != nil}}
	if err := checkFields(fields, required, optional); err != nil {
		return fmt.Errorf("it %w", err)
	}
	switch {
	case a.Version != nil && *a.Version == "":
		return errors.New(`the version "" stands for a missing key`)
	case a.Error == nil:
		return nil
	case *a.Error == "missing" && request != "get":
		return errors.New(`only get has the error "missing"`)
	case *a.Error == "conflict" && request != "put":
		return errors.New(`only put has the error "conflict"`)
	}
	return nil
}
