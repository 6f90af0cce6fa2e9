//go:build integration

package compat

import (
	"bytes"
	"compress/flate"
	"context"
	encoding "encoding/binary"
	"flag"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
)

var (
	codecSeed      = flag.Uint64("codecs.seed", 1, "the seed of the mutations in TestAcceptedBatchesAreReadable")
	codecMutations = flag.Int("codecs.mutations", 60_000, "how many of them it tries")
)

// A specimen is the payload of a batch with one record.
type specimen struct {
	codec record.Codec
	frame []byte
}

func (s specimen) batch() record.Batch {
	b := (&kmsg.RecordBatch{
		Length: int32(record.HeaderSize - record.LogOverhead + len(s.frame)), Magic: 2, Attributes: int16(s.codec),
		ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1, FirstTimestamp: -1, MaxTimestamp: -1, NumRecords: 1, Records: s.frame,
	}).AppendTo(nil)
	encoding.BigEndian.PutUint32(b[17:], crc32.Checksum(b[21:], crc32.MakeTable(crc32.Castagnoli)))
	return b
}

// recordOf returns the bytes of a record, whose value decides how a codec encodes it.
func recordOf(value []byte) []byte {
	b := record.NewBuilder()
	b.Add(0, nil, value)
	return record.Batch(b.Bytes()).Payload()
}

// lz4Ending compresses a record of zeros with one match, after which come so many literals.
func lz4Ending(match, literals int) []byte {
	plain := recordOf(make([]byte, match+literals))
	head := len(plain) - match - literals
	block := slices.Concat([]byte{byte(head<<4 | min(match-4, 15))}, plain[:head], []byte{1, 0})
	if match-4 >= 15 {
		block = append(block, byte(match-4-15))
	}
	if literals > 0 {
		block = append(append(block, byte(literals<<4)), make([]byte, literals)...)
	}
	return slices.Concat([]byte{0x04, 0x22, 0x4d, 0x18, 0x60, 0x40, 0x82, byte(len(block)), 0, 0, 0}, block, make([]byte, 4))
}

// craftedSpecimens has the output of several encoders, and the liberties that the formats or Go's decoders allow.
func craftedSpecimens(t *testing.T, rnd *rand.Rand) (all []specimen) {
	compress := func(codec record.Codec, plain []byte) []byte {
		frame, err := record.Compress(nil, codec, plain)
		must.NoError(t, err)
		return frame
	}
	for _, size := range []int{0, 10, 60, 300, 1500} {
		var text []byte
		for len(text) < size {
			text = append(text, []string{"order ", "item ", "aaaaaaaaaaaa", strconv.Itoa(rnd.IntN(1000)), "e", "t"}[rnd.IntN(6)]...)
		}
		plain := recordOf(text)
		all = append(all, specimen{record.None, plain}, specimen{record.Snappy, snappy.Encode(nil, plain)})
		for codec := record.Gzip; codec <= record.Zstd; codec++ {
			whole, empty := compress(codec, plain), compress(codec, nil)
			for _, frame := range [][]byte{whole, slices.Concat(compress(codec, plain[:3]), compress(codec, plain[3:])), slices.Concat(empty, whole), slices.Concat(whole, empty)} {
				all = append(all, specimen{codec, frame})
			}
		}
		for _, single := range []bool{false, true} {
			e, err := zstd.NewWriter(nil, zstd.WithEncoderCRC(false), zstd.WithSingleSegment(single), zstd.WithAllLitEntropyCompression(true))
			must.NoError(t, err)
			frame, skippable := e.EncodeAll(plain, nil), []byte{0x50, 0x2a, 0x4d, 0x18, 1, 0, 0, 0, 7}
			all = append(all, specimen{record.Zstd, frame}, specimen{record.Zstd, slices.Concat(skippable, frame)}, specimen{record.Zstd, slices.Concat(frame, skippable)})
		}
	}
	for literals := range 7 {
		all = append(all, specimen{record.LZ4, lz4Ending(4, literals)}, specimen{record.LZ4, lz4Ending(40, literals)})
	}
	for width := 2; width <= 10; width++ { // a padded length
		plain := recordOf(nil)
		all = append(all, specimen{record.None, slices.Concat([]byte{plain[0] | 0x80}, bytes.Repeat([]byte{0x80}, width-2), []byte{0}, plain[1:])})
	}
	// A compressed block that is larger than the content of its frame: a raw literals section, and no sequences.
	plain := recordOf([]byte("value"))
	n := byte(len(plain))
	return append(all, specimen{record.Zstd, slices.Concat([]byte{0x28, 0xb5, 0x2f, 0xfd, 0x20, n, (n+2)<<3 | 5, 0, 0, n << 3}, plain, []byte{0})})
}

// mutated changes a few bytes. It mends gzip's checksum, which would refuse nearly every change.
func (s specimen) mutated(rnd *rand.Rand) specimen {
	b := bytes.Clone(s.frame)
	for range 1 + rnd.IntN(2) {
		switch at := min(rnd.IntN(len(b)), rnd.IntN(2*len(b))); rnd.IntN(8) {
		case 0:
			b = slices.Insert(b, at+rnd.IntN(2), byte(rnd.IntN(2)*rnd.IntN(256)))
		case 1:
			b = slices.Delete(b, at, at+1)
		case 2, 3:
			b[at] = byte(rnd.IntN(256))
		default:
			b[at] ^= 1 << rnd.IntN(8)
		}
	}
	if s.codec == record.Gzip && len(b) > 18 {
		if plain, err := io.ReadAll(flate.NewReader(bytes.NewReader(b[10:]))); err == nil {
			encoding.LittleEndian.PutUint32(b[len(b)-8:], crc32.ChecksumIEEE(plain))
		}
	}
	return specimen{s.codec, b}
}

