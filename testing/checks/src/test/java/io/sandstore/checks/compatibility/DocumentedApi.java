package io.sandstore.checks.compatibility;

import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javassist.ClassPool;
import javassist.CtClass;
import javassist.CtMember;
import javassist.Modifier;
import javassist.NotFoundException;
import javassist.bytecode.AttributeInfo;
import javassist.bytecode.ByteArray;

/**
 * The types of a release on which a program that follows its user docs can depend.
 *
 * @param named the types that the docs name, by binary name
 * @param all those, and the types that their signatures need
 */
record DocumentedApi(Set<String> named, SortedSet<String> all) {

  private static final Pattern TYPE_IN_SIGNATURE = Pattern.compile("L(io/sandstore/[\\w/$]+)");
  private static final String WIRE = "io.sandstore.wire.";

  /** Follows the signatures of the named types in a release's jar. */
  static DocumentedApi of(Set<String> named, Path jar) throws NotFoundException {
    ClassPool classes = new ClassPool(false);
    classes.appendClassPath(jar.toString());
    SortedSet<String> all = new TreeSet<>();
    Deque<String> pending = new ArrayDeque<>(named);
    while (!pending.isEmpty()) {
      String name = pending.remove();
      CtClass type = classes.get(name);
      if (isVisible(type) && all.add(name) && !name.startsWith(WIRE)) {
        pending.addAll(needs(type));
      }
    }
    return new DocumentedApi(named, all);
  }

  /**
   * Returns whether the members of a type must stay. A wire message that a program only passes on
   * may lose fields.
   */
  boolean pinsMembersOf(String type) {
    return all.contains(type) && (named.contains(type) || !type.startsWith(WIRE));
  }

  /**
   * Returns whether a type is a wire message, or a part of one, that neither belongs to the API nor
   * is a supertype of one that does. Most of the methods in the jars belong to these.
   */
  boolean isUnrelatedMessage(String type) {
    return type.startsWith(WIRE)
        && !all.contains(type)
        && !all.contains(type.replaceFirst("OrBuilder$", ""));
  }

  /** Returns whether a member is public or protected, and not deprecated. */
  static boolean isOffered(CtMember member) {
    return (Modifier.isPublic(member.getModifiers()) || Modifier.isProtected(member.getModifiers()))
        && member.getAttribute("Deprecated") == null;
  }

  /** Returns the permitted subtypes of a sealed type, or else nothing. */
  static SortedSet<String> permitted(CtClass type) {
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

  private static List<String> needs(CtClass type) {
    List<String> names = new ArrayList<>(permitted(type));
    names.add(type.getClassFile2().getSuperclass());
    names.addAll(List.of(type.getClassFile2().getInterfaces()));
    Stream.<CtMember>concat(
            Stream.of(type.getDeclaredBehaviors()), Stream.of(type.getDeclaredFields()))
        .filter(DocumentedApi::isOffered)
        .flatMap(
            member ->
                TYPE_IN_SIGNATURE
                    .matcher(member.getSignature() + member.getGenericSignature())
                    .results())
        .forEach(match -> names.add(match.group(1).replace('/', '.')));
    return names.stream().filter(name -> name.startsWith("io.sandstore.")).toList();
  }

  private static boolean isVisible(CtClass type) {
    return (Modifier.isPublic(type.getModifiers()) || Modifier.isProtected(type.getModifiers()))
        && !type.getName().contains(".internal.");
  }
}
