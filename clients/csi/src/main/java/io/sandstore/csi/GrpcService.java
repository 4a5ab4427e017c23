package io.sandstore.csi;

import com.google.protobuf.Message;
import io.grpc.MethodDescriptor;
import io.grpc.ServerServiceDefinition;
import io.grpc.Status;
import io.grpc.Status.Code;
import io.grpc.protobuf.ProtoUtils;
import io.grpc.stub.ServerCalls;
import io.sandstore.wire.csi.Empty;
import java.io.IOException;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Builds a gRPC service of unary methods from blocking handlers. */
final class GrpcService {
  private static final Logger LOG = LoggerFactory.getLogger(GrpcService.class);

  /** Per method, so that calls that wait for the cluster cannot starve NodeUnpublishVolume. */
  private static final int CALLS_MAX = 64;

  interface Handler<Q> {
    Message handle(Q request) throws IOException;
  }

  private final String name;
  private final ServerServiceDefinition.Builder definition;
  private final Set<String> busy = ConcurrentHashMap.newKeySet();

  GrpcService(String name) {
    this.name = name;
    this.definition = ServerServiceDefinition.builder(name);
  }

  GrpcService constant(String method, Message response) {
    return method(method, Empty.getDefaultInstance(), _ -> response);
  }

  /** Adds a method that fails with ABORTED while another call with the same key is in flight. */
  <Q extends Message> GrpcService exclusive(
      String method, Q prototype, Function<Q, String> keyOf, Handler<Q> handler) {
    return method(
        method,
        prototype,
        request -> {
          String key = keyOf.apply(request);
          if (!busy.add(key)) {
            throw Errors.of(Code.ABORTED, "another call for %s is in flight", Errors.quote(key));
          }
          try {
            return handler.handle(request);
          } finally {
            busy.remove(key);
          }
        });
  }

  <Q extends Message> GrpcService method(String method, Q prototype, Handler<Q> handler) {
    MethodDescriptor<Q, Message> descriptor =
        MethodDescriptor.newBuilder(
                ProtoUtils.marshaller(prototype),
                ProtoUtils.<Message>marshaller(Empty.getDefaultInstance()))
            .setType(MethodDescriptor.MethodType.UNARY)
            .setFullMethodName(name + "/" + method)
            .build();
    Semaphore slots = new Semaphore(CALLS_MAX);
    definition.addMethod(
        descriptor,
        ServerCalls.asyncUnaryCall(
            (request, responses) -> {
              try {
                responses.onNext(admit(slots, handler, request));
                responses.onCompleted();
              } catch (IOException | RuntimeException e) {
                Status status = Errors.statusOf(e);
                LOG.warn(
                    "{} failed with {}: {}",
                    method,
                    status.getCode(),
                    status.getDescription(),
                    status.getCause());
                responses.onError(status.asRuntimeException());
              }
            }));
    return this;
  }

  private static <Q> Message admit(Semaphore slots, Handler<Q> handler, Q request)
      throws IOException {
    if (!slots.tryAcquire()) {
      throw Errors.of(Code.UNAVAILABLE, "%d calls of this method are in flight", CALLS_MAX);
    }
    try {
      return handler.handle(request);
    } finally {
      slots.release();
    }
  }

  ServerServiceDefinition build() {
    return definition.build();
  }
}
