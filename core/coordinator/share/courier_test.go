package share

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/coordinator/share/deadletter"
	"github.com/quorate/quorate/core/coordinator/share/statestore"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

const dlq = "dlq.jobs"

// withLetters runs a test on a broker whose group has a usable dead-letter topic.
func withLetters(t *testing.T, test func(*broker)) {
	t.Helper()
	withBroker(t, func(b *broker) {
		b.createForLetters(dlq)
		b.sendLettersTo(dlq)
		test(b)
	})
}

func TestEveryWayToBeArchivedWritesADeadLetter(t *testing.T) {
	for name, c := range map[string]struct {
		end  func(*broker, *member)
		want string
	}{
		"accepted":     {func(_ *broker, m *member) { m.acknowledge(acking(0, 0, accept)) }, `[]`},
		"a gap":        {func(_ *broker, m *member) { m.acknowledge(acking(0, 0, gap)) }, `[]`},
		"rejected":     {func(_ *broker, m *member) { m.acknowledge(acking(0, 0, reject)) }, `[0#2 rejected "job 00000"]`},
		"released":     {func(_ *broker, m *member) { m.acknowledge(acking(0, 0, release)) }, `[0#2 delivery "job 00000"]`},
		"expired":      {func(*broker, *member) { time.Sleep(lockDuration) }, `[0#2 delivery "job 00000"]`},
		"disconnected": {func(_ *broker, m *member) { m.hangUp() }, `[0#2 delivery "job 00000"]`},
		"a new leader": {func(b *broker, m *member) { b.elect(1); m.fetch() }, `[0#2 delivery "job 00000"]`},
	} {
		t.Run(name, func(t *testing.T) {
			withLetters(t, func(b *broker) {
				b.configure(func(s *Settings) { s.DeliveryLimit = 2 })
				b.produce(0, 1)
				m := b.member("a")
				m.fetch()
				b.want("the last delivery", m.fetch(acking(0, 0, release)), "0:[{0 0 2}]")
				c.end(b, m)
				b.want("letters", b.letters(dlq), c.want)
				b.want("the start", b.store.state().Start, 1)
			})
		})
	}
}

func shown(field []byte) string {
	if field == nil {
		return "null"
	}
	return fmt.Sprintf("%.20q", field)
}

func TestADeadLetterHasKafkasHeaders(t *testing.T) {
	for copies, content := range map[string]string{"true": `"k" ""`, "false": "null null"} {
		withLetters(t, func(b *broker) {
			b.set(ofWorkers, settings.DeadLetterCopy, copies)
			batch := record.NewBuilder()
			batch.Add(1, []byte("k"), []byte{}, record.Header{Key: "own"})
			b.append(0, batch.Bytes())
			now := time.Now().UnixMilli()
			b.rejectFirst("jobs")
			r := b.recordsOf(dlq)[0]
			b.want("key and value", shown(r.Key)+" "+shown(r.Value), content)
			b.want("timestamp", r.Timestamp, now)
			b.want("headers", fmt.Sprintf("%s", r.Headers), "[{__dlq.errors.topic jobs} {__dlq.errors.partition 0} {__dlq.errors.offset 0} "+
				"{__dlq.errors.group workers} {__dlq.errors.delivery.count 1} {__dlq.errors.message Offset rejected by client.}]")
		})
	}
}

