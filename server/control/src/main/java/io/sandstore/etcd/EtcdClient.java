package io.sandstore.etcd;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import io.grpc.CallOptions;
import io.grpc.ManagedChannel;
import io.grpc.MethodDescriptor;
import io.grpc.MethodDescriptor.MethodType;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.protobuf.ProtoUtils;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.StreamObserver;
import io.sandstore.wire.etcd.Compare;
import io.sandstore.wire.etcd.KeyValue;
import io.sandstore.wire.etcd.LeaseGrantRequest;
import io.sandstore.wire.etcd.LeaseGrantResponse;
import io.sandstore.wire.etcd.LeaseKeepAliveRequest;
import io.sandstore.wire.etcd.LeaseKeepAliveResponse;
import io.sandstore.wire.etcd.LeaseRevokeRequest;
import io.sandstore.wire.etcd.LeaseRevokeResponse;
import io.sandstore.wire.etcd.PutRequest;
import io.sandstore.wire.etcd.PutResponse;
import io.sandstore.wire.etcd.RangeRequest;
import io.sandstore.wire.etcd.RangeResponse;
import io.sandstore.wire.etcd.RequestOp;
import io.sandstore.wire.etcd.TxnRequest;
import io.sandstore.wire.etcd.TxnResponse;
import java.io.Closeable;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * Calls etcd, the endpoint that answered last first. Every call has a deadline and is tried once at
 * each endpoint: whoever repeats one knows whether it may run twice. Thread-safe.
 */
public final class EtcdClient implements Closeable {

  private static final String KV = "etcdserverpb.KV/";
  private static final String LEASE = "etcdserverpb.Lease/";

  private final List<Endpoint> endpoints;
  private final Duration limit;
  private volatile int preferred;

  /** For endpoints without TLS. */
  public EtcdClient(List<String> endpoints, Duration limit) {
    this(endpoints, Path.of(""), limit);
  }

  /**
   * Dials when first used.
   *
   * @param endpoints {@code https://host:port} or {@code http://host:port}, at least one
   * @param certificates directory of what is shown to and believed of those with TLS
   * @param limit how long a call may take at one endpoint
   */
  public EtcdClient(List<String> endpoints, Path certificates, Duration limit) {
    if (endpoints.isEmpty()) {
      throw new IllegalArgumentException("no etcd endpoint is configured");
    }
    this.limit = limit;
    this.endpoints =
        endpoints.stream().map(each -> new Endpoint(URI.create(each), certificates)).toList();
  }

  /**
   * A key's value.
   *
   * @param revision at which it was set
   */
  public record Entry(long revision, String value) {}

  /** The value of a key, with its revision. */
  public Optional<Entry> entry(String key) throws IOException {
    return entry(range(rangeRequest(key)));
  }

  /** The value of a key. */
  public Optional<String> get(String key) throws IOException {
    return entry(key).map(Entry::value);
  }

  /** Values by key, of all keys that begin with a prefix; at most {@code max}. */
  public Map<String, String> list(String prefix, int max) throws IOException {
    ByteString from = bytes(prefix);
    RangeRequest request =
        RangeRequest.newBuilder().setKey(from).setRangeEnd(after(from)).setLimit(max).build();
    Map<String, String> values = new TreeMap<>();
    for (KeyValue kv : range(request).getKvsList()) {
      values.put(kv.getKey().toStringUtf8(), kv.getValue().toStringUtf8());
    }
    return values;
  }

  /** The first key behind all that begin with a prefix. */
  static ByteString after(ByteString prefix) {
    byte[] end = prefix.toByteArray();
    end[end.length - 1]++; // our prefixes end with '/'
    return ByteString.copyFrom(end);
  }

  /**
   * Sets a key.
   *
   * @param lease the key goes with it; 0: it stays
   * @throws LeaseLostException if the lease is over
   */
  public void put(String key, String value, long lease) throws IOException {
    call(KV + "Put", putRequest(key, value, lease), PutResponse.getDefaultInstance());
  }

  /**
   * Sets a key if it was last changed at a revision; {@code 0}: if there is no such key.
   *
   * @return what it is now: as it was set, or as somebody else left it
   */
  public Optional<Entry> compareAndSet(String key, long revision, String value) throws IOException {
    TxnRequest request =
        TxnRequest.newBuilder()
            .addCompare(
                Compare.newBuilder()
                    .setKey(bytes(key))
                    .setTarget(Compare.CompareTarget.MOD)
                    .setResult(Compare.CompareResult.EQUAL)
                    .setModRevision(revision))
            .addSuccess(RequestOp.newBuilder().setRequestPut(putRequest(key, value, 0)))
            .addSuccess(RequestOp.newBuilder().setRequestRange(rangeRequest(key)))
            .addFailure(RequestOp.newBuilder().setRequestRange(rangeRequest(key)))
            .build();
    TxnResponse answer = call(KV + "Txn", request, TxnResponse.getDefaultInstance());
    return entry(answer.getResponses(answer.getResponsesCount() - 1).getResponseRange());
  }

  private RangeResponse range(RangeRequest request) throws IOException {
    return call(KV + "Range", request, RangeResponse.getDefaultInstance());
  }

