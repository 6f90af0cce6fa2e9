package api

import (
	"context"
	"encoding/json"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/adminapi"
)

// storageCall answers one call of package adminapi. The client may describe the cluster; the call checks any further
// permission itself.
type storageCall struct {
	name   string
	answer func(ctx context.Context, c access, args []byte) ([]byte, error)
}

func (a *storageAPI) calls() []storageCall {
	return []storageCall{
		onStorage(adminapi.Call[struct{}, enforcedReport](adminapi.Describe), a.describeEnforced),
		onStorage(diagnosis.Describe, a.describeVitals),
		onStorage(adminapi.ListAside, a.listAside),
		onStorage(adminapi.ReadAside, a.readAside),
		onStorage(adminapi.RemoveAside, a.removeAside),
		onStorage(adminapi.CountLeftovers, a.countLeftovers),
		onStorage(adminapi.ListMovedOff, a.listMovedOff),
		onStorage(adminapi.StartScrub, a.startScrub),
		onStorage(adminapi.DescribeScrub, a.describeScrub),
		onStorage(adminapi.ListDamage, a.listDamage),
		onStorage(adminapi.SkipDamage, a.skipDamage),
		onStorage(adminapi.ListTiered, a.listTiered),
		onStorage(adminapi.DescribeReadable, a.describeReadable),
	}
}

func onStorage[Req, Resp any](call adminapi.Call[Req, Resp], f func(context.Context, access, Req) (Resp, error)) storageCall {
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

// answerStorage answers an unknown call with an empty body, which the caller reports as adminapi.ErrUnsupported.
func (a *storageAPI) answerStorage(ctx context.Context, c access, name string, args []byte) *kmsg.DescribeLogDirsResponse {
	for _, call := range slices.Concat(a.calls(), a.mirrorCalls(), a.backupCalls()) {
		if call.name != name {
			continue
		}
		result, err := call.answer(ctx, c, args)
		if refused, ok := errors.AsType[*protocol.Error](err); ok {
			return adminapi.Response(int16(refused.Code), []byte(refused.Message))
		}
		if err != nil {
			return adminapi.Response(int16(protocol.KafkaStorageError), []byte(err.Error()))
		}
		return adminapi.Response(0, result)
	}
	return adminapi.Response(0, nil)
}

func (a *storageAPI) describeStorage(_ context.Context, c access, _ struct{}) (adminapi.Report, error) {
	report := adminapi.Report{Broker: a.self.id, Damage: a.damageOf(c, ""), Tiering: a.tieringOf(c), Space: a.spaceOf(c)}
	report.DeadLetters = a.blockedLetters(c)
	report.Forgotten = a.forgottenTransactions(c)
	report.Future = a.futureTimestamps(c)
	if a.stopped != nil {
		report.Stopped = a.stopped()
	}
	entries, err := a.replicas.Aside().List()
	report.Aside = adminapi.Summarize(entries)
	if err != nil {
		report.Error = err.Error()
	}
	return report, nil
}

// futureTimestamps leaves out the topics that the client may not describe.
func (a *storageAPI) futureTimestamps(c access) []adminapi.FutureTimestamp {
	shown := slices.DeleteFunc(a.replicas.FutureTimestamps(), func(f adminapi.FutureTimestamp) bool { return c.hides(f.Topic) })
	return shown[:min(len(shown), adminapi.MaxRanges)]
}

// forgottenTransactions leaves out the details of topics that the client may not describe.
func (a *storageAPI) forgottenTransactions(c access) []adminapi.ForgottenTransaction {
	if a.forgotten == nil {
		return nil
	}
	all := a.forgotten()
	for i, x := range all {
		if c.hides(x.Topic) {
			all[i] = adminapi.ForgottenTransaction{Aborted: x.Aborted}
		}
	}
	return all
}
