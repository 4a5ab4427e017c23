<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>io.sandstore</groupId><artifactId>sandstore</artifactId><version>0.5.0</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>sandstore-checks</artifactId>
  <name>Sand Store: checks</name>
  <description>Checks of the repository as a whole: architecture, compatibility and test tiers.</description>

  <!-- ArchUnit, javac and japicmp each hold a model of all classes. -->
  <properties><test.memory>${test.memory.presized} -Xms2g -Xmx2g</test.memory></properties>

  <dependencies>
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-cli</artifactId><version>${project.version}</version><scope>test</scope></dependency>
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-generators</artifactId><version>${project.version}</version><scope>test</scope></dependency>
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-testkit</artifactId><version>${project.version}</version><scope>test</scope></dependency>
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-sim</artifactId><version>${project.version}</version><scope>test</scope></dependency>
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-chaos</artifactId><version>${project.version}</version><scope>test</scope></dependency>
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-experiment</artifactId><version>${project.version}</version><scope>test</scope></dependency>
    <dependency><groupId>com.tngtech.archunit</groupId><artifactId>archunit</artifactId><scope>test</scope></dependency>
    <dependency><groupId>com.github.siom79.japicmp</groupId><artifactId>japicmp</artifactId><version>1.1.0</version><scope>test</scope></dependency>
    <dependency><groupId>org.commonmark</groupId><artifactId>commonmark-ext-gfm-tables</artifactId><version>0.33.0</version><scope>test</scope></dependency>
  </dependencies>
</project>
