<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>io.sandstore</groupId><artifactId>sandstore</artifactId><version>0.5.0</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>sandstore-namespace</artifactId>
  <name>Sand Store: namespace</name>
  <description>The deterministic state machine that holds all metadata.</description>

  <properties>
    <test.compiler>${test.compiler.c2}</test.compiler>
    <test.memory>${test.memory.presized} -Xmx1g</test.memory>
  </properties>

  <dependencies>
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-replication</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-blocks</artifactId><version>${project.version}</version><scope>test</scope></dependency>
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-rocksdb</artifactId><version>${project.version}</version><scope>test</scope></dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-surefire-plugin</artifactId>
        <!-- Its model tests are long, and can use both cores. -->
        <configuration><forkCount>2</forkCount></configuration>
      </plugin>
    </plugins>
  </build>
</project>
