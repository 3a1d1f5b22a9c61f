package synod.interop;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.protocol.Errors;

/** The Java client as a driver: drivers.py tells what it is asked and answers. With further arguments, a Copier or a NumberWriter. */
public final class Driver {
  private Driver() {}

  public static void main(String[] words) throws Exception {
    if (words.length > 1) {
      if (words[1].equals("copy")) Copier.run(words);
      else new NumberWriter().run(words);
      return;
    }
    ObjectMapper json = new ObjectMapper();
    PrintStream out = new PrintStream(System.out, true, StandardCharsets.UTF_8);
    Records records = new Records(words[0], json);
    Members members = new Members(words[0], json);
    try (Administration administration = new Administration(words[0], json);
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8))) {
      for (String line = in.readLine(); line != null; line = in.readLine()) {
        JsonNode command = json.readTree(line);
        ObjectNode answer = json.createObjectNode();
        try {
          JsonNode result = records.answer(command);
          if (result == null) result = members.answer(command);
          answer.set("result", result != null ? result : administration.answer(command));
        } catch (ExecutionException | RuntimeException e) {
          Throwable cause = e instanceof ExecutionException ? e.getCause() : e;
          // A transactional producer wraps the error that it has stored.
          while (cause.getClass() == KafkaException.class && cause.getCause() != null) cause = cause.getCause();
          answer.put("error", Errors.forException(cause).code()).put("text", cause.toString());
        }
        out.println(json.writeValueAsString(answer));
      }
    }
  }
}
