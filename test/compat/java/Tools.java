import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.lang.reflect.InvocationTargetException;
import java.util.Arrays;
import org.apache.kafka.common.utils.internals.Exit;

/**
 * Runs Kafka's command line tools in one JVM, since starting one takes longer than a tool. A line of
 * standard input has the class of a tool and its arguments, separated by tabs. The answer is
 * what the tool prints, and a last line with its exit code.
 */
class Tools {
  static class Exited extends Error {
    Exited() {
      super(null, null, false, false);
    }
  }

  static Integer code; // null: the tool has not exited

  public static void main(String[] none) throws Exception {
    Exit.setExitProcedure(Tools::exit);
    Exit.setHaltProcedure(Tools::exit);
    var out = System.out;
    var in = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = in.readLine()) != null; ) {
      var words = line.split("\t", -1);
      var printed = new ByteArrayOutputStream();
      System.setOut(new PrintStream(printed, true));
      System.setErr(System.out);
      run(words[0], Arrays.copyOfRange(words, 1, words.length));
      System.out.flush();
      printed.writeTo(out);
      out.println("\nexit code " + (code == null ? 0 : code));
      out.flush();
    }
  }

  static void run(String tool, String[] args) throws Exception {
    code = null;
    try {
      Class.forName(tool).getMethod("main", String[].class).invoke(null, (Object) args);
    } catch (InvocationTargetException e) {
      if (!(e.getCause() instanceof Exited) && code == null) {
        code = 1;
        e.getCause().printStackTrace();
      }
    }
  }

  /** Tools may catch what is thrown here and exit again: the first code counts. */
  static void exit(int status, String message) {
    if (message != null) {
      System.err.println(message);
    }
    if (code == null) {
      code = status;
    }
    throw new Exited();
  }
}
