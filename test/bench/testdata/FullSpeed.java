import java.time.Duration;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.CompletableFuture;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Produces and consumes at full speed with the default settings. Each line of the input is a turn, "BROKERS TOPIC BYTES
 * MILLISECONDS", and is answered with "consumed RECORDS in NANOSECONDS".
 */
public final class FullSpeed {
    private FullSpeed() {}

    public static void main(String[] args) {
        var in = new Scanner(System.in);
        while (in.hasNext()) {
            System.out.println(turn(in.next(), in.next(), new byte[in.nextInt()], Duration.ofMillis(in.nextLong())));
        }
    }

    private static String turn(String brokers, String topic, byte[] value, Duration length) {
        Map<String, Object> settings = Map.of("bootstrap.servers", brokers);
        try (var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
             var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            var partitions = producer.partitionsFor(topic).stream().map(p -> new TopicPartition(topic, p.partition())).toList();
            consumer.assign(partitions);
            partitions.forEach(consumer::position); // finds the ends before the first record moves them
            long began = System.nanoTime();
            var produced = CompletableFuture.supplyAsync(() -> flood(producer, topic, value, length));
            long consumed = 0;
            while (consumed < produced.getNow(Long.MAX_VALUE)) {
                consumed += consumer.poll(Duration.ofMillis(20)).count();
            }
            return "consumed " + consumed + " in " + (System.nanoTime() - began);
        }
    }

    /** Returns the number of records once all are acknowledged. */
    private static long flood(KafkaProducer<byte[], byte[]> producer, String topic, byte[] value, Duration length) {
        var failure = new CompletableFuture<Long>();
        long records = 0;
        for (long began = System.nanoTime(); System.nanoTime() - began < length.toNanos(); records++) {
            producer.send(new ProducerRecord<>(topic, value), (at, error) -> {
                if (error != null) {
                    failure.completeExceptionally(error);
                }
            });
        }
        producer.flush();
        return failure.getNow(records);
    }
}
