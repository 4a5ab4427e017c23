package io.sandstore.host.internal;

/** Chooses between Linux's own interfaces and the portable code that macOS runs. */
public final class Platform {

  /** Tests set this system property to true to run the portable code on Linux. */
  public static final String PORTABLE = "sandstore.portable";

  static final boolean LINUX = System.getProperty("os.name", "").equals("Linux");

  private Platform() {}

  public static boolean usesLinuxInterfaces() {
    return LINUX && !Boolean.getBoolean(PORTABLE);
  }
}
