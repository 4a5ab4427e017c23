<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>io.sandstore</groupId><artifactId>sandstore</artifactId><version>0.5.0</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>sandstore-web</artifactId>
  <name>Sand Store: web</name>
  <description>A node's dashboard, and what the web console shares with it.</description>

  <dependencies>
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-base</artifactId><version>${project.version}</version></dependency>
    <!-- WebAssets and package.json name the same version. -->
    <dependency><groupId>org.webjars.npm</groupId><artifactId>preact</artifactId><version>10.28.0</version><scope>runtime</scope></dependency>
  </dependencies>
</project>