func TestRecordsWaitForAnUnusableTopic(t *testing.T) {
	setting := func(of metadata.ConfigResource, name, value string) func(*broker) {
		return func(b *broker) { b.set(of, name, value) }
	}
	for name, c := range map[string]struct {
		spoil, remedy func(*broker)
		topic, cause  string
	}{
		"missing": {func(b *broker) { b.sendLettersTo("dlq.new") }, func(b *broker) { b.createForLetters("dlq.new") }, "dlq.new", "missing"},
		"cannot be created": {
			func(b *broker) { b.set(ofBrokers, settings.DeadLetterCreate, "true"); b.sendLettersTo("dlq.new") },
			func(b *broker) { b.createForLetters("dlq.new") }, "dlq.new", "missing",
		},
		"not enabled": {setting(ofTopic(dlq), settings.DeadLetterEnable, "false"), setting(ofTopic(dlq), settings.DeadLetterEnable, "true"), dlq, "not_enabled"},
		"no prefix":   {setting(ofBrokers, settings.DeadLetterPrefix, "dead."), setting(ofBrokers, settings.DeadLetterPrefix, ""), dlq, "wrong_name"},
		"no leader":   {func(b *broker) { b.post.leaderless.Store(true) }, func(b *broker) { b.post.leaderless.Store(false) }, dlq, "no_leader"},
		"too small":   {setting(ofTopic(dlq), "max.message.bytes", "100"), setting(ofTopic(dlq), "max.message.bytes", "300"), dlq, "too_large"},
	} {
		t.Run(name, func(t *testing.T) {
			withLetters(t, func(b *broker) {
				c.spoil(b)
				b.configure(func(s *Settings) { s.MaxLocks = 3 })
				b.produce(0, 1, 1, 1, 1)
				m := b.member("a")
				b.want("the first fetch", m.fetch(), "0:[{0 2 1}]")
				b.want("the answer", m.acknowledge(acking(0, 2, reject, accept, reject)), "")
				b.want("a fetch at the lock limit", m.fetch(), "after 1s")
				b.want("blocked", b.blocked(), "[workers "+c.topic+" "+c.cause+" 2]")
				b.want("stored", b.store.state(), "{0 [{0 0 1 1} {1 1 0 0} {2 2 1 1}] 0}")

				fetched := m.begin(waiting(time.Minute))
				c.remedy(b)
				b.want("letters", b.letters(c.topic), `[0#1 rejected "job 00000" 2#1 rejected "job 00002"]`)
				b.want("blocked afterwards", b.blocked(), "[]")
				b.want("the waiting fetch", strings.Fields(<-fetched)[0], "0:[{3")
			})
		})
	}
}

func TestOnlyEnabledTopicsWithThePrefixAreWritten(t *testing.T) {
	for _, c := range []struct{ topic, prefix, cause string }{
		{"payments", "dlq.", "wrong_name"},
		{"dlq", "dlq.", "wrong_name"},
		{"DLQ.jobs", "dlq.", "wrong_name"},
		{"__internal", "", "wrong_name"},
		{"jobs", "", "not_enabled"},
	} {
		withBroker(t, func(b *broker) {
			if c.topic != "jobs" {
				b.createForLetters(c.topic)
			}
			b.set(ofBrokers, settings.DeadLetterPrefix, c.prefix)
			b.sendLettersTo(c.topic)
			b.produce(0, 1)
			before := len(b.recordsOf(c.topic))
			b.rejectFirst("jobs")
			b.want("blocked", b.blocked(), "[workers "+c.topic+" "+c.cause+" 1]")
			b.want("the records of "+c.topic, len(b.recordsOf(c.topic)), before)
		})
	}
}

func TestTheLeaderOfATopicChecksThatItIsEnabled(t *testing.T) {
	withBroker(t, func(b *broker) {
		parcel := deadletter.Parcel{Key: key(0), Batch: b.fill(0, record.NewBuilder(), 1)}
		obstacle, err := deadletter.Inbox{Image: b.Current, Replicas: b.replicas}.Append(t.Context(), parcel)
		b.must(err)
		b.want("the obstacle", obstacle, "&{not_enabled  }")
		b.want("the records", len(b.recordsOf("jobs")), 0)
	})
}

func TestARejectionIsStoredBeforeItsLetterIsWritten(t *testing.T) {
	withLetters(t, func(b *broker) {
		b.produce(0, 1)
		m := b.member("a")
		m.fetch()
		b.store.behave(behavior{err: errMoving})
		b.want("the answer", m.acknowledge(acking(0, 0, reject)), "0:ack:COORDINATOR_NOT_AVAILABLE after 15s")
		b.want("letters", b.letters(dlq), "[]")
		b.store.behave(behavior{})
		b.want("letters afterwards", b.letters(dlq), `[0#1 rejected "job 00000"]`)
	})
}

