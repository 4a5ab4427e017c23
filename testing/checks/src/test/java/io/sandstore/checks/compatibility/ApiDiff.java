package io.sandstore.checks.compatibility;

import static io.sandstore.checks.compatibility.DocumentedApi.permitted;

import japicmp.cmp.JApiCmpArchive;
import japicmp.cmp.JarArchiveComparator;
import japicmp.cmp.JarArchiveComparatorOptions;
import japicmp.filter.ClassFilter;
import japicmp.model.AccessModifier;
import japicmp.model.JApiBehavior;
import japicmp.model.JApiChangeStatus;
import japicmp.model.JApiClass;
import japicmp.model.JApiCompatibility;
import japicmp.model.JApiCompatibilityChange;
import japicmp.model.JApiCompatibilityChangeType;
import japicmp.model.JApiConstructor;
import japicmp.model.JApiMethod;
import japicmp.model.JApiParameter;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javassist.CtClass;
import javassist.CtMember;
import javassist.Modifier;
import javassist.NotFoundException;

/** Lists, with japicmp, the changes between two sets of jars that can break a program. */
final class ApiDiff {

  private final SortedSet<String> breaks = new TreeSet<>();

  private final DocumentedApi api;

  private ApiDiff(DocumentedApi api) {
    this.api = api;
  }

  /**
   * Returns one line per binary or source incompatibility of a documented element, such as {@code
   * a.B#run(int) METHOD_REMOVED}.
   *
   * @param libraries the other jars that both sides need
   */
  static SortedSet<String> breaks(
      Set<String> named, Path release, List<Path> after, List<Path> libraries)
      throws NotFoundException {
    List<Path> before = List.of(release);
    JarArchiveComparatorOptions options = new JarArchiveComparatorOptions();
    options.setAccessModifier(AccessModifier.PROTECTED);
    options.setNoAnnotations(true);
    options.setClassPathMode(JarArchiveComparatorOptions.ClassPathMode.TWO_SEPARATE_CLASSPATHS);
    options.setOldClassPath(classPath(before, libraries));
    options.setNewClassPath(classPath(after, libraries));
    ApiDiff diff = new ApiDiff(DocumentedApi.of(named, release));
    ClassFilter skipped = type -> diff.api.isUnrelatedMessage(type.getName());
    options.getFilters().getExcludes().add(skipped);
    for (JApiClass type :
        new JarArchiveComparator(options).compare(archives(before), archives(after))) {
      if (diff.api.all().contains(type.getFullyQualifiedName())) {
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
    if (!api.pinsMembersOf(name)) {
      return;
    }
    CtClass before = type.getOldClass().orElseThrow();
    CtClass after = type.getNewClass().orElseThrow();
    // A record that the docs do not name may grow, if it keeps its constructor.
    if (api.named().contains(name)
        && before.getClassFile2().getAttribute("Record") != null
        && !components(before).equals(components(after))) {
      breaks.add(name + " RECORD_COMPONENTS_CHANGED"); // Record patterns no longer compile.
    }
    if (!before.isEnum()
        && !permitted(before).isEmpty()
        && !permitted(before).equals(permitted(after))) {
      breaks.add(name + " PERMITTED_SUBTYPES_CHANGED"); // Switches are no longer exhaustive.
    }
    add(name, type);
    add(name, type.getSuperclass());
    type.getInterfaces().forEach(parent -> add(name, parent));
    Stream.concat(type.getMethods().stream(), type.getConstructors().stream())
        .filter(behavior -> old(behavior).map(DocumentedApi::isOffered).orElse(true))
        .forEach(behavior -> add(name + "#" + signature(behavior), behavior));
    type.getFields().stream()
        .filter(field -> field.getOldFieldOptional().map(DocumentedApi::isOffered).orElse(true))
        .forEach(field -> add(name + "#" + field.getName(), field));
  }

  private void add(String name, JApiCompatibility element) {
    for (JApiCompatibilityChange change : element.getCompatibilityChanges()) {
      boolean harmless =
          change.getType() == JApiCompatibilityChangeType.METHOD_ABSTRACT_NOW_DEFAULT
              || (change.isBinaryCompatible() && change.isSourceCompatible());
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

  private static Optional<? extends CtMember> old(JApiBehavior behavior) {
    return behavior instanceof JApiMethod method
        ? method.getOldMethod()
        : ((JApiConstructor) behavior).getOldConstructor();
  }

  private static String signature(JApiBehavior behavior) {
    String name = behavior instanceof JApiMethod ? behavior.getName() : "<init>";
    return behavior.getParameters().stream()
        .map(JApiParameter::getType)
        .map(type -> type.substring(type.lastIndexOf('.') + 1))
        .collect(Collectors.joining(",", name + "(", ")"));
  }

  private static List<String> classPath(List<Path> jars, List<Path> libraries) {
    return Stream.concat(jars.stream(), libraries.stream()).map(Path::toString).toList();
  }

  private static List<JApiCmpArchive> archives(List<Path> jars) {
    return jars.stream().map(jar -> new JApiCmpArchive(jar.toFile(), "0.0.0")).toList();
  }
}
