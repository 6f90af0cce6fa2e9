package host

import (
	"bytes"
	"context"
	"log/slog"
	"time"

	"google.golang.org/grpc"

	"github.com/quorate/quorate/consensus/consensuspb"
)

// Only a plugin's description tells which of its options are secret, but its launcher or a library may print one
// earlier, from a file or a variable. Its first output is therefore withheld until the secrets are known or it has ended.

// mayHoldSecrets reports whether options, a JSON object, has any member.
func mayHoldSecrets(options []byte) bool { return bytes.ContainsRune(options, ':') }

// dialOptions let s learn the secrets on the connection, and then release what it has withheld.
func (s *stderrLog) dialOptions() []grpc.DialOption {
	release := func(ctx context.Context, method string, request, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
		if method == consensuspb.Consensus_ValidateConfig_FullMethodName {
			s.release()
		}
		return invoke(ctx, method, request, reply, conn, opts...)
	}
	// The guard comes first, because it takes the secrets from the same request.
	return append(s.secrets.DialOptions(), grpc.WithChainUnaryInterceptor(release))
}

// emit logs or withholds a message. The caller holds s.mu.
func (s *stderrLog) emit(level slog.Level, message string, attrs ...slog.Attr) {
	record := slog.NewRecord(time.Now(), level, message, 0)
	record.AddAttrs(attrs...)
	if s.withholding {
		s.withheld = append(s.withheld, record)
	} else {
		s.handle(record)
	}
}

func (s *stderrLog) handle(record slog.Record) {
	if ctx := context.Background(); s.log.Enabled(ctx, record.Level) {
		_ = s.log.Handler().Handle(ctx, record) // as in slog.Logger, there is nowhere to report it
	}
}

// release logs what was withheld. It hides the secrets there, and in the lines that are kept to explain an exit.
func (s *stderrLog) release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.withholding {
		return
	}
	for _, record := range s.withheld {
		s.handle(s.redacted(record))
	}
	s.withholding, s.withheld = false, nil
	for _, lines := range [][]string{s.tail, s.worst, s.dump.lines} {
		for i, line := range lines {
			lines[i] = s.secrets.Redact(line)
		}
	}
	for _, text := range []*string{&s.stack, &s.crash, &s.failure} {
		*text = s.secrets.Redact(*text)
	}
}

func (s *stderrLog) redacted(record slog.Record) slog.Record {
	clean := slog.NewRecord(record.Time, record.Level, s.secrets.Redact(record.Message), 0)
	for attr := range record.Attrs {
		if text := s.secrets.Redact(attr.Value.String()); text != attr.Value.String() {
			attr = slog.String(attr.Key, text)
		}
		clean.AddAttrs(attr)
	}
	return clean
}