func TestANewLeaderWritesTheLettersWithoutAMember(t *testing.T) {
	withLetters(t, func(b *broker) {
		b.post.leaderless.Store(true)
		b.produce(0, 2)
		m := b.member("a")
		m.fetch()
		m.acknowledge(acking(0, 1, reject), inEpoch(closeEpoch))
		b.elect(1)
		b.post.leaderless.Store(false)
		b.want("letters of the deposed leader", b.letters(dlq), "[]")
		for range 2 { // the second reminder comes too late
			b.remind(key(0))
			b.want("letters", b.letters(dlq), `[0#1 rejected "job 00000" 1#1 rejected "job 00001"]`)
			b.want("stored", b.store.state(), "{2 [] 1}")
			b.want("queues", b.metric("partitions"), 0)
		}
	})
}

func TestAWriteWithAnUnknownOutcomeIsRepeated(t *testing.T) {
	withLetters(t, func(b *broker) {
		b.post.losesAnswers.Store(true)
		b.produce(0, 50)
		m := b.member("a")
		m.fetch()
		m.acknowledge(acking(0, 49, reject))
		if n := len(b.letters(dlq)); n <= 50 || n >= 100 {
			t.Errorf("got %d letters, want the 50 and then only the first again", n)
		}
		b.want("stored", b.store.state(), "{0 [{0 49 1 1}] 0}")
		b.post.losesAnswers.Store(false)
		b.want("blocked", b.blocked(), "[]")
		b.want("stored afterwards", b.store.state(), "{50 [] 0}")
	})
}

func TestAResetEndsTheWait(t *testing.T) {
	withBroker(t, func(b *broker) {
		b.sendLettersTo(dlq)
		b.produce(0, 1)
		b.rejectFirst("jobs")
		b.store.replace(statestore.State{Start: 1, Epoch: statestore.NoEpoch})
		time.Sleep(absence)
		b.want("blocked", b.blocked(), "[]")
		b.want("queues", b.metric("partitions"), 0)
	})
}

func TestLettersAreDiscardedOnlyOnceTheSettingIsKnownToBeGone(t *testing.T) {
	withBroker(t, func(b *broker) {
		b.createForLetters(dlq)
		b.produce(0, 1)
		b.post.cutOff.Store(true)
		b.rejectFirst("jobs")
		b.want("blocked", b.blocked(), "[workers  unconfirmed 1]")

		b.sendLettersTo(dlq)
		late := b.Current()
		b.sendLettersTo("")
		b.post.catchingUp.Store(new(func() { b.image.Store(late) }))
		b.post.cutOff.Store(false)
		b.want("letters under a setting that arrives late", b.letters(dlq), `[0#1 rejected "job 00000"]`)

		b.sendLettersTo("")
		b.rejectFirst("jobs")
		b.want("letters without the setting", len(b.letters(dlq)), 1)
		b.want("stored", b.store.state(), "{1 [] 0}")
		b.want("discarded", b.lettersCounted("discarded"), 1)
	})
}

func TestLettersOfRecordsThatAreGone(t *testing.T) {
	for deleted, want := range map[int64]string{
		1: `[0#1 rejected "" 1#1 rejected "job 00001" 2#1 rejected "job 00002"]`,
		2: `[0#1 rejected "" 1#1 rejected "" 2#1 rejected "job 00002"]`,
		3: `[0#1 rejected "" 1#1 rejected "" 2#1 rejected ""]`,
	} {
		withBroker(t, func(b *broker) {
			b.sendLettersTo(dlq)
			b.produce(0, 2, 1)
			m := b.member("a")
			m.fetch()
			m.acknowledge(acking(0, 2, reject))
			b.deleteRecords(deleted)
			m.fetch()
			b.createForLetters(dlq)
			b.want("letters", b.letters(dlq), want)
			b.want("incomplete", b.lettersCounted("incomplete"), deleted)
		})
	}
}

func TestAFailedReadIsNotTakenForADeletedRecord(t *testing.T) {
	for name, fault := range map[string]error{"damage": protocol.Errorf(protocol.KafkaStorageError, "damaged"), "a download": nil} {
		withLetters(t, func(b *broker) {
			b.produce(0, 1)
			b.onNextRead(func(read *replica.ReadResult) error {
				read.Records.Release()
				read.Records = nil
				return fault
			})
			b.rejectFirst("jobs")
			b.want("letters after "+name, b.letters(dlq), `[0#1 rejected "job 00000"]`)
		})
	}
}

