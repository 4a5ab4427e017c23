package io.sandstore.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.host.Proof;
import io.sandstore.host.Subject;
import io.sandstore.host.Subject.Role;
import io.sandstore.wire.Hello;
import org.junit.jupiter.api.Test;

/** What a greeting and a certificate make of a caller; {@link TlsTest} has who is refused. */
class CallerTest {

  private static final Hello CLIENT = Hello.getDefaultInstance();
  private static final Hello OPERATOR = Hello.newBuilder().setOperator(true).build();

  private static Caller of(Hello hello, String uri) throws PosixException {
    return Caller.of(hello, new Proof.Certified(Subject.parse(uri).orElseThrow()));
  }

  @Test
  void aClientsRoleIsItsCertificates() throws Exception {
    for (Role role : new Role[] {Role.ADMIN, Role.OPERATOR, Role.USER, Role.READER}) {
      String uri = "sandstore://sand/%s/ann".formatted(role.word());
      assertThat(of(CLIENT, uri)).isEqualTo(new Caller.Client(role, "ann"));
    }
    assertThat(of(CLIENT, "sandstore://sand/client/ann"))
        .as("made before there were roles")
        .isEqualTo(new Caller.Client(Role.ADMIN, "ann"));
    assertThat(of(CLIENT, "sandstore://sand/node/n-0"))
        .as("a tool beside a node")
        .isEqualTo(new Caller.Client(Role.ADMIN, "n-0"));
    assertThat(Subject.parse("sandstore://sand/king/ann")).isEmpty();
    assertThat(new Subject("sand", Role.ADMIN, "ann").uri())
        .as("as a release before this one reads it")
        .isEqualTo("sandstore://sand/client/ann");
  }

  @Test
  void nobodyCallsItselfAnOperatorWhoIsNone() throws Exception {
    assertThat(of(OPERATOR, "sandstore://sand/operator/olga"))
        .isEqualTo(new Caller.Operator(Role.OPERATOR, "olga"));
    assertThat(of(OPERATOR, "sandstore://sand/user/ann"))
        .isEqualTo(new Caller.Client(Role.USER, "ann"));
  }

  @Test
  void whereNothingIsShownEverybodyMayDoAll() throws Exception {
    assertThat(Caller.of(CLIENT, new Proof.None())).isEqualTo(new Caller.Client(Role.ADMIN, ""));
    assertThat(Caller.of(OPERATOR, new Proof.None()))
        .isEqualTo(new Caller.Operator(Role.ADMIN, ""));
  }
}
