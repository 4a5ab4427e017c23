package io.sandstore.checks.compatibility;

import japicmp.cmp.JApiCmpArchive;
import japicmp.cmp.JarArchiveComparator;
import japicmp.cmp.JarArchiveComparatorOptions;
import japicmp.model.AccessModifier;
import japicmp.model.JApiBehavior;
import japicmp.model.JApiChangeStatus;
import japicmp.model.JApiClass;
import japicmp.model.JApiCompatibility;
import japicmp.model.JApiCompatibilityChange;
import japicmp.model.JApiHasAccessModifier;
import japicmp.model.JApiMethod;
import japicmp.model.JApiParameter;
import java.nio.file.Path;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javassist.CtClass;
import javassist.Modifier;
import javassist.NotFoundException;
import javassist.bytecode.AttributeInfo;
import javassist.bytecode.ByteArray;

/** Lists, with japicmp, the changes between two sets of jars that can break a program. */
final class ApiDiff {

  /** Internal packages are not API, but release 0.3.0 had this class before that rule. */
  private static final String RELEASED_INTERNAL = "io.sandstore.client.internal.Uninterrupted";

  private final SortedSet<String> breaks = new TreeSet<>();

  private ApiDiff() {}

  /**
   * Returns one line per binary or source incompatibility of a public or protected element, such as
   * {@code a.B#run(int) METHOD_REMOVED}.
   */
  static SortedSet<String> breaks(List<Path> before, List<Path> after) throws NotFoundException {
    JarArchiveComparatorOptions options = new JarArchiveComparatorOptions();
    options.setAccessModifier(AccessModifier.PROTECTED);
    options.setNoAnnotations(true);
    options.setClassPathMode(JarArchiveComparatorOptions.ClassPathMode.TWO_SEPARATE_CLASSPATHS);
    options.setOldClassPath(withLibraries(before));
    options.setNewClassPath(withLibraries(after));
    ApiDiff diff = new ApiDiff();
    for (JApiClass type :
        new JarArchiveComparator(options).compare(archives(before), archives(after))) {
      if (type.getOldClass().isPresent() && isVisible(type.getOldClass().get())) {
        diff.add(type);
      }
    }
    return diff.breaks;
  }

  private void add(JApiClass type) {
    String name = type.getFullyQualifiedName();
    if (type.getChangeStatus() == JApiChangeStatus.REMOVED) {
      breaks.add(name + " CLASS_REMOVED");
      return;
    }
    CtClass before = type.getOldClass().orElseThrow();
    CtClass after = type.getNewClass().orElseThrow();
    if (before.getClassFile2().getAttribute("Record") != null
        && !components(before).equals(components(after))) {
      breaks.add(name + " RECORD_COMPONENTS_CHANGED"); // Record patterns no longer compile.
    }
    if (!before.isEnum()
        && !permitted(before).isEmpty()
        && !permitted(before).equals(permitted(after))) {
      breaks.add(name + " PERMITTED_SUBTYPES_CHANGED"); // Switches are no longer exhaustive.
    }
    boolean implementable = isImplementable(type);
    add(name, type, implementable);
    add(name, type.getSuperclass(), implementable);
    type.getInterfaces().forEach(parent -> add(name, parent, implementable));
    Stream.concat(type.getMethods().stream(), type.getConstructors().stream())
        .filter(behavior -> !wasHidden(behavior))
        .forEach(behavior -> add(name + "#" + signature(behavior), behavior, implementable));
    type.getFields().stream()
        .filter(field -> !wasHidden(field))
        .forEach(field -> add(name + "#" + field.getName(), field, implementable));
  }

  private void add(String name, JApiCompatibility element, boolean implementable) {
    for (JApiCompatibilityChange change : element.getCompatibilityChanges()) {
      boolean harmless =
          switch (change.getType()) {
            case METHOD_ADDED_TO_INTERFACE -> !implementable;
            case METHOD_ABSTRACT_NOW_DEFAULT -> true;
            default -> change.isBinaryCompatible() && change.isSourceCompatible();
          };
      if (!harmless) {
        breaks.add(name + " " + change.getType());
      }
    }
  }

  /** Returns the instance fields in order. A record has one for each component and no others. */
  private static List<String> components(CtClass type) {
    return Stream.of(type.getDeclaredFields())
        .filter(field -> !Modifier.isStatic(field.getModifiers()))
        .map(field -> field.getName() + " " + field.getSignature())
        .toList();
  }

  /** Returns the permitted subtypes of a sealed type, or else nothing. */
  private static SortedSet<String> permitted(CtClass type) {
    SortedSet<String> names = new TreeSet<>();
    AttributeInfo attribute = type.getClassFile2().getAttribute("PermittedSubclasses");
    if (attribute != null) {
      byte[] table = attribute.get(); // a count and the constant pool indexes, of 16 bits each
      for (int at = 2; at < table.length; at += 2) {
        names.add(attribute.getConstPool().getClassInfo(ByteArray.readU16bit(table, at)));
      }
    }
    return names;
  }

  private static boolean wasHidden(JApiHasAccessModifier member) {
    return member
        .getAccessModifier()
        .getOldModifier()
        .filter(access -> access.getLevel() < AccessModifier.PROTECTED.getLevel())
        .isPresent();
  }

  /** Only generated code implements a message's interface, which grows with each new field. */
  private static boolean isImplementable(JApiClass type) {
    return !type.getFullyQualifiedName().matches("io\\.sandstore\\.wire\\..*OrBuilder");
  }

  private static boolean isVisible(CtClass type) throws NotFoundException {
    int modifiers = type.getModifiers();
    return (Modifier.isPublic(modifiers) || Modifier.isProtected(modifiers))
        && (!type.getName().contains(".internal.") || type.getName().startsWith(RELEASED_INTERNAL))
        && (type.getDeclaringClass() == null || isVisible(type.getDeclaringClass()));
  }

  private static String signature(JApiBehavior behavior) {
    String name = behavior instanceof JApiMethod ? behavior.getName() : "<init>";
    return behavior.getParameters().stream()
        .map(JApiParameter::getType)
        .map(type -> type.substring(type.lastIndexOf('.') + 1))
        .collect(Collectors.joining(",", name + "(", ")"));
  }

  private static List<String> withLibraries(List<Path> jars) {
    return Stream.concat(jars.stream(), ClassPath.libraries().stream())
        .map(Path::toString)
        .toList();
  }

  private static List<JApiCmpArchive> archives(List<Path> jars) {
    return jars.stream().map(jar -> new JApiCmpArchive(jar.toFile(), "0.0.0")).toList();
  }
}
