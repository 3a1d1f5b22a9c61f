package synod.interop;

import java.lang.reflect.Method;
import java.nio.charset.StandardCharsets;

/** Runs the tool whose class is the argument once for each line of standard input, which has its arguments between tabs. */
public final class Tool {
  private Tool() {}

  public static void main(String[] arguments) throws Exception {
    Method main = Class.forName(arguments[0]).getMethod("main", String[].class);
    for (String line : new String(System.in.readAllBytes(), StandardCharsets.UTF_8).split("\n")) {
      main.invoke(null, (Object) line.split("\t"));
      System.out.println("=====");
    }
  }
}
