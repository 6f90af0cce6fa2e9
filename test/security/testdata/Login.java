// Runs the login attempts from clients_test.go with Kafka's Java client.
import java.io.*;
import java.nio.file.*;
import java.util.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.StringSerializer;

public class Login {
    static final String SECURITY = "org.apache.kafka.common.security.";

    public static void main(String[] args) throws Exception {
        for (String line : new BufferedReader(new InputStreamReader(System.in)).lines().toList()) {
            String[] f = line.split("\t");
            long began = System.currentTimeMillis();
            String result = "ok";
            try (var producer = new KafkaProducer<>(settings(f[0], f[1], f[2]), new StringSerializer(), new StringSerializer())) {
                producer.partitionsFor("orders");
                long end = System.currentTimeMillis() + 1000 * Long.parseLong(f[4]);
                do {
                    for (int partition = 0; partition < 3; partition++) {
                        producer.send(new ProducerRecord<>("orders", partition, null, f[3])).get();
                    }
                    Thread.sleep(50);
                } while (System.currentTimeMillis() < end);
            } catch (Exception e) {
                result = e + ", " + e.getCause();
            }
            System.out.println(System.currentTimeMillis() - began + " " + result);
        }
    }

    static Properties settings(String address, String mechanism, String dir) throws IOException {
        var p = new Properties();
        p.put("bootstrap.servers", address);
        p.put("ssl.truststore.type", "PEM");
        p.put("ssl.truststore.location", dir + "/ca.pem");
        if (mechanism.equals("certificate")) {
            p.put("security.protocol", "SSL");
            p.put("ssl.keystore.type", "PEM");
            p.put("ssl.keystore.certificate.chain", Files.readString(Path.of(dir, "client.pem")));
            p.put("ssl.keystore.key", Files.readString(Path.of(dir, "client.key")));
            return p;
        }
        p.put("security.protocol", "SASL_SSL");
        p.put("sasl.mechanism", mechanism);
        if (mechanism.equals("OAUTHBEARER")) {
            String url = "file://" + dir + "/token";
            System.setProperty("org.apache.kafka.sasl.oauthbearer.allowed.urls", url);
            p.put("sasl.oauthbearer.token.endpoint.url", url);
            p.put("sasl.login.callback.handler.class", SECURITY + "oauthbearer.OAuthBearerLoginCallbackHandler");
            p.put("sasl.jaas.config", SECURITY + "oauthbearer.OAuthBearerLoginModule required;");
            return p;
        }
        String module = mechanism.equals("PLAIN") ? "plain.PlainLoginModule" : "scram.ScramLoginModule";
        String password = Files.readString(Path.of(dir, "password"));
        p.put("sasl.jaas.config", SECURITY + module + " required username=\"alice\" password=\"" + password + "\";");
        return p;
    }
}
