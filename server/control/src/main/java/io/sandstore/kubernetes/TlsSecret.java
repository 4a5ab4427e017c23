package io.sandstore.kubernetes;

import io.sandstore.etcd.EtcdUsers;
import io.sandstore.host.Subject.Role;
import java.util.ArrayList;
import java.util.List;

/**
 * A Secret with one certificate. {@code deploy/flows/secrets.sh} uses the same layout.
 *
 * @param authority the CA's directory in the Secret {@code sandstore-authorities}
 * @param holder the name in the certificate
 */
record TlsSecret(String name, String authority, String holder, Role role) {

  static final String STORE = "store";
  static final String ETCD = "etcd";
  static final TlsSecret ETCD_ROOT =
      new TlsSecret("etcd-cluster-tls", ETCD, EtcdUsers.ROOT, Role.ADMIN);

  /** The optional server certificate of the HTTP ports. Its role grants no access. */
  static final TlsSecret HTTPS =
      new TlsSecret("sandstore-https-tls", STORE, "sandstore-https", Role.GUEST);

  /** Returns the Secrets that a deployment with this many nodes mounts. */
  static List<TlsSecret> all(int nodes) {
    List<TlsSecret> all = new ArrayList<>();
    for (int i = 0; i < nodes; i++) {
      all.add(new TlsSecret("sandstore-" + i + "-tls", STORE, "sandstore-" + i, Role.NODE));
    }
    all.add(new TlsSecret("sandstore-client-tls", STORE, "client", Role.ADMIN));
    all.add(new TlsSecret("sandstore-etcd-tls", ETCD, EtcdUsers.NODES, Role.ADMIN));
    all.add(ETCD_ROOT);
    return all;
  }

  /** Returns the host names in the certificate. Only etcd checks any. */
  List<String> hosts() {
    return authority.equals(STORE)
        ? List.of()
        : List.of(
            "localhost",
            "etcd-cluster",
            "etcd-cluster-0.etcd-cluster",
            "etcd-cluster-1.etcd-cluster",
            "etcd-cluster-2.etcd-cluster");
  }
}
