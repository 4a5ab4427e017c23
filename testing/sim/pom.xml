<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>io.sandstore</groupId><artifactId>sandstore</artifactId><version>0.5.0</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>sandstore-sim</artifactId>
  <name>Sand Store: sim</name>

  <properties>
    <test.compiler>${test.compiler.c2}</test.compiler>
    <test.memory>${test.memory.presized} -Xmx1g</test.memory>
    <maven.test.skip>false</maven.test.skip>
    <fuzz.skip>${maven.test.skip}</fuzz.skip>
  </properties>

  <dependencies>
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-crash</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-node</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-profiles</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-client</artifactId><version>${project.version}</version></dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-surefire-plugin</artifactId>
        <configuration>
          <!-- Time is virtual here: two classes at a time, each in a process that it shares with none. -->
          <forkCount>2</forkCount>
          <!-- Starts SimulationTest, the longest class, early. -->
          <runOrder>reversealphabetical</runOrder>
          <excludes><exclude>**/*FuzzTest</exclude></excludes>
        </configuration>
        <executions>
          <execution>
            <!-- Jazzer instruments its process: not the one of the simulator. -->
            <id>fuzz</id>
            <goals><goal>test</goal></goals>
            <configuration>
              <skip>${fuzz.skip}</skip>
              <!-- Replaying regression inputs needs no instrumentation. -->
              <argLine>${argLine} -XX:TieredStopAtLevel=1 -Djazzer.hooks=false</argLine>
              <excludes><exclude>none</exclude></excludes>
              <includes><include>**/*FuzzTest</include></includes>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <profile>
      <!-- Off in 'make install-sdk', which would otherwise build and install these modules too. -->
      <id>test-dependencies</id>
      <activation><property><name>!sdk</name></property></activation>
      <dependencies>
        <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-chain</artifactId><version>${project.version}</version><scope>test</scope></dependency>
        <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-s3</artifactId><version>${project.version}</version><scope>test</scope></dependency>
        <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-mount</artifactId><version>${project.version}</version><scope>test</scope></dependency>
        <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-mcp</artifactId><version>${project.version}</version><scope>test</scope></dependency>
        <dependency>
          <!-- Only for fuzzing its parsers, which need no library. -->
          <groupId>io.sandstore</groupId><artifactId>sandstore-cli</artifactId><version>${project.version}</version><scope>test</scope>
          <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
        </dependency>
        <dependency>
          <!-- Likewise. -->
          <groupId>io.sandstore</groupId><artifactId>sandstore-experiment</artifactId><version>${project.version}</version><scope>test</scope>
          <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
        </dependency>
        <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-testkit</artifactId><version>${project.version}</version><scope>test</scope></dependency>
        <dependency><groupId>com.code-intelligence</groupId><artifactId>jazzer-junit</artifactId><scope>test</scope></dependency>
        <dependency><groupId>org.junit.platform</groupId><artifactId>junit-platform-launcher</artifactId><scope>test</scope></dependency>
      </dependencies>
    </profile>
    <profile>
      <!-- Tests that are named run where the others do: -Dtest takes the place of both lists. -->
      <id>named-tests</id>
      <activation><property><name>test</name></property></activation>
      <properties><fuzz.skip>true</fuzz.skip></properties>
    </profile>
  </profiles>
</project>
