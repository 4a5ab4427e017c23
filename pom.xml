<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <groupId>io.sandstore</groupId>
  <artifactId>sandstore</artifactId>
  <version>0.5.0</version>
  <packaging>pom</packaging>
  <name>Sand Store</name>
  <description>A distributed file store whose architecture is a choice.</description>

  <licenses><license><name>MIT</name></license></licenses>

  <modules>
    <module>core/wire</module>
    <module>core/base</module>
    <module>core/replication</module>
    <module>core/crash</module>
    <module>core/web</module>
    <module>server/raft</module>
    <module>server/blocks</module>
    <module>server/chain</module>
    <module>server/rocksdb</module>
    <module>server/zstd</module>
    <module>server/profiles</module>
    <module>server/namespace</module>
    <module>server/node</module>
    <module>server/control</module>
    <module>clients/client</module>
    <module>clients/trees</module>
    <module>clients/workspaces</module>
    <module>clients/mount</module>
    <module>clients/backup</module>
    <module>clients/s3</module>
    <module>clients/mcp</module>
    <module>clients/csi</module>
    <module>clients/console</module>
    <module>tools/bench</module>
    <module>tools/devcluster</module>
    <module>tools/manifests</module>
    <module>tools/cli</module>
    <module>tools/generators</module>
    <module>tools/experiment</module>
    <module>testing/testkit</module>
    <module>testing/sim</module>
    <module>testing/integration</module>
    <module>testing/chaos</module>
    <module>testing/checks</module>
    <module>deploy</module>
  </modules>

  <properties>
    <maven.compiler.release>25</maven.compiler.release>
    <maven.compiler.failOnWarning>true</maven.compiler.failOnWarning>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <project.build.outputTimestamp>2026-01-01T00:00:00Z</project.build.outputTimestamp>
    <protobuf.version>4.37.1</protobuf.version>
    <errorprone.version>2.54.0</errorprone.version>
    <nullaway.version>0.14.4</nullaway.version>
    <bouncycastle.version>1.87</bouncycastle.version>
    <grpc.version>1.86.0</grpc.version>
    <prometheus.version>1.10.0</prometheus.version>
    <slf4j.version>2.0.20</slf4j.version>
    <awssdk.version>2.61.10</awssdk.version>
    <!-- Tags of tests: see docs/internals/testing.md. -->
    <test.groups/>
    <test.excluded>long</test.excluded>
    <!-- C2 takes more CPU time than it saves, except in modules with simulations or large inputs, and there only with limited inlining. -->
    <test.compiler>-XX:TieredStopAtLevel=1</test.compiler>
    <test.compiler.c2>-XX:FreqInlineSize=60 -XX:InlineSmallCode=800 -XX:MaxInlineLevel=7 -XX:LoopOptsCount=5</test.compiler.c2>
    <test.pages/>
    <test.unknownOptions/>
    <test.memory>-Xmx1g</test.memory>
    <!-- For modules that run for minutes: a small heap, metaspace or code cache causes full collections. -->
    <test.memory.presized>-Xms1g -XX:MetaspaceSize=256m -XX:ReservedCodeCacheSize=240m</test.memory.presized>
    <argLine>${test.unknownOptions} ${test.compiler} ${test.pages} ${test.memory} -XX:+UseSerialGC --enable-native-access=ALL-UNNAMED --add-opens=java.base/java.lang=ALL-UNNAMED -Djdk.trackAllThreads=false -XX:+ExitOnOutOfMemoryError -Dlogback.configurationFile=${maven.multiModuleProjectDirectory}/testing/logback-test.xml</argLine>
  </properties>

  <dependencyManagement>
    <dependencies>
      <dependency><groupId>com.google.protobuf</groupId><artifactId>protobuf-java</artifactId><version>${protobuf.version}</version></dependency>
      <!-- Not grpc-netty-shaded, whose Netty gets security fixes only with the next release of gRPC. -->
      <dependency><groupId>io.grpc</groupId><artifactId>grpc-netty</artifactId><version>${grpc.version}</version></dependency>
      <dependency><groupId>io.netty</groupId><artifactId>netty-bom</artifactId><version>4.2.22.Final</version><type>pom</type><scope>import</scope></dependency>
      <!-- gRPC asks for a version with CVE-2026-102554. -->
      <dependency><groupId>com.google.guava</groupId><artifactId>guava</artifactId><version>33.8.0-jre</version></dependency>
      <dependency><groupId>io.grpc</groupId><artifactId>grpc-stub</artifactId><version>${grpc.version}</version></dependency>
      <dependency><groupId>io.grpc</groupId><artifactId>grpc-protobuf</artifactId><version>${grpc.version}</version></dependency>
      <dependency><groupId>io.prometheus</groupId><artifactId>prometheus-metrics-core</artifactId><version>${prometheus.version}</version></dependency>
      <dependency><groupId>io.prometheus</groupId><artifactId>prometheus-metrics-instrumentation-jvm</artifactId><version>${prometheus.version}</version></dependency>
      <dependency><groupId>io.prometheus</groupId><artifactId>prometheus-metrics-exposition-textformats</artifactId><version>${prometheus.version}</version></dependency>
      <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId><version>${slf4j.version}</version></dependency>
      <dependency><groupId>ch.qos.logback</groupId><artifactId>logback-classic</artifactId><version>1.6.10</version></dependency>
      <!-- The MCP library asks for a release candidate. -->
      <dependency><groupId>io.projectreactor</groupId><artifactId>reactor-core</artifactId><version>3.9.1</version></dependency>
      <dependency><groupId>org.eclipse.jetty</groupId><artifactId>jetty-server</artifactId><version>12.1.16</version></dependency>
      <dependency><groupId>org.snakeyaml</groupId><artifactId>snakeyaml-engine</artifactId><version>3.2</version></dependency>
      <dependency><groupId>org.eclipse.jgit</groupId><artifactId>org.eclipse.jgit</artifactId><version>8.0.0.202612020050-r</version></dependency>
      <dependency><groupId>info.picocli</groupId><artifactId>picocli</artifactId><version>4.7.7</version></dependency>
      <dependency><groupId>org.apache.commons</groupId><artifactId>commons-compress</artifactId><version>1.28.0</version></dependency>
      <dependency><groupId>commons-io</groupId><artifactId>commons-io</artifactId><version>2.22.0</version></dependency>
      <dependency><groupId>com.github.luben</groupId><artifactId>zstd-jni</artifactId><version>1.6.0-3</version></dependency>
      <dependency><groupId>org.rocksdb</groupId><artifactId>rocksdbjni</artifactId><version>11.14.0</version></dependency>
      <dependency><groupId>org.conscrypt</groupId><artifactId>conscrypt-openjdk-uber</artifactId><version>2.10.0</version></dependency>
      <dependency><groupId>org.bouncycastle</groupId><artifactId>bcpkix-jdk18on</artifactId><version>${bouncycastle.version}</version></dependency>
      <dependency><groupId>org.bouncycastle</groupId><artifactId>bcprov-jdk18on</artifactId><version>${bouncycastle.version}</version></dependency>
      <dependency><groupId>org.bouncycastle</groupId><artifactId>bcutil-jdk18on</artifactId><version>${bouncycastle.version}</version></dependency>
      <dependency>
        <groupId>com.google.crypto.tink</groupId><artifactId>tink</artifactId><version>1.24.0</version>
        <!-- Only for keysets in JSON. -->
        <exclusions><exclusion><groupId>com.google.code.gson</groupId><artifactId>gson</artifactId></exclusion></exclusions>
      </dependency>
      <dependency><groupId>org.hdrhistogram</groupId><artifactId>HdrHistogram</artifactId><version>2.2.2</version></dependency>
      <dependency><groupId>com.fasterxml.jackson.core</groupId><artifactId>jackson-databind</artifactId><version>2.23.1</version></dependency>
      <dependency><groupId>org.jspecify</groupId><artifactId>jspecify</artifactId><version>1.0.1</version></dependency>
      <dependency><groupId>com.google.errorprone</groupId><artifactId>error_prone_annotations</artifactId><version>${errorprone.version}</version></dependency>
      <dependency>
        <groupId>software.amazon.awssdk</groupId><artifactId>s3</artifactId><version>${awssdk.version}</version>
        <exclusions>
          <exclusion><groupId>software.amazon.awssdk</groupId><artifactId>netty-nio-client</artifactId></exclusion>
          <exclusion><groupId>software.amazon.awssdk</groupId><artifactId>apache-client</artifactId></exclusion>
          <exclusion><groupId>software.amazon.awssdk</groupId><artifactId>apache5-client</artifactId></exclusion>
        </exclusions>
      </dependency>
      <dependency><groupId>software.amazon.awssdk</groupId><artifactId>url-connection-client</artifactId><version>${awssdk.version}</version></dependency>
      <dependency><groupId>org.junit</groupId><artifactId>junit-bom</artifactId><version>6.1.3</version><type>pom</type><scope>import</scope></dependency>
      <dependency><groupId>org.assertj</groupId><artifactId>assertj-core</artifactId><version>3.27.7</version></dependency>
      <dependency><groupId>com.code-intelligence</groupId><artifactId>jazzer-junit</artifactId><version>0.30.0</version></dependency>
      <dependency><groupId>com.tngtech.archunit</groupId><artifactId>archunit</artifactId><version>1.5.1</version></dependency>
    </dependencies>
  </dependencyManagement>

  <dependencies>
    <dependency><groupId>org.jspecify</groupId><artifactId>jspecify</artifactId></dependency>
    <dependency><groupId>com.google.errorprone</groupId><artifactId>error_prone_annotations</artifactId></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId></dependency>
    <dependency><groupId>org.junit.jupiter</groupId><artifactId>junit-jupiter</artifactId><scope>test</scope></dependency>
    <dependency><groupId>org.assertj</groupId><artifactId>assertj-core</artifactId><scope>test</scope></dependency>
    <dependency><groupId>ch.qos.logback</groupId><artifactId>logback-classic</artifactId><scope>test</scope></dependency>
  </dependencies>

  <profiles>
    <profile>
      <!-- Attaches sources and Javadoc: for 'make install-client' and 'make install-sdk'. -->
      <id>publish</id>
      <build>
        <plugins>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId>
            <artifactId>maven-source-plugin</artifactId>
            <version>3.5.0</version>
            <executions><execution><goals><goal>jar-no-fork</goal></goals></execution></executions>
          </plugin>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId>
            <artifactId>maven-javadoc-plugin</artifactId>
            <version>3.12.0</version>
            <configuration>
              <doclint>none</doclint>
              <legacyMode>true</legacyMode>
              <detectOfflineLinks>false</detectOfflineLinks>
              <excludePackageNames>io.sandstore.client.internal:io.sandstore.host.internal:io.sandstore.rpc.internal:io.sandstore.wire.etcd:io.sandstore.wire.csi</excludePackageNames>
            </configuration>
            <executions><execution><goals><goal>jar</goal></goals></execution></executions>
          </plugin>
        </plugins>
      </build>
    </profile>
    <profile>
      <!-- Brings a whole Hadoop: only for 'make compare'. -->
      <id>compare</id>
      <modules><module>testing/compare</module></modules>
    </profile>
    <profile>
      <!-- Brings programs of others: only for 'make programs'. -->
      <id>programs</id>
      <modules><module>testing/compare/programs</module></modules>
    </profile>
    <profile>
      <!-- Brings a Hadoop and its S3A: only for 'make hadoop'. -->
      <id>hadoop</id>
      <modules><module>testing/compare/hadoop</module></modules>
    </profile>
    <profile>
      <!-- A newer JDK may have new warnings and lack a tuning option. On JDK 25, both remain errors. -->
      <id>newer-jdk</id>
      <activation><jdk>[26,)</jdk></activation>
      <properties>
        <maven.compiler.failOnWarning>false</maven.compiler.failOnWarning>
        <test.unknownOptions>-XX:+IgnoreUnrecognizedVMOptions</test.unknownOptions>
      </properties>
    </profile>
    <profile>
      <!-- The compiler plugins of testing/lint.sh. -->
      <id>linters</id>
      <dependencies>
        <dependency><groupId>com.google.errorprone</groupId><artifactId>error_prone_core</artifactId><version>${errorprone.version}</version></dependency>
        <dependency><groupId>com.uber.nullaway</groupId><artifactId>nullaway</artifactId><version>${nullaway.version}</version></dependency>
      </dependencies>
    </profile>
  </profiles>

  <build>
    <pluginManagement>
      <plugins>
        <plugin><groupId>org.apache.maven.plugins</groupId><artifactId>maven-antrun-plugin</artifactId><version>3.2.0</version></plugin>
        <plugin><groupId>org.apache.maven.plugins</groupId><artifactId>maven-clean-plugin</artifactId><version>3.5.0</version></plugin>
        <plugin><groupId>org.apache.maven.plugins</groupId><artifactId>maven-resources-plugin</artifactId><version>3.5.0</version></plugin>
        <plugin><groupId>org.apache.maven.plugins</groupId><artifactId>maven-jar-plugin</artifactId><version>3.5.1</version></plugin>
        <plugin><groupId>org.apache.maven.plugins</groupId><artifactId>maven-dependency-plugin</artifactId><version>3.11.0</version></plugin>
        <plugin>
          <!-- Installs a module's npm.package into target/npm, from which the module takes resources. -->
          <groupId>org.codehaus.mojo</groupId>
          <artifactId>exec-maven-plugin</artifactId>
          <version>3.7.0</version>
          <executions>
            <execution>
              <phase>generate-resources</phase>
              <goals><goal>exec</goal></goals>
              <configuration>
                <executable>npm</executable>
                <commandlineArgs>install ${npm.package} --prefix target/npm --prefer-offline --ignore-scripts --no-audit --no-fund --no-update-notifier</commandlineArgs>
              </configuration>
            </execution>
          </executions>
        </plugin>
      </plugins>
    </pluginManagement>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-enforcer-plugin</artifactId>
        <version>3.8.0</version>
        <inherited>false</inherited>
        <executions>
          <execution>
            <goals><goal>enforce</goal></goals>
            <configuration>
              <rules>
                <requireJavaVersion><version>25</version><message>Sand Store needs JDK 25 or later. Set JAVA_HOME, or run make, which finds one.</message></requireJavaVersion>
                <requireMavenVersion><version>3.10</version><message>Sand Store needs Maven 3.10 or later.</message></requireMavenVersion>
              </rules>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-compiler-plugin</artifactId>
        <version>3.16.0</version>
        <configuration>
          <showWarnings>true</showWarnings>
          <parameters>true</parameters>
          <compilerArgs>
            <arg>-Xlint:all,-processing,-classfile,-options</arg>
          </compilerArgs>
        </configuration>
        <executions>
          <execution>
            <id>default-testCompile</id>
            <configuration>
              <compilerArgs combine.children="append"><arg>-Xlint:-try,-path</arg></compilerArgs>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-surefire-plugin</artifactId>
        <version>3.7.0</version>
        <configuration>
          <trimStackTrace>false</trimStackTrace>
          <groups>${test.groups}</groups>
          <excludedGroups>${test.excluded}</excludedGroups>
          <!-- No test may read or write the user's named clusters or journals. -->
          <environmentVariables>
            <SANDSTORECONFIG>off</SANDSTORECONFIG>
            <XDG_STATE_HOME>${project.build.directory}/state</XDG_STATE_HOME>
          </environmentVariables>
        </configuration>
      </plugin>
      <plugin>
        <groupId>com.diffplug.spotless</groupId>
        <artifactId>spotless-maven-plugin</artifactId>
        <version>3.12.0</version>
        <configuration>
          <java>
            <includes><include>src/*/java/**/*.java</include></includes>
            <!-- The newest that Spotless can call. -->
            <googleJavaFormat><version>1.36.1</version></googleJavaFormat>
          </java>
        </configuration>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-dependency-plugin</artifactId>
        <executions>
          <execution>
            <!-- For testing/lint.sh and testing/fuzz.sh. -->
            <id>test-classpath</id>
            <phase>generate-test-sources</phase>
            <goals><goal>build-classpath</goal></goals>
            <configuration><outputFile>${project.build.directory}/test-classpath</outputFile></configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
