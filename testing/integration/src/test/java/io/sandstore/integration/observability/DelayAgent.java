package io.sandstore.integration.observability;

import java.io.IOException;
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassTransform;
import java.lang.classfile.CodeBuilder;
import java.lang.classfile.CodeElement;
import java.lang.classfile.CodeTransform;
import java.lang.classfile.MethodModel;
import java.lang.constant.ClassDesc;
import java.lang.constant.MethodTypeDesc;
import java.lang.instrument.ClassFileTransformer;
import java.lang.instrument.Instrumentation;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.ProtectionDomain;
import java.time.Duration;
import java.util.jar.Attributes;
import java.util.jar.JarOutputStream;
import java.util.jar.Manifest;
import org.jspecify.annotations.Nullable;

/** A Java agent that makes one method sleep before it starts. */
public record DelayAgent(String type, String method, int parameters, long millis)
    implements ClassFileTransformer {

  /** Returns the option of a JVM that has this class on its class path. */
  static String option(Path directory, String type, String method, int parameters, Duration delay)
      throws IOException {
    Manifest manifest = new Manifest();
    manifest.getMainAttributes().put(Attributes.Name.MANIFEST_VERSION, "1.0");
    manifest.getMainAttributes().putValue("Premain-Class", DelayAgent.class.getName());
    Path jar = directory.resolve("delay-agent.jar");
    new JarOutputStream(Files.newOutputStream(jar), manifest).close();
    return "-javaagent:%s=%s,%s,%d,%d".formatted(jar, type, method, parameters, delay.toMillis());
  }

  public static void premain(String argument, Instrumentation instrumentation) {
    String[] words = argument.split(",", -1);
    instrumentation.addTransformer(
        new DelayAgent(
            words[0].replace('.', '/'),
            words[1],
            Integer.parseInt(words[2]),
            Long.parseLong(words[3])));
  }

  @Override
  public byte @Nullable [] transform(
      ClassLoader loader, String name, Class<?> old, ProtectionDomain domain, byte[] bytes) {
    if (!type.equals(name)) {
      return null;
    }
    CodeTransform sleepFirst =
        new CodeTransform() {
          @Override
          public void atStart(CodeBuilder code) {
            code.loadConstant(millis)
                .invokestatic(
                    ClassDesc.of("java.lang.Thread"), "sleep", MethodTypeDesc.ofDescriptor("(J)V"));
          }

          @Override
          public void accept(CodeBuilder code, CodeElement element) {
            code.with(element);
          }
        };
    ClassFile files = ClassFile.of();
    return files.transformClass(
        files.parse(bytes), ClassTransform.transformingMethodBodies(this::isTarget, sleepFirst));
  }

  private boolean isTarget(MethodModel candidate) {
    return candidate.methodName().equalsString(method)
        && candidate.methodTypeSymbol().parameterCount() == parameters;
  }
}
