// Increments /counter with a conditional write, and then prints every change of it, through any failure of a server.
// docs/reference/clients.md says how to build it. Usage: Example HOST:PORT,HOST:PORT,...
import static java.util.concurrent.TimeUnit.SECONDS;

import com.google.protobuf.ByteString;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.Status;
import io.grpc.StatusException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeoutException;
import synod.v1.CoordinationGrpc;
import synod.v1.CoordinationGrpc.CoordinationBlockingV2Stub;
import synod.v1.CoordinationOuterClass.CallRequest;
import synod.v1.CoordinationOuterClass.Create;
import synod.v1.CoordinationOuterClass.Cursor;
import synod.v1.CoordinationOuterClass.GetData;
import synod.v1.CoordinationOuterClass.NodeData;
import synod.v1.CoordinationOuterClass.OnExisting;
import synod.v1.CoordinationOuterClass.Reply;
import synod.v1.CoordinationOuterClass.Request;
import synod.v1.CoordinationOuterClass.SetData;
import synod.v1.CoordinationOuterClass.WatchRequest;
import synod.v1.CoordinationOuterClass.WatchResponse;

public class Example {
  static final String PATH = "/counter";
  // After OUT_OF_RANGE, read the znode again and watch from that reply's zxid.
  static final Set<Status.Code> FINAL = Set.of(Status.Code.OUT_OF_RANGE, Status.Code.INVALID_ARGUMENT, Status.Code.UNAUTHENTICATED);

  static Reply call(CoordinationBlockingV2Stub server, Request.Builder request) throws StatusException {
    return server.withDeadlineAfter(10, SECONDS).call(CallRequest.newBuilder().setRequest(request).build()).getReply();
  }

  static NodeData number(long value) {
    return NodeData.newBuilder().setValue(ByteString.copyFromUtf8(Long.toString(value))).build();
  }

  /** Returns the zxid of its write. After an error other than BAD_VERSION, the write may have been applied. */
  static long increment(CoordinationBlockingV2Stub server) throws StatusException {
    call(server, Request.newBuilder().setCreate(Create.newBuilder().setPath(PATH).setData(number(0)).setOnExisting(OnExisting.KEEP)));
    while (true) {
      Reply read = call(server, Request.newBuilder().setGetData(GetData.newBuilder().setPath(PATH)));
      long count = Long.parseLong(read.getData().getValue().toStringUtf8());
      // Always set the version: an omitted one means 0, and -1 matches any.
      SetData.Builder set = SetData.newBuilder().setPath(PATH).setData(number(count + 1)).setVersion(read.getStat().getVersion());
      try {
        return call(server, Request.newBuilder().setSetData(set)).getZxid();
      } catch (StatusException error) {
        if (!String.valueOf(error.getStatus().getDescription()).startsWith("BadVersion")) throw error;
      }
    }
  }

  /** Prints the events after the cursor until the stream fails, and returns where to resume. */
  static Cursor follow(CoordinationBlockingV2Stub server, Cursor cursor) throws StatusException, InterruptedException {
    var stream = server.watch(WatchRequest.newBuilder().setPath(PATH).setAfter(cursor).setProgressMs(1000).build());
    try {
      // A paused server never closes the stream, so wait for three progress intervals at most.
      for (WatchResponse response; (response = stream.read(3, SECONDS)) != null; ) {
        response.getEventsList().forEach(event -> System.out.println(event.getType() + " " + event.getZxid()));
        if (!response.hasOldest()) cursor = response.getCursor();
      }
    } catch (TimeoutException silence) {
      stream.cancel("the server is silent", null);
    } catch (StatusException error) {
      if (FINAL.contains(error.getStatus().getCode())) throw error;
    }
    return cursor;
  }

  public static void main(String[] arguments) throws StatusException, InterruptedException {
    if (arguments.length != 1) throw new IllegalArgumentException("usage: Example HOST:PORT,HOST:PORT,...");
    List<CoordinationBlockingV2Stub> servers = new ArrayList<>();
    for (String address : arguments[0].split(",")) {
      servers.add(CoordinationGrpc.newBlockingV2Stub(Grpc.newChannelBuilder(address, InsecureChannelCredentials.create()).build()));
    }
    long zxid = increment(servers.get(0));
    System.out.println("incremented at " + zxid);
    Cursor cursor = Cursor.newBuilder().setZxid(zxid).setOrdinal(0xFFFFFFFF).build(); // after all events of that zxid
    for (int i = 0; ; i = (i + 1) % servers.size()) {
      cursor = follow(servers.get(i), cursor);
      Thread.sleep(100);
    }
  }
}
