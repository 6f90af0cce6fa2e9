import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.testcontainers.containers.Network;
import org.testcontainers.kafka.ConfluentKafkaContainer;
import org.testcontainers.kafka.KafkaContainer;
import org.testcontainers.utility.DockerImageName;

/** Starts the image with each class of the Testcontainers module, produces a record, and prints what a group consumes. */
public final class RoundTrip {
  private RoundTrip() {}

  public static void main(String[] args) throws Exception {
    var image = DockerImageName.parse("quorate:latest").asCompatibleSubstituteFor("apache/kafka");
    try (var kafka = new KafkaContainer(image)) {
      kafka.start();
      roundTrip(kafka.getBootstrapServers());
    }
    var confluent = image.asCompatibleSubstituteFor("confluentinc/cp-kafka");
    try (var network = Network.newNetwork();
        var kafka = new ConfluentKafkaContainer(confluent).withNetwork(network).withListener("kafka:19092")) {
      kafka.start();
      roundTrip(kafka.getBootstrapServers());
      var listed = kafka.execInContainer("kafka-topics", "--bootstrap-server", "kafka:19092", "--list", "--exclude-internal");
      System.out.print("listed " + listed.getStdout() + listed.getStderr());
    }
    deprecated(confluent);
  }

  /** The class that most existing tests use. It starts a ZooKeeper beside the broker. */
  @SuppressWarnings("deprecation")
  private static void deprecated(DockerImageName image) throws ExecutionException, InterruptedException {
    try (var kafka = new org.testcontainers.containers.KafkaContainer(image)) {
      kafka.start();
      roundTrip(kafka.getBootstrapServers());
    }
  }

  private static void roundTrip(String servers) throws ExecutionException, InterruptedException {
    Map<String, Object> producing = Map.of("bootstrap.servers", servers);
    try (var producer = new KafkaProducer<>(producing, new StringSerializer(), new StringSerializer())) {
      producer.send(new ProducerRecord<>("orders", "hello")).get();
    }
    Map<String, Object> consuming = Map.of("bootstrap.servers", servers, "group.id", "shop", "auto.offset.reset", "earliest");
    try (var consumer = new KafkaConsumer<>(consuming, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of("orders"));
      for (var record : consumer.poll(Duration.ofMinutes(3))) {
        System.out.println("consumed " + record.value());
      }
    }
  }
}
