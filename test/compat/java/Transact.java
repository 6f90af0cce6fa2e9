import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.ProducerFencedException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The scenario of TestTransactionalClients for the Java client. */
record Transact(String bootstrap, String name, int count, String groupProtocol) {
  public static void main(String[] args) {
    var scenario = new Transact(args[0], args[1], Integer.parseInt(args[2]), args[3]);
    try (var producer = scenario.fence()) {
      scenario.copy(producer);
    }
    scenario.print();
  }

  /** Returns a producer that has replaced another in the middle of a transaction. */
  KafkaProducer<String, String> fence() {
    try (var zombie = producer()) {
      begin(zombie, List.of("zombie"));
      var producer = producer();
      try {
        zombie.commitTransaction();
      } catch (ProducerFencedException expected) {
        return producer;
      }
      throw new AssertionError("a fenced producer has committed");
    }
  }

  void copy(KafkaProducer<String, String> producer) {
    var source = new TopicPartition(name + "-in", 0);
    try (var consumer = consumer(name, source.topic())) {
      for (int left = count; left > 0; ) {
        var batch = consumer.poll(Duration.ofSeconds(1));
        if (batch.isEmpty()) {
          continue;
        }
        left -= batch.count();
        begin(producer, batch.records(source).stream().map(ConsumerRecord::value).toList());
        producer.sendOffsetsToTransaction(batch.nextOffsets(), consumer.groupMetadata());
        producer.commitTransaction();
        begin(producer, List.of("aborted", "aborted", "aborted"));
        producer.sendOffsetsToTransaction(Map.of(source, new OffsetAndMetadata(1)), consumer.groupMetadata());
        producer.abortTransaction();
      }
    }
  }

  void print() {
    try (var reader = consumer(name + "-reader", name + "-out")) {
      for (int left = count; left > 0; ) {
        var batch = reader.poll(Duration.ofSeconds(1));
        batch.forEach(record -> System.out.println(record.value()));
        left -= batch.count();
      }
    }
  }

  void begin(KafkaProducer<String, String> producer, List<String> values) {
    producer.beginTransaction();
    for (int i = 0; i < values.size(); i++) {
      producer.send(new ProducerRecord<>(name + "-out", i % 3, null, values.get(i)));
    }
    producer.flush();
  }

  KafkaProducer<String, String> producer() {
    Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "transactional.id", name);
    var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
    producer.initTransactions();
    return producer;
  }

  KafkaConsumer<String, String> consumer(String group, String topic) {
    Map<String, Object> config = Map.of(
        "bootstrap.servers", bootstrap, "group.id", group, "group.protocol", groupProtocol,
        "auto.offset.reset", "earliest", "enable.auto.commit", false,
        "isolation.level", "read_committed", "max.poll.records", 10);
    var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of(topic));
    return consumer;
  }
}
