package io.sandstore.cli.internal.admin;

import io.sandstore.text.internal.Text;
import io.sandstore.control.MemberView;
import io.sandstore.replication.Configurations;
import io.sandstore.wire.Member;
import io.sandstore.wire.MemberStatus;
import java.util.ArrayList;
import java.util.List;

/** Formats the membership part of {@code status}. */
final class MemberTable {

  private static final String ROW = "  %-12s %-8s %-9s %-14s %-14s %5s %9s %9s  %s";

  private MemberTable() {}

  /** Returns no lines for a cluster whose members cannot change. */
  static List<String> lines(MemberView view) {
    if (view.source().getVotersWanted() == 0) {
      return List.of();
    }
    List<String> lines = new ArrayList<>();
    lines.add(
        "%d members, %d voters, %s to move"
            .formatted(
                view.members().size(),
                view.names(member -> !member.getLearner()).size(),
                Text.bytes(view.bytesToMove())));
    lines.add(
        ROW.formatted("MEMBER", "ROLE", "STATE", "ZONE", "HOST", "FILL", "STORED", "TO MOVE", "")
            .stripTrailing());
    for (String name : view.names(member -> true)) {
      MemberStatus status = view.member(name).orElseThrow();
      Member member = status.getMember();
      lines.add(
          ROW.formatted(
                  name,
                  Configurations.role(member),
                  Configurations.state(member),
                  member.getZone().isEmpty() ? "-" : member.getZone(),
                  member.getHost().isEmpty() ? "-" : member.getHost(),
                  view.node(name)
                      .map(node -> Math.round(100 * MemberView.fill(node)) + "%")
                      .orElse("-"),
                  Text.bytes(status.getBytes()),
                  Text.bytes(view.bytesToMove(name)),
                  status.getWaitingFor())
              .stripTrailing());
    }
    return lines;
  }
}
