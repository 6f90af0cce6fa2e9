package telemetry

import (
	"errors"

	otlp "go.opentelemetry.io/proto/otlp/metrics/v1"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

const (
	// maxMessages bounds the memory of a decoded push: an empty message takes two bytes on the
	// wire and over a hundred in memory. Java's client sends about ten for each series.
	maxMessages = 100_000
	maxDepth    = 16
)

// decode returns the metrics of a payload and its decompressed size.
func decode(codec record.Codec, payload []byte, maxBytes int) (*otlp.MetricsData, int, error) {
	if uint8(codec) > uint8(record.Zstd) {
		return nil, 0, protocol.Errorf(protocol.UnsupportedCompressionType, "unknown compression type %d", codec)
	}
	data := &otlp.MetricsData{}
	if len(payload) == 0 {
		return data, 0, nil
	}
	plain, err := record.Decompress(codec, payload, record.DecompressLimits{MaxBytes: maxBytes})
	if len(payload) > maxBytes || errors.Is(err, record.ErrTooLarge) || countMessages(plain, data.ProtoReflect().Descriptor(), maxDepth) > maxMessages {
		return nil, 0, protocol.Errorf(protocol.TelemetryTooLarge, "the push exceeds telemetry.max.bytes (%d) or %d messages", maxBytes, maxMessages)
	}
	if err == nil {
		err = proto.UnmarshalOptions{DiscardUnknown: true, RecursionLimit: maxDepth}.Unmarshal(plain, data)
	}
	if err != nil {
		return nil, 0, protocol.Errorf(protocol.InvalidRecord, "decode client metrics: %v", err)
	}
	return data, len(plain), nil
}

// countMessages counts an encoded message and those nested in it. It stops where Unmarshal fails.
func countMessages(b []byte, message protoreflect.MessageDescriptor, depth int) int {
	count := 1
	for len(b) > 0 && depth > 0 {
		number, kind, size := protowire.ConsumeField(b)
		if size < 0 {
			break
		}
		if field := message.Fields().ByNumber(number); field != nil && field.Message() != nil && kind == protowire.BytesType {
			_, _, tag := protowire.ConsumeTag(b)
			nested, _ := protowire.ConsumeBytes(b[tag:])
			count += countMessages(nested, field.Message(), depth-1)
		}
		b = b[size:]
	}
	return count
}
