import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/** Prints the offset and the value of each record before an offset, and continues after a batch that it cannot read. */
public class Decode {
    public static void main(String[] args) {
        TopicPartition partition = new TopicPartition(args[1], 0);
        long end = Long.parseLong(args[2]);
        Properties config = new Properties();
        config.put("bootstrap.servers", args[0]);
        config.put("fetch.max.wait.ms", 10);
        try (var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.assign(List.of(partition));
            consumer.seek(partition, 0);
            while (consumer.position(partition) < end) {
                try {
                    for (var record : consumer.poll(Duration.ofSeconds(1))) {
                        byte[] value = record.value() == null ? new byte[0] : record.value();
                        System.out.println(record.offset() + " " + HexFormat.of().formatHex(value));
                    }
                } catch (KafkaException e) {
                    consumer.seek(partition, consumer.position(partition) + 1);
                }
            }
        }
    }
}
