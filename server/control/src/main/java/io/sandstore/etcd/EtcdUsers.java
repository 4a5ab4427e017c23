package io.sandstore.etcd;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import io.grpc.Status;
import io.sandstore.wire.etcd.AuthEnableRequest;
import io.sandstore.wire.etcd.AuthResponse;
import io.sandstore.wire.etcd.AuthRoleAddRequest;
import io.sandstore.wire.etcd.AuthRoleGrantPermissionRequest;
import io.sandstore.wire.etcd.AuthUserAddRequest;
import io.sandstore.wire.etcd.AuthUserGrantRoleRequest;
import io.sandstore.wire.etcd.Permission;
import io.sandstore.wire.etcd.UserAddOptions;
import java.io.IOException;
import java.util.List;

/** Creates the users of an etcd that identifies clients by the CN of their certificates. */
public final class EtcdUsers {

  public static final String ROOT = "root";
  public static final String NODES = "sandstore";

  private EtcdUsers() {}

  /**
   * Restricts the nodes' user to the keys below a prefix, and enables authentication. Idempotent.
   *
   * @param etcd connected with the certificate of {@link #ROOT}
   */
  public static void restrictNodes(EtcdClient etcd, String prefix) throws IOException {
    UserAddOptions.Builder noPassword = UserAddOptions.newBuilder().setNoPassword(true);
    for (String name : List.of(ROOT, NODES)) {
      add(
          etcd,
          "UserAdd",
          AuthUserAddRequest.newBuilder().setName(name).setOptions(noPassword).build());
      add(etcd, "RoleAdd", AuthRoleAddRequest.newBuilder().setName(name).build());
      send(
          etcd,
          "UserGrantRole",
          AuthUserGrantRoleRequest.newBuilder().setUser(name).setRole(name).build());
    }
    ByteString first = ByteString.copyFromUtf8(prefix + "/");
    Permission.Builder keys =
        Permission.newBuilder()
            .setType(Permission.Type.READWRITE)
            .setKey(first)
            .setRangeEnd(EtcdClient.after(first));
    send(
        etcd,
        "RoleGrantPermission",
        AuthRoleGrantPermissionRequest.newBuilder().setName(NODES).setPerm(keys).build());
    send(etcd, "AuthEnable", AuthEnableRequest.getDefaultInstance());
  }

  private static void send(EtcdClient etcd, String method, Message request) throws IOException {
    etcd.call("etcdserverpb.Auth/" + method, request, AuthResponse.getDefaultInstance());
  }

  /**
   * Accepts the status for an existing name. If that has another cause, granting the role fails.
   */
  private static void add(EtcdClient etcd, String method, Message request) throws IOException {
    try {
      send(etcd, method, request);
    } catch (IOException e) {
      if (Status.fromThrowable(e).getCode() != Status.Code.FAILED_PRECONDITION) {
        throw e;
      }
    }
  }
}
