package api

import (
	"fmt"
	"reflect"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// guard enforces an API's checks around its handler, next. It refuses the request, removes the
// denied parts before the handler sees them, or removes hidden parts from the response.
type guard func(c access, req kmsg.Request, next func() kmsg.Response) kmsg.Response

// guarded runs a handler behind the guard of its API.
func (a *authorizer) guarded(s *Session, req kmsg.Request, handler func() (kmsg.Response, error)) (resp kmsg.Response, err error) {
	c := a.access(s, a.images.Current())
	if !c.policy.Enabled {
		return handler()
	}
	check, ok := checks[kmsg.Key(req.Key())]
	if !ok {
		return nil, fmt.Errorf("%s has no authorization check", kmsg.NameForKey(req.Key()))
	}
	resp = check.guard(c, req, func() (handled kmsg.Response) {
		if handled, err = handler(); err != nil {
			return req.ResponseKind() // spares every guard an error path
		}
		return handled
	})
	return resp, err
}

func unguarded(_ access, _ kmsg.Request, next func() kmsg.Response) kmsg.Response { return next() }

// around builds a guard from a function for one request type.
func around[Req kmsg.Request, Resp kmsg.Response](f func(access, Req, func() Resp) Resp) guard {
	return func(c access, req kmsg.Request, next func() kmsg.Response) kmsg.Response {
		return f(c, req.(Req), func() Resp { return next().(Resp) }) //nolint:errcheck // the key determines both types
	}
}

// whole returns a guard that refuses the entire request if require fails.
func whole[Req kmsg.Request](require func(access, Req) error) guard {
	return around(func(c access, req Req, next func() kmsg.Response) kmsg.Response {
		if err := require(c, req); err != nil {
			code, message := codeAndMessage(err)
			return refuse(req, code, message)
		}
		return next()
	})
}

// refuse returns the response to a request that failed as a whole.
func refuse(req kmsg.Request, code int16, message *string) kmsg.Response {
	switch req := req.(type) {
	case *kmsg.WriteTxnMarkersRequest:
		return refuseTxnMarkers(req, code)
	case *kmsg.CreateACLsRequest:
		return refuseCreateACLs(req, code, message)
	case *kmsg.DeleteACLsRequest:
		return refuseDeleteACLs(req, code, message)
	case *kmsg.AlterReplicaLogDirsRequest:
		return answerLogDirs(req, func(string, string, int32) int16 { return code })
	case *kmsg.ElectLeadersRequest:
		return refuseElectLeaders(req, code, message)
	case *kmsg.AlterClientQuotasRequest:
		return refuseAlterQuotas(req, code, message)
	case *kmsg.AlterUserSCRAMCredentialsRequest:
		return refuseAlterScram(req, code, message)
	}
	// All other responses have a top-level error, for which kmsg offers no interface.
	resp := req.ResponseKind()
	fields := reflect.ValueOf(resp).Elem()
	fields.FieldByName("ErrorCode").SetInt(int64(code))
	if field := fields.FieldByName("ErrorMessage"); field.IsValid() {
		field.Set(reflect.ValueOf(message))
	}
	return resp
}

// without removes the refused items from a request's list and calls next for the remaining items,
// if any. The caller adds the refused items to the response.
func without[T, Resp any](items *[]T, next func() *Resp, isRefused func(T) bool) (resp *Resp, refused []T) {
	kept := (*items)[:0]
	for _, item := range *items {
		if isRefused(item) {
			refused = append(refused, item)
		} else {
			kept = append(kept, item)
		}
	}
	*items = kept
	if len(kept) == 0 && len(refused) > 0 {
		return new(Resp), refused
	}
	return next(), refused
}
