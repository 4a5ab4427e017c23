package io.sandstore.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.rpc.Admission.Kind;
import org.junit.jupiter.api.Test;

/** Who gets in, at the bounds. */
class AdmissionTest {

  private final Admission<String> admission = new Admission<>(new Admission.Places(2, 4, 1, 1));

  private boolean isAdmitted(String link, String address, Kind kind) {
    assertThat(admission.enter(link, address)).isEmpty();
    boolean admitted = admission.admit(link, kind, "").isEmpty();
    if (!admitted) {
      admission.leave(link);
    }
    return admitted;
  }

  @Test
  void theStrangerThatWaitsLongestMakesRoom() {
    assertThat(admission.enter("a", "x")).isEmpty();
    assertThat(admission.enter("b", "x")).isEmpty();
    assertThat(admission.enter("c", "x")).contains("a");
    assertThat(admission.admit("a", Kind.CLIENT, "")).isPresent();
    assertThat(admission.admit("b", Kind.CLIENT, "")).isEmpty();
    assertThat(admission.enter("d", "x")).isEmpty();
    assertThat(admission.count(Kind.STRANGER)).isEqualTo(2);
  }

  @Test
  void aCrowdOfStrangersMakesRoomForOthers() {
    assertThat(admission.enter("node", "y")).isEmpty();
    assertThat(admission.enter("0", "x")).isEmpty();
    for (int i = 1; i < 10; i++) {
      assertThat(admission.enter("" + i, "x")).contains("" + (i - 1));
    }
    assertThat(admission.admit("node", Kind.NODE, "")).isEmpty();
  }

  @Test
  void clientsLeaveRoomForNodesAndOperators() {
    for (int i = 0; i < 3; i++) {
      assertThat(isAdmitted("x" + i, "x", Kind.CLIENT)).isTrue();
    }
    assertThat(isAdmitted("x3", "x", Kind.CLIENT)).isFalse();
    assertThat(admission.isFull()).isFalse();
    assertThat(isAdmitted("y0", "y", Kind.CLIENT)).isTrue();
    assertThat(admission.isFull()).isTrue();
    assertThat(isAdmitted("y1", "y", Kind.CLIENT)).isFalse();
    assertThat(isAdmitted("node", "x", Kind.NODE)).isTrue();
    assertThat(isAdmitted("operator", "x", Kind.OPERATOR)).isTrue();
    assertThat(isAdmitted("another", "x", Kind.OPERATOR)).isFalse();
  }

  @Test
  void eachUserBehindOneAddressGetsThreeQuartersOfWhatTheOthersLeave() {
    Admission<String> node = new Admission<>(Admission.Places.of(4096));
    assertThat(fill(node, "ann")).isEqualTo(2640);
    assertThat(fill(node, "bob")).isEqualTo(660);
    assertThat(fill(node, "")).isEqualTo(165);
    assertThat(node.isFull()).isFalse();

    node.enter("late", "elsewhere");
    assertThat(node.admit("late", Kind.CLIENT, "ann"))
        .contains("'ann' has reached its limit of 2640 connections");
    assertThat(node.replaceableBy("late", "ann")).accepts("ann0").rejects("bob0", "0");
  }

  private static int fill(Admission<String> node, String user) {
    for (int count = 0; ; count++) {
      node.enter(user + count, "x");
      if (node.admit(user + count, Kind.CLIENT, user).isPresent()) {
        node.leave(user + count);
        return count;
      }
    }
  }

  @Test
  void whoLeavesGivesThePlaceBack() {
    for (int round = 0; round < 10; round++) {
      for (int i = 0; i < 3; i++) {
        assertThat(isAdmitted("x" + i, "x", Kind.CLIENT)).isTrue();
      }
      for (int i = 0; i < 3; i++) {
        admission.leave("x" + i);
        admission.leave("x" + i);
      }
      assertThat(admission.count(Kind.CLIENT)).isZero();
    }
  }

  @Test
  void everyKindHasAPlaceHoweverSmallTheProcess() {
    for (int capacity = 1; capacity <= 1024; capacity *= 2) {
      Admission.Places places = Admission.Places.of(capacity);
      for (Kind kind : Kind.values()) {
        assertThat(places.of(kind)).isPositive();
      }
    }
    Admission.Places usual = Admission.Places.of(1024);
    assertThat(usual.strangers() + usual.clients() + usual.operators() + usual.nodes())
        .isEqualTo(1024);
  }

  @Test
  void nodesOfALargeClusterBorrowUpToHalfOfTheClientsPlaces() {
    Admission<Integer> large = new Admission<>(Admission.Places.of(1024));
    for (int link = 0; link < 2000; link++) {
      large.enter(link, "address-" + link);
      if (large
          .admit(link, link < 1000 ? Admission.Kind.NODE : Admission.Kind.CLIENT, "")
          .isPresent()) {
        large.leave(link);
      }
    }
    assertThat(large.count(Admission.Kind.NODE)).isEqualTo(64 + 408);
    assertThat(large.count(Admission.Kind.CLIENT)).isEqualTo(408);
  }
}
