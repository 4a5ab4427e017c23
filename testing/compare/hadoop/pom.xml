<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <parent><groupId>io.sandstore</groupId><artifactId>sandstore</artifactId><version>0.5.0</version><relativePath>../../../pom.xml</relativePath></parent>
  <artifactId>sandstore-hadoop</artifactId>
  <name>Sand Store: Hadoop on the S3 gateway</name>

  <properties>
    <hadoop.version>3.5.0</hadoop.version>
    <!-- The one that S3A of this version was made for. -->
    <s3a.awssdk.version>2.35.4</s3a.awssdk.version>
  </properties>

  <dependencies>
    <dependency>
      <groupId>io.sandstore</groupId><artifactId>sandstore-s3</artifactId><version>${project.version}</version><scope>test</scope>
      <exclusions><exclusion><groupId>software.amazon.awssdk</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-devcluster</artifactId><version>${project.version}</version><scope>test</scope></dependency>
    <!-- The program that LocalCluster starts. -->
    <dependency>
      <groupId>io.sandstore</groupId><artifactId>sandstore-cli</artifactId><version>${project.version}</version><scope>test</scope>
      <exclusions><exclusion><groupId>software.amazon.awssdk</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
    <!-- As shaded jars without dependencies that could meet ours. -->
    <dependency><groupId>org.apache.hadoop</groupId><artifactId>hadoop-client-api</artifactId><version>${hadoop.version}</version><scope>test</scope></dependency>
    <dependency><groupId>org.apache.hadoop</groupId><artifactId>hadoop-client-runtime</artifactId><version>${hadoop.version}</version><scope>test</scope></dependency>
    <dependency>
      <groupId>org.apache.hadoop</groupId><artifactId>hadoop-common</artifactId><version>${hadoop.version}</version><type>test-jar</type><scope>test</scope>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
    <!-- S3A, with those parts of AWS's SDK that it uses instead of the 690 MB of all. -->
    <dependency>
      <groupId>org.apache.hadoop</groupId><artifactId>hadoop-aws</artifactId><version>${hadoop.version}</version><scope>test</scope>
      <exclusions><exclusion><groupId>software.amazon.awssdk</groupId><artifactId>bundle</artifactId></exclusion></exclusions>
    </dependency>
    <dependency><groupId>software.amazon.awssdk</groupId><artifactId>s3</artifactId><version>${s3a.awssdk.version}</version><scope>test</scope></dependency>
    <dependency><groupId>software.amazon.awssdk</groupId><artifactId>s3-transfer-manager</artifactId><version>${s3a.awssdk.version}</version><scope>test</scope></dependency>
    <dependency><groupId>software.amazon.awssdk</groupId><artifactId>sts</artifactId><version>${s3a.awssdk.version}</version><scope>test</scope></dependency>
    <dependency><groupId>software.amazon.awssdk</groupId><artifactId>apache-client</artifactId><version>${s3a.awssdk.version}</version><scope>test</scope></dependency>
    <dependency><groupId>software.amazon.awssdk</groupId><artifactId>netty-nio-client</artifactId><version>${s3a.awssdk.version}</version><scope>test</scope></dependency>
    <dependency><groupId>org.apache.commons</groupId><artifactId>commons-lang3</artifactId><version>3.20.0</version><scope>test</scope></dependency>
    <!-- What the contracts use themselves; and the assertions that they were compiled with. -->
    <dependency><groupId>commons-io</groupId><artifactId>commons-io</artifactId><version>2.22.0</version><scope>test</scope></dependency>
    <dependency><groupId>org.apache.commons</groupId><artifactId>commons-collections4</artifactId><version>4.5.0</version><scope>test</scope></dependency>
    <dependency><groupId>org.assertj</groupId><artifactId>assertj-core</artifactId><version>3.12.2</version><scope>test</scope></dependency>
  </dependencies>
</project>
