import java.time.Duration;
import java.util.Base64;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.RebalanceInProgressException;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Produces and consumes with the default timeouts until it is killed; see program in program_test.go. */
public final class Traffic {
    private static final int PARTITIONS = 3;

    private Traffic() {}

    public static void main(String[] args) {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> System.out.println("failed: " + error));
        var topics = new HashSet<String>();
        for (String pair : List.of(args).subList(3, args.length)) {
            String group = pair.split("=")[0];
            String topic = pair.split("=")[1];
            new Thread(() -> consume(args[0], group, topic)).start();
            if (topics.add(topic)) {
                new Thread(() -> produce(args[0], topic, Integer.parseInt(args[1]), Integer.parseInt(args[2]))).start();
            }
        }
    }

    private static void produce(String brokers, String topic, int rate, int padding) {
        Map<String, Object> settings = Map.of("bootstrap.servers", brokers);
        var random = new Random();
        var bytes = new byte[padding];
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            for (int next = 0; ; next++) {
                int number = next;
                long sent = System.currentTimeMillis();
                random.nextBytes(bytes);
                String value = number + " " + Base64.getEncoder().encodeToString(bytes);
                producer.send(new ProducerRecord<>(topic, number % PARTITIONS, null, value), (at, error) -> {
                    if (error != null) {
                        System.out.println("failed to produce: " + error);
                    } else {
                        System.out.println("acked " + topic + " " + at.partition() + " " + at.offset() + " " + number + " " + sent);
                    }
                });
                LockSupport.parkNanos(1_000_000_000L / rate);
            }
        }
    }

    private static void consume(String brokers, String group, String topic) {
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", brokers, "group.id", group, "auto.offset.reset", "earliest", "enable.auto.commit", false);
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(topic));
            while (true) {
                var records = consumer.poll(Duration.ofSeconds(1));
                records.forEach(r -> System.out.println("read " + topic + " " + r.partition() + " " + r.offset() + " " + r.value().split(" ")[0]));
                try {
                    consumer.commitSync(records.nextOffsets());
                    records.nextOffsets().forEach((at, next) -> System.out.println("committed " + group + " " + at.partition() + " " + next.offset()));
                } catch (CommitFailedException | RebalanceInProgressException | TimeoutException error) {
                    System.err.println(group + ": " + error); // a later commit covers these records
                }
            }
        }
    }
}
