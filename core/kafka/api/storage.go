package api

import (
	"context"
	"encoding/json"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// storageCall answers one call of package adminrpc. The client may describe the cluster; the call checks any further
// permission itself.
type storageCall struct {
	name   string
	answer func(ctx context.Context, c access, args []byte) ([]byte, error)
}

func (a *storageAPI) calls() []storageCall {
	return []storageCall{
		onStorage(adminrpc.Call[struct{}, enforcedReport](adminrpc.Describe), a.describeEnforced),
		onStorage(diagnosis.Describe, a.describeVitals),
		onStorage(adminrpc.ListAside, a.listAside),
		onStorage(adminrpc.ReadAside, a.readAside),
		onStorage(adminrpc.RemoveAside, a.removeAside),
		onStorage(adminrpc.CountLeftovers, a.countLeftovers),
		onStorage(adminrpc.ListMovedOff, a.listMovedOff),
		onStorage(adminrpc.StartScrub, a.startScrub),
		onStorage(adminrpc.DescribeScrub, a.describeScrub),
		onStorage(adminrpc.ListDamage, a.listDamage),
		onStorage(adminrpc.SkipDamage, a.skipDamage),
		onStorage(adminrpc.ListTiered, a.listTiered),
		onStorage(adminrpc.DescribeReadable, a.describeReadable),
	}
}

func onStorage[Req, Resp any](call adminrpc.Call[Req, Resp], f func(context.Context, access, Req) (Resp, error)) storageCall {
	return storageCall{string(call), func(ctx context.Context, c access, args []byte) ([]byte, error) {
		var req Req
		if err := json.Unmarshal(args, &req); err != nil {
			return nil, protocol.Errorf(protocol.InvalidRequest, "decode the arguments of %s: %.200v", string(call), err)
		}
		resp, err := f(ctx, c, req)
		if err != nil {
			return nil, err
		}
		return json.Marshal(resp)
	}}
}

// answerStorage answers an unknown call with an empty body, which the caller reports as adminrpc.ErrUnsupported.
func (a *storageAPI) answerStorage(ctx context.Context, c access, name string, args []byte) *kmsg.DescribeLogDirsResponse {
	for _, call := range slices.Concat(a.calls(), a.mirrorCalls(), a.backupCalls()) {
		if call.name != name {
			continue
		}
		result, err := call.answer(ctx, c, args)
		if refused, ok := errors.AsType[*protocol.Error](err); ok {
			return adminrpc.Response(int16(refused.Code), []byte(refused.Message))
		}
		if err != nil {
			return adminrpc.Response(int16(protocol.KafkaStorageError), []byte(err.Error()))
		}
		return adminrpc.Response(0, result)
	}
	return adminrpc.Response(0, nil)
}

func (a *storageAPI) describeStorage(_ context.Context, c access, _ struct{}) (adminrpc.Report, error) {
	report := adminrpc.Report{Broker: a.self.id, Damage: a.damageOf(c, ""), Tiering: a.tieringOf(c), Space: a.spaceOf(c)}
	report.DeadLetters = a.blockedLetters(c)
	report.Forgotten = a.forgottenTransactions(c)
	report.Future = a.futureTimestamps(c)
	if a.stopped != nil {
		report.Stopped = a.stopped()
	}
	entries, err := a.replicas.Aside().List()
	report.Aside = adminrpc.Summarize(entries)
	if err != nil {
		report.Error = err.Error()
	}
	return report, nil
}

// futureTimestamps leaves out the topics that the client may not describe.
func (a *storageAPI) futureTimestamps(c access) []adminrpc.FutureTimestamp {
	shown := slices.DeleteFunc(a.replicas.FutureTimestamps(), func(f adminrpc.FutureTimestamp) bool { return c.hides(f.Topic) })
	return shown[:min(len(shown), adminrpc.MaxRanges)]
}

// forgottenTransactions leaves out the details of topics that the client may not describe.
func (a *storageAPI) forgottenTransactions(c access) []adminrpc.ForgottenTransaction {
	if a.forgotten == nil {
		return nil
	}
	all := a.forgotten()
	for i, x := range all {
		if c.hides(x.Topic) {
			all[i] = adminrpc.ForgottenTransaction{Aborted: x.Aborted}
		}
	}
	return all
}
