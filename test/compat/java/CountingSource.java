import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.connect.connector.Task;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.source.ExactlyOnceSupport;
import org.apache.kafka.connect.source.SourceConnector;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.source.SourceTask;

/** Each task writes 1, 2, 3, ... to "counts" under its own key, and resumes at its stored offset. */
public class CountingSource extends SourceConnector {
  @Override public String version() { return "1"; }
  @Override public void start(Map<String, String> config) {}
  @Override public void stop() {}
  @Override public ConfigDef config() { return new ConfigDef(); }
  @Override public Class<? extends Task> taskClass() { return Counter.class; }

  @Override
  public ExactlyOnceSupport exactlyOnceSupport(Map<String, String> config) {
    return ExactlyOnceSupport.SUPPORTED;
  }

  @Override
  public List<Map<String, String>> taskConfigs(int tasks) {
    return IntStream.range(0, tasks).mapToObj(i -> Map.of("key", "task-" + i)).toList();
  }

  public static class Counter extends SourceTask {
    private Map<String, String> partition;
    private long count;

    @Override public String version() { return "1"; }
    @Override public void stop() {}

    @Override
    public void start(Map<String, String> config) {
      partition = Map.of("key", config.get("key"));
      var offset = context.offsetStorageReader().offset(partition);
      count = offset == null ? 0 : (Long) offset.get("count");
    }

    @Override
    public List<SourceRecord> poll() throws InterruptedException {
      Thread.sleep(20);
      var records = new ArrayList<SourceRecord>();
      for (int i = 0; i < 5; i++) {
        count++;
        records.add(new SourceRecord(partition, Map.of("count", count), "counts",
            Schema.STRING_SCHEMA, partition.get("key"), Schema.STRING_SCHEMA, Long.toString(count)));
      }
      return records;
    }
  }
}
