package io.sandstore.sim;

import io.sandstore.component.EvictionPolicy;
import java.util.Map;

/** An eviction policy for tests, which has a fault for one size. */
public final class LargestFirst implements EvictionPolicy.Provider {

  public static final int FAILS_FOR_BYTES = 59_999;

  @Override
  public String name() {
    return "largest";
  }

  @Override
  public String description() {
    return "the largest file is evicted first";
  }

  @Override
  public EvictionPolicy open(Map<String, String> options) {
    return (bytes, _) -> {
      if (bytes == FAILS_FOR_BYTES) {
        throw new ArithmeticException("a fault in the policy");
      }
      return bytes;
    };
  }
}
