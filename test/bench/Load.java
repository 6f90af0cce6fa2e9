import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.Arrays;
import java.util.Locale;
import java.util.Properties;
import java.util.Random;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Runs Kafka's Java producer and consumer for the benchmark. One process serves all turns, so every
 * broker meets the same compiled client. It answers each line of input with a line of JSON:
 *
 * <pre>
 * produce BOOTSTRAP TOPIC RECORD-BYTES RATE MILLISECONDS [SETTING=VALUE...]
 * consume BOOTSTRAP TOPIC RECORDS
 * </pre>
 */
public class Load {
    static long pausedBeforeLoad;

    public static void main(String[] args) throws Exception {
        var in = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = in.readLine()) != null; ) {
            String[] words = line.split(" ");
            System.gc(); // so that no load pays for the garbage of the previous one
            pausedBeforeLoad = pausedMillis();
            var settings = new Properties();
            settings.put("bootstrap.servers", words[1]);
            if (words[0].equals("consume")) {
                consume(settings, words[2], Long.parseLong(words[3]));
                continue;
            }
            Arrays.stream(words).skip(6).map(w -> w.split("=")).forEach(pair -> settings.put(pair[0], pair[1]));
            produce(settings, words[2], Integer.parseInt(words[3]), Long.parseLong(words[4]), Long.parseLong(words[5]) * 1_000_000);
        }
    }

    /** With a rate, latency counts from the time at which a record was due. Rate 0 is full speed. */
    static void produce(Properties settings, String topic, int size, long rate, long nanos) throws Exception {
        var value = new byte[size];
        new Random(1).nextBytes(value);
        var acks = new Acknowledgements();
        try (var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer())) {
            for (var partition : producer.partitionsFor(topic)) { // connects to every leader
                producer.send(new ProducerRecord<>(topic, partition.partition(), null, value)).get();
            }
            long began = System.nanoTime();
            for (long sent = 0; ; sent++) {
                long now = System.nanoTime();
                long due = rate == 0 ? now : began + sent * 1_000_000_000 / rate;
                if (due - began >= nanos) {
                    break;
                }
                for (; now < due; now = System.nanoTime()) {
                    LockSupport.parkNanos(due - now);
                }
                producer.send(new ProducerRecord<>(topic, value), (where, error) -> acks.add(System.nanoTime() - due, error));
            }
            producer.flush();
            if (acks.failure != null) {
                throw acks.failure;
            }
            producer.metrics().forEach((name, metric) -> {
                if (name.group().equals("producer-metrics") && name.name().equals("request-latency-max")) {
                    acks.slowestRequestMillis = (Double) metric.metricValue();
                }
            });
            report(acks.count * size, began, acks);
        }
    }

    static void consume(Properties settings, String topic, long records) {
        try (var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.assign(consumer.partitionsFor(topic).stream().map(p -> new TopicPartition(topic, p.partition())).toList());
            consumer.seekToBeginning(consumer.assignment());
            long began = System.nanoTime();
            long bytes = 0;
            while (records > 0) {
                var polled = consumer.poll(Duration.ofSeconds(30));
                if (polled.isEmpty()) {
                    throw new IllegalStateException(records + " acknowledged records are missing");
                }
                for (var record : polled) {
                    bytes += record.value().length;
                    records--;
                }
            }
            report(bytes, began, new Acknowledgements());
        }
    }

    static void report(long bytes, long began, Acknowledgements acks) {
        System.out.printf(Locale.ROOT, "{\"bytes\":%d,\"seconds\":%f,\"p50\":%f,\"p99\":%f,\"max\":%f,\"request\":%f,\"paused\":%d}%n",
                bytes, (System.nanoTime() - began) / 1e9, acks.millis(0.5), acks.millis(0.99), acks.slowest / 1e6, acks.slowestRequestMillis,
                pausedMillis() - pausedBeforeLoad);
    }

    static long pausedMillis() {
        return ManagementFactory.getGarbageCollectorMXBeans().stream().mapToLong(collector -> collector.getCollectionTime()).sum();
    }

    /** Counts latencies in steps of 50 microseconds. Only the producer's network thread adds to it. */
    static class Acknowledgements {
        static final long STEP = 50_000;
        final int[] steps = new int[400_000];
        long count;
        long slowest;
        double slowestRequestMillis;
        Exception failure;

        void add(long nanos, Exception error) {
            if (error != null) {
                failure = error;
            }
            steps[(int) Math.min(nanos / STEP, steps.length - 1)]++;
            slowest = Math.max(slowest, nanos);
            count++;
        }

        double millis(double quantile) {
            int step = 0;
            for (long seen = 0; seen < quantile * count; step++) {
                seen += steps[step];
            }
            return step * STEP / 1e6;
        }
    }
}