  private static RangeRequest rangeRequest(String key) {
    return RangeRequest.newBuilder().setKey(bytes(key)).build();
  }

  private static Optional<Entry> entry(RangeResponse answer) {
    return answer.getKvsList().stream()
        .findFirst()
        .map(kv -> new Entry(kv.getModRevision(), kv.getValue().toStringUtf8()));
  }

  private static PutRequest putRequest(String key, String value, long lease) {
    return PutRequest.newBuilder()
        .setKey(bytes(key))
        .setValue(bytes(value))
        .setLease(lease)
        .build();
  }

  /** Begins a lease. */
  public long grant(Duration ttl) throws IOException {
    LeaseGrantRequest request = LeaseGrantRequest.newBuilder().setTTL(ttl.toSeconds()).build();
    return call(LEASE + "LeaseGrant", request, LeaseGrantResponse.getDefaultInstance()).getID();
  }

  /**
   * Extends a lease by its whole time, once.
   *
   * @throws LeaseLostException if it is over
   */
  public void keepAlive(long lease) throws IOException {
    CompletableFuture<LeaseKeepAliveResponse> first = new CompletableFuture<>();
    Endpoint endpoint = endpoints.get(preferred);
    LeaseKeepAliveRequest request = LeaseKeepAliveRequest.newBuilder().setID(lease).build();
    LeaseKeepAliveResponse prototype = LeaseKeepAliveResponse.getDefaultInstance();
    var method = method(MethodType.BIDI_STREAMING, LEASE + "LeaseKeepAlive", request, prototype);
    StreamObserver<Message> requests =
        ClientCalls.asyncBidiStreamingCall(
            endpoint.channel().newCall(method, options()), new FirstAnswer(first));
    requests.onNext(request);
    try {
      if (first.get(limit.toMillis(), TimeUnit.MILLISECONDS).getTTL() <= 0) {
        throw new LeaseLostException();
      }
    } catch (ExecutionException | TimeoutException e) {
      endpoint.hangUp();
      preferred = (preferred + 1) % endpoints.size();
      throw new IOException("etcd is unavailable: " + reason(e), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("interrupted", e);
    } finally {
      requests.onCompleted();
    }
  }

  private record FirstAnswer(CompletableFuture<LeaseKeepAliveResponse> first)
      implements StreamObserver<LeaseKeepAliveResponse> {
    @Override
    public void onNext(LeaseKeepAliveResponse answer) {
      first.complete(answer);
    }

    @Override
    public void onError(Throwable failure) {
      first.completeExceptionally(failure);
    }

    @Override
    public void onCompleted() {
      first.completeExceptionally(new IOException("the lease keep-alive stream closed"));
    }
  }

  /** Ends a lease, and with it the keys that were put under it. */
  public void revoke(long lease) throws IOException {
    LeaseRevokeRequest request = LeaseRevokeRequest.newBuilder().setID(lease).build();
    call(LEASE + "LeaseRevoke", request, LeaseRevokeResponse.getDefaultInstance());
  }

  /** Calls a gRPC method whose response has the type of {@code prototype}. */
  <A extends Message> A call(String name, Message request, A prototype) throws IOException {
    MethodDescriptor<Message, A> method = method(MethodType.UNARY, name, request, prototype);
    StatusRuntimeException last = null;
    for (int i = 0; i < endpoints.size(); i++) {
      int chosen = (preferred + i) % endpoints.size();
      ManagedChannel channel = endpoints.get(chosen).channel();
      try {
        A answer = ClientCalls.blockingUnaryCall(channel, method, options(), request);
        preferred = chosen;
        return answer;
      } catch (StatusRuntimeException e) {
        if (e.getStatus().getCode() == Status.Code.NOT_FOUND) {
          throw new LeaseLostException();
        }
        if (e.getStatus().getCode() == Status.Code.PERMISSION_DENIED) {
          throw new IOException(
              "etcd denied access: grant the user in the certificate's CN access to this key", e);
        }
        // A server that vanished without a word leaves a connection that looks open for a quarter
        // of an hour: the next call looks the name up and dials anew.
        endpoints.get(chosen).hangUp();
        last = e;
      }
    }
    throw new IOException("etcd is unavailable: " + reason(last), last);
  }

  private static <A extends Message> MethodDescriptor<Message, A> method(
      MethodType type, String name, Message request, A prototype) {
    return MethodDescriptor.newBuilder(
            ProtoUtils.marshaller(request), ProtoUtils.marshaller(prototype))
        .setType(type)
        .setFullMethodName(name)
        .build();
  }

  private CallOptions options() {
    return CallOptions.DEFAULT.withDeadlineAfter(limit.toMillis(), TimeUnit.MILLISECONDS);
  }

  private static String reason(@org.jspecify.annotations.Nullable Throwable e) {
    Throwable cause = e != null && e.getCause() != null ? e.getCause() : e;
    return cause == null || cause.getMessage() == null ? "timed out" : cause.getMessage();
  }

  private static ByteString bytes(String text) {
    return ByteString.copyFromUtf8(text);
  }

  @Override
  public void close() {
    endpoints.forEach(Endpoint::close);
  }
}
