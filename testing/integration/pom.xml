<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>io.sandstore</groupId><artifactId>sandstore</artifactId><version>0.5.0</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>sandstore-integration</artifactId>
  <name>Sand Store: integration</name>
  <description>Tests that start real nodes, one package per subject.</description>

  <properties>
    <integration.forks>1</integration.forks>
    <test.memory>${test.memory.presized} -Xmx1g</test.memory>
  </properties>

  <dependencies>
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-cli</artifactId><version>${project.version}</version><scope>test</scope></dependency>
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-testkit</artifactId><version>${project.version}</version><scope>test</scope></dependency>
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-experiment</artifactId><version>${project.version}</version><scope>test</scope></dependency>
    <dependency><groupId>software.amazon.awssdk</groupId><artifactId>s3</artifactId><scope>test</scope></dependency>
    <dependency><groupId>software.amazon.awssdk</groupId><artifactId>url-connection-client</artifactId><scope>test</scope></dependency>
    <!-- Only for the order of a parallel build: real nodes should not share the CPUs with the simulation. -->
    <dependency>
      <groupId>io.sandstore</groupId><artifactId>sandstore-sim</artifactId><version>${project.version}</version><type>pom</type><scope>test</scope>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <!-- The gate runs two classes at a time. Long suites load both cores or measure time, so they run one. -->
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-surefire-plugin</artifactId>
        <configuration><forkCount>${integration.forks}</forkCount></configuration>
      </plugin>
    </plugins>
  </build>
</project>