func TestAMalformedRecordGetsALetterWithoutItsValue(t *testing.T) {
	withLetters(t, func(b *broker) {
		batch := record.Batch(b.fill(0, record.NewBuilder(), 1))
		batch[record.HeaderSize] = 0x7e // a length beyond the batch
		batch.SetMaxTimestamp(1)        // signs it again
		b.append(0, batch)
		b.rejectFirst("jobs")
		b.want("letters", b.letters(dlq), `[0#1 rejected ""]`)
	})
}

func TestARecordThatFitsOnlyCompressedIsCopied(t *testing.T) {
	value := bytes.Repeat([]byte("job "), 10_000)
	for _, codec := range []record.Codec{record.Gzip, record.Snappy, record.LZ4, record.Zstd} {
		withLetters(t, func(b *broker) {
			b.set(ofTopic(dlq), "max.message.bytes", "5000")
			batch := record.NewBuilder()
			batch.Add(1, nil, value)
			compressed, _, err := record.Batch(batch.Bytes()).Recompress(record.Recompression{Codec: codec, Level: 1, Limits: record.DefaultDecompressLimits()})
			b.must(err)
			b.append(0, compressed)
			b.rejectFirst("jobs")
			if got := b.recordsOf(dlq); len(got) != 1 || !bytes.Equal(got[0].Value, value) {
				t.Errorf("%s: got %d letters, blocked: %v", codec, len(got), b.blocked())
			}
		})
	}
}

// incompressible returns bytes that no codec makes smaller.
func incompressible(size int) []byte {
	value := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(value)
	return value
}

func TestALargeRecordDoesNotStopItsQueue(t *testing.T) {
	const limit = 5000
	for name, c := range map[string]struct {
		key, value []byte
		codec      record.Codec
		setting    string // of the dead-letter topic
		want       string // the key and value of the large record's letter
	}{
		"a value":                    {key: []byte("k"), value: incompressible(2 * limit), want: "null null"},
		"a key":                      {key: incompressible(2 * limit), want: "null null"},
		"too large with its headers": {value: incompressible(limit - 100), want: "null null"},
		"too large when compressed":  {value: incompressible(2 * limit), codec: record.Zstd, want: "null null"},
		"a topic that decompresses":  {value: make([]byte, 2*limit), codec: record.Gzip, setting: "compression.type=uncompressed", want: "null null"},
		"a compacted topic":          {key: []byte("k"), value: incompressible(2 * limit), setting: "cleanup.policy=compact", want: `"jobs/0/1/workers" ""`},
	} {
		t.Run(name, func(t *testing.T) {
			withLetters(t, func(b *broker) {
				b.set(ofTopic(dlq), "max.message.bytes", fmt.Sprint(limit))
				if name, value, ok := strings.Cut(c.setting, "="); ok {
					b.set(ofTopic(dlq), name, value)
				}
				builder := record.NewBuilder()
				builder.Add(1, []byte("a"), []byte("before"))
				builder.Add(1, c.key, c.value)
				builder.Add(1, []byte("b"), []byte("after"))
				batch, _, err := record.Batch(builder.Bytes()).Recompress(record.Recompression{Codec: c.codec, Level: 1, Limits: record.DefaultDecompressLimits()})
				b.must(err)
				b.append(0, batch)
				b.rejectUpTo("jobs", 2)
				var got []string
				for _, r := range b.recordsOf(dlq) {
					got = append(got, fmt.Sprintf("%s: %s %s", r.Headers[2].Value, shown(r.Key), shown(r.Value)))
				}
				b.want("letters", strings.Join(got, ", "), `0: "a" "before", 1: `+c.want+`, 2: "b" "after"`)
				b.want("incomplete", b.lettersCounted("incomplete"), 1)
				b.want("the start", b.store.state().Start, 3)
			})
		})
	}
}

