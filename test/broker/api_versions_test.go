package broker_test

import (
	"encoding/binary"
	"io"
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/test/must"
)

func TestNewerClientIsToldToAskForVersionsAgain(t *testing.T) {
	conn, err := net.Dial("tcp", startBroker(t, nil).addr)
	must.NoError(t, err)
	defer conn.Close()
	_, err = conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, &kmsg.ApiVersionsRequest{Version: 99}, 1))
	must.NoError(t, err)
	var head struct{ Size, Correlation int32 }
	must.NoError(t, binary.Read(conn, binary.BigEndian, &head))
	body := make([]byte, head.Size-4)
	_, err = io.ReadFull(conn, body)
	must.NoError(t, err)
	var resp kmsg.ApiVersionsResponse
	must.NoError(t, resp.ReadFrom(body))
	if resp.ErrorCode != int16(protocol.UnsupportedVersion) || len(resp.ApiKeys) != 1 || resp.ApiKeys[0].ApiKey != kmsg.ApiVersions.Int16() {
		t.Errorf("got %+v, want UNSUPPORTED_VERSION and the range of ApiVersions alone", resp)
	}
}
