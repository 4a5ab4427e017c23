package io.sandstore.sim.component;

import io.sandstore.component.Component;
import java.util.List;

/** A component named {@code faulty}, which is correct unless its option selects a fault. */
abstract class FaultProvider implements Component {

  @Override
  public String name() {
    return "faulty";
  }

  @Override
  public String description() {
    return "breaks one rule, for the tests of the check";
  }

  @Override
  public List<Option> options() {
    return List.of(new Option("fault", "none", "the fault to inject"));
  }

  public int formatVersion() {
    return 1;
  }
}