func TestALetterWithoutAKeyGetsOneInACompactedTopic(t *testing.T) {
	for copies, value := range map[string]string{"true": `"job 00000"`, "false": `""`} {
		withLetters(t, func(b *broker) {
			b.set(ofWorkers, settings.DeadLetterCopy, copies)
			b.set(ofTopic(dlq), "cleanup.policy", "compact")
			b.produce(0, 1)
			b.rejectFirst("jobs")
			b.want("blocked", b.blocked(), "[]")
			r := b.recordsOf(dlq)[0]
			b.want("key and value", shown(r.Key)+" "+fmt.Sprintf("%.9q", r.Value), `"jobs/0/0/workers" `+value)
			b.want("written", b.lettersCounted("written"), 1)
		})
	}
}

// trails sums up the letters of a topic by their trails.
func (b *broker) trails(topic string) (all []string) {
	for _, r := range b.recordsOf(topic) {
		trail := "-"
		if len(r.Headers) > 6 {
			trail = string(r.Headers[6].Value)
		}
		all = append(all, trail)
	}
	return all
}

func TestOnlyAGroupsOwnTopicGetsNoLetter(t *testing.T) {
	for name, c := range map[string]struct {
		route, want string
		looped      int
	}{
		"its own topic":     {"a a", "[-] [] [] []", 1},
		"two topics":        {"a b a", "[- dlq.a] [-] [] []", 0},
		"into a later step": {"a b c d b", "[-] [- dlq.a,dlq.b,dlq.c] [dlq.a] [dlq.a,dlq.b]", 0},
	} {
		t.Run(name, func(t *testing.T) {
			withBroker(t, func(b *broker) {
				b.produce(0, 1)
				from, topics := "jobs", strings.Fields("a b c d")
				for _, topic := range topics {
					b.createForLetters("dlq." + topic)
				}
				for topic := range strings.FieldsSeq(c.route) {
					b.sendLettersTo("dlq." + topic)
					b.rejectFirst(from)
					b.want("blocked", b.blocked(), "[]")
					from = "dlq." + topic
				}
				var got []string
				for _, topic := range topics {
					got = append(got, fmt.Sprint(b.trails("dlq."+topic)))
				}
				b.want("the trails in each topic", strings.Join(got, " "), c.want)
				b.want("looped", b.lettersCounted("looped"), c.looped)
			})
		})
	}
}

func TestARecordThatIsSentBackGetsItsLetter(t *testing.T) {
	for name, c := range map[string]struct{ trail, limit, want string }{
		"from a later step":   {"dlq.1", "5000", "dlq.1,dlq.2"},
		"too often":           {strings.Repeat("dlq.3,", 1000) + "dlq.1", "5000", strings.Repeat("dlq.3,", 13) + "dlq.1,dlq.2"},
		"with unknown topics": {",,jobs,gone,dlq.1,", "5000", "dlq.1,dlq.2"},
		"without room":        {strings.Repeat("dlq.3,", 1000), "300", "-"},
	} {
		t.Run(name, func(t *testing.T) {
			withBroker(t, func(b *broker) {
				for _, topic := range []string{"dlq.1", "dlq.2", "dlq.3"} {
					b.createForLetters(topic)
				}
				b.set(ofTopic("dlq.2"), "max.message.bytes", c.limit)
				b.sendLettersTo("dlq.2")
				batch := record.NewBuilder()
				batch.Add(1, nil, []byte("again"),
					record.Header{Key: deadletter.TopicHeader, Value: []byte("dlq.2")}, record.Header{Key: "__quorate.dlq.trail", Value: []byte(c.trail)})
				first, _ := b.Current().Topic("dlq.1")
				_, err := deadletter.Inbox{Image: b.Current, Replicas: b.replicas}.Append(b.t.Context(), deadletter.Parcel{Topic: first.ID, Batch: batch.Bytes()})
				b.must(err)
				b.rejectFirst("dlq.1")
				b.want("the trail", b.trails("dlq.2"), "["+c.want+"]")
			})
		})
	}
}

func TestForgedHeadersDoNotSuppressALetter(t *testing.T) {
	withLetters(t, func(b *broker) {
		batch := record.NewBuilder()
		batch.Add(1, nil, []byte("sent again"), record.Header{Key: deadletter.TopicHeader, Value: []byte(dlq)})
		b.append(0, batch.Bytes())
		b.rejectFirst("jobs")
		b.want("letters", b.letters(dlq), `[0#1 rejected "sent again"]`)
	})
}