// Every batch that a node accepts, among crafted and mutated ones, gives the Java client and librdkafka the same record as it gives us.
//
//test:long
//test:stress -codecs.seed=${SEED} -codecs.mutations=300000
func TestAcceptedBatchesAreReadable(t *testing.T) {
	const python = "/usr/bin/python3" // sees the distribution's packages
	if _, err := command(t.Context(), nil, python, "-c", "import confluent_kafka"); err != nil {
		missing(t, "the distribution's librdkafka for Python", "apt-get install python3-confluent-kafka")
	}
	classes := compile(t, t.TempDir(), "Decode.java")
	rnd := rand.New(rand.NewPCG(*codecSeed, 0))
	crafted := craftedSpecimens(t, rnd)
	all := slices.Clone(crafted)
	for range *codecMutations {
		s := crafted[rnd.IntN(len(crafted))].mutated(rnd)
		if _, err := s.batch().CheckRecords(record.DefaultRules()); err == nil {
			all = append(all, s)
		}
	}
	ctx, c := within(t, 5*time.Minute), shared(t, backends[0])
	must.NoError(t, c.CreateTopic(ctx, c.Node(1), "codecs", 1, 1, map[string]*string{"min.insync.replicas": new("1"), "durability.sync": new("os")}))
	stored := produceSpecimens(ctx, t, c, "codecs", all)
	t.Logf("%d of %d batches are stored", len(stored), len(all))
	if len(stored) < *codecMutations/20 {
		t.Fatal("too few batches are accepted for a comparison")
	}
	args := []string{c.Node(1).Client, "codecs", strconv.Itoa(len(stored))}
	for client, program := range map[string][]string{
		"Java":       slices.Concat([]string{"java"}, jvmArgs(classes, "Decode"), args),
		"librdkafka": slices.Concat([]string{python, "testdata/clients/decode.py"}, args),
	} {
		out, err := command(ctx, nil, program[0], program[1:]...)
		must.NoError(t, err)
		read := map[string]string{}
		for _, line := range out {
			offset, value, _ := strings.Cut(line, " ")
			read[offset] = "0x" + value
		}
		for offset, s := range stored {
			for r := range s.batch().Records(record.DefaultDecompressLimits()) {
				if got := read[strconv.Itoa(offset)]; got != fmt.Sprintf("0x%x", r.Value) {
					t.Errorf("%s reads %.20q from the %s payload %x", client, got, s.codec, s.frame)
				}
			}
		}
	}
}

// librdkafka guesses the size of a zstd batch that does not declare it, and gives up above 100 MB. The producer or the leader may
// have compressed the batch.
//
//test:long
func TestLibrdkafkaReadsLargeZstdBatches(t *testing.T) {
	need(t, "kcat", "install it with: apt-get install kcat")
	const size = 99_000_000
	ctx, c := within(t, 2*time.Minute), shared(t, backends[0])
	must.NoError(t, c.CreateTopic(ctx, c.Node(1), "large-zstd", 1, 1, map[string]*string{"min.insync.replicas": new("1"), "compression.type": new("zstd")}))
	plain := recordOf(make([]byte, size))
	var streamed bytes.Buffer
	w, err := zstd.NewWriter(&streamed)
	must.NoError(t, err)
	_, err = w.Write(plain)
	must.NoError(t, err, w.Close())
	gzipped, err := record.Compress(nil, record.Gzip, plain)
	must.NoError(t, err)
	if stored := produceSpecimens(ctx, t, c, "large-zstd", []specimen{{record.Zstd, streamed.Bytes()}, {record.Gzip, gzipped}}); len(stored) != 2 {
		t.Fatalf("%d of 2 batches are stored", len(stored))
	}
	got, err := command(ctx, nil, "kcat", "-C", "-b", c.Node(1).Client, "-t", "large-zstd", "-e", "-q", "-f", `%S\n`)
	must.NoError(t, err)
	same(t, got, []string{strconv.Itoa(size), strconv.Itoa(size)})
}

// produceSpecimens returns those that the node has stored, by offset.
func produceSpecimens(ctx context.Context, t *testing.T, c *lab.Cluster, topic string, all []specimen) (stored []specimen) {
	leader, err := c.Leader(ctx, c.Node(1), topic, 0)
	must.NoError(t, err)
	// A leader shows a new topic in its metadata before it has opened the log, and these requests are not retried.
	_, err = lab.ReadPartition(ctx, []string{leader.Client}, topic, 0)
	must.NoError(t, err)
	connect := func() *kgo.Client {
		client, err := kgo.NewClient(kgo.SeedBrokers(leader.Client), kgo.MaxVersions(kversion.V2_4_0())) // later versions produce by topic id
		must.NoError(t, err)
		return client
	}
	client := connect()
	defer func() { client.Close() }()
	for _, s := range all {
		req := &kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 10_000, Topics: []kmsg.ProduceRequestTopic{
			{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: s.batch()}}},
		}}
		resp, err := req.RequestWith(ctx, client.SeedBrokers()[0])
		must.NoError(t, err)
		switch code := resp.Topics[0].Partitions[0].ErrorCode; code {
		case 0:
			stored = append(stored, s)
		case kerr.InvalidRecord.Code, kerr.InvalidTimestamp.Code: // the node now throttles this connection
			client.Close()
			client = connect()
		default:
			t.Fatalf("the %s payload %x: %v", s.codec, s.frame, kerr.ErrorForCode(code))
		}
	}
	return stored
}
