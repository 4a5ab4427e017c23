package io.sandstore.profile;

import io.sandstore.component.Component;
import io.sandstore.replication.Profile;
import java.io.IOException;
import java.net.URL;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.ServiceConfigurationError;
import java.util.ServiceLoader;
import java.util.stream.Stream;

/** Finds the providers of one kind of component on the class path. */
final class Providers<P extends Component> {

  private final String key;
  private final Collection<String> builtIn;
  private final List<P> found;

  /**
   * @param key the profile's key that selects this kind
   * @param builtIn its values that need no provider
   */
  Providers(String key, Class<P> kind, Collection<String> builtIn) {
    this.key = key;
    this.builtIn = builtIn;
    try {
      this.found =
          ServiceLoader.load(Component.class).stream()
              .filter(provider -> kind.isAssignableFrom(provider.type()))
              .map(provider -> kind.cast(provider.get()))
              .toList();
    } catch (ServiceConfigurationError | LinkageError e) {
      throw new Refused(
          key,
          "cannot load the components in extensions/: %s%s; correct or remove that jar"
              .formatted(e.getMessage(), e.getCause() == null ? "" : " (" + e.getCause() + ")"));
    }
  }

  /**
   * Returns the provider of this name, or empty for a built-in value.
   *
   * @throws Refused if there is neither, or the name is ambiguous
   */
  Optional<P> named(String name) {
    List<P> matches = found.stream().filter(provider -> name.equals(provider.name())).toList();
    List<String> origins =
        Stream.concat(
                builtIn.contains(name) ? Stream.of("Sand Store itself") : Stream.empty(),
                matches.stream().flatMap(this::origins))
            .toList();
    if (origins.isEmpty()) {
      List<String> names =
          Stream.concat(builtIn.stream(), found.stream().map(Component::name).sorted()).toList();
      throw new Refused(
          key,
          "%s must be %s, not '%s'; for a component of your own, put its jar in extensions/"
              .formatted(key, String.join(" or ", names), name));
    }
    if (origins.size() > 1) {
      throw new Refused(
          key,
          "%s = %s is provided by both %s: remove or rename one"
              .formatted(key, name, String.join(" and ", origins)));
    }
    matches.forEach(this::requireValidNames);
    return matches.stream().findFirst();
  }

  /** Includes other jars in its directory that have the same class: ServiceLoader ignores them. */
  private Stream<String> origins(P provider) {
    Class<?> type = provider.getClass();
    try {
      List<URL> copies =
          Collections.list(
              type.getClassLoader().getResources(type.getName().replace('.', '/') + ".class"));
      return copies.isEmpty()
          ? Stream.of(type.getName())
          : copies.stream()
              .filter(copy -> directory(copy).equals(directory(copies.getFirst())))
              .map(URL::getPath)
              .distinct();
    } catch (IOException e) {
      throw new Refused(key, "cannot read the jar of %s: %s".formatted(type.getName(), e));
    }
  }

  private static String directory(URL classFile) {
    return classFile.getPath().replaceFirst("[^/]*!/.*", "");
  }

  private void requireValidNames(P provider) {
    Stream.concat(
            Stream.of(provider.name()), provider.options().stream().map(Component.Option::name))
        .filter(name -> !Profile.isName(name))
        .findFirst()
        .ifPresent(
            name -> {
              throw new Refused(
                  key,
                  "%s declares the name '%s': use 1 to 32 characters from a-z, 0-9 and -"
                      .formatted(provider.getClass().getName(), name));
            });
  }
}
