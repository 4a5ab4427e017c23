<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>io.sandstore</groupId><artifactId>sandstore</artifactId><version>0.5.0</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>sandstore-profiles</artifactId>
  <name>Sand Store: profiles</name>

  <dependencies>
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-raft</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-chain</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-blocks</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-rocksdb</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-zstd</artifactId><version>${project.version}</version><scope>runtime</scope></dependency>
  </dependencies>

  <build>
    <resources>
      <resource><directory>src/main/resources</directory></resource>
      <!-- The profiles themselves lie where people look for them. -->
      <resource>
        <directory>${project.basedir}/../../profiles</directory>
        <includes><include>*.conf</include></includes>
        <targetPath>profiles</targetPath>
      </resource>
    </resources>
  </build>
</project>
