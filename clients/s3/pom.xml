<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>io.sandstore</groupId><artifactId>sandstore</artifactId><version>0.5.0</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>sandstore-s3</artifactId>
  <name>Sand Store: s3</name>
  <description>A cluster as an object store: the protocol of S3 over HTTP.</description>

  <dependencies>
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-client</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-backup</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-workspaces</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>org.eclipse.jetty</groupId><artifactId>jetty-server</artifactId></dependency>
    <dependency><groupId>com.fasterxml.jackson.core</groupId><artifactId>jackson-databind</artifactId></dependency>
    <dependency><groupId>org.apache.commons</groupId><artifactId>commons-compress</artifactId></dependency>
    <dependency><groupId>commons-io</groupId><artifactId>commons-io</artifactId></dependency>
    <dependency><groupId>io.prometheus</groupId><artifactId>prometheus-metrics-core</artifactId></dependency>
    <dependency><groupId>io.prometheus</groupId><artifactId>prometheus-metrics-exposition-textformats</artifactId></dependency>
    <!-- For backups in a bucket. Last, so that class loading for the gateway does not search them. -->
    <dependency><groupId>software.amazon.awssdk</groupId><artifactId>s3</artifactId></dependency>
    <dependency><groupId>software.amazon.awssdk</groupId><artifactId>url-connection-client</artifactId></dependency>
  </dependencies>
</project>
