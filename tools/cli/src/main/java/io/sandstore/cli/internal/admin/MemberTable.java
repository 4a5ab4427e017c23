package io.sandstore.cli.internal.admin;

import io.sandstore.cli.internal.output.Table;
import io.sandstore.control.MemberView;
import io.sandstore.replication.Configurations;
import io.sandstore.text.internal.Text;
import io.sandstore.wire.Member;
import io.sandstore.wire.MemberStatus;
import java.util.ArrayList;
import java.util.List;

/** Formats the membership part of {@code status}. */
final class MemberTable {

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
    Table table =
        new Table()
            .gap(2)
            .left("MEMBER", 12)
            .left("ROLE", 8)
            .left("STATE", 9)
            .left("ZONE", 14)
            .left("HOST", 14)
            .right("FILL", 5)
            .right("STORED", 9)
            .right("TO MOVE", 9)
            .gap(2)
            .left("");
    for (String name : view.names(member -> true)) {
      MemberStatus status = view.member(name).orElseThrow();
      Member member = status.getMember();
      table.row(
          name,
          Configurations.role(member),
          Configurations.state(member),
          member.getZone().isEmpty() ? "-" : member.getZone(),
          member.getHost().isEmpty() ? "-" : member.getHost(),
          view.node(name).map(node -> Math.round(100 * MemberView.fill(node)) + "%").orElse("-"),
          Text.bytes(status.getBytes()),
          Text.bytes(view.bytesToMove(name)),
          status.getWaitingFor());
    }
    table.lines().forEach(line -> lines.add(line.stripTrailing()));
    return lines;
  }
}
