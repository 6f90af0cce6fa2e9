package api

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/quota"
	"github.com/quorate/quorate/protocol"
)

// pipeline holds what handle needs for the steps that surround a handler.
type pipeline struct {
	self   localBroker
	images Images
	auth   *authorizer
	quotas *throttler
}

// handle builds an entry from a handler that does all its work in the Answer, behind its
// authorization check and the request quota.
func handle[Req kmsg.Request, Resp kmsg.Response](p *pipeline, f func(context.Context, *Session, Req) (Resp, error)) beginFunc {
	return func(_ context.Context, s *Session, r *Request) Answer {
		dropRepeated(r.Body)
		r.AnswerBytes = p.answerBytes(r.Body)
		return func(ctx context.Context) (protocol.Response, error) {
			req, ok := r.Body.(Req)
			if !ok {
				return nil, fmt.Errorf("request with API key %d was decoded as %T", r.Key, r.Body)
			}
			begun, img := time.Now(), p.images.Current()
			var waited time.Duration
			ctx = context.WithValue(ctx, waitedKey{}, &waited)
			resp, err := withoutAmbiguous(req, func() (kmsg.Response, error) {
				return p.byTopicID(req, func() (kmsg.Response, error) {
					return p.auth.guarded(s, req, func() (kmsg.Response, error) {
						return p.unlessLost(ctx, s, r, func() (kmsg.Response, error) { return f(ctx, s, req) })
					})
				})
			})
			if err != nil {
				return nil, err
			}
			resp.SetVersion(r.Version)
			throttle(resp, p.quotas.meter(s, quota.Request).chargeTime(workOf(kmsg.Key(r.Key), time.Since(begun)-waited)))
			p.quotas.makeLiftable(s, r, img, resp)
			return resp, nil
		}
	}
}

// handleAtOnce is like handle, but for broker requests that wait for replication. Later requests on
// the connection are processed in the meantime.
func handleAtOnce[Req kmsg.Request, Resp kmsg.Response](p *pipeline, f func(context.Context, *Session, Req) (Resp, error)) beginFunc {
	begin := handle(p, f)
	return func(ctx context.Context, s *Session, r *Request) Answer {
		type result struct {
			resp protocol.Response
			err  error
		}
		done, answer := make(chan result, 1), begin(ctx, s, r)
		go func() {
			resp, err := answer(ctx)
			done <- result{resp, err}
		}()
		return func(context.Context) (protocol.Response, error) {
			res := <-done
			return res.resp, res.err
		}
	}
}
